/** The pull-through cache, in front of docker-registry, of a registry with tokens, and of one that misbehaves. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { dirname, join } from "node:path";
import { test, type TestContext } from "node:test";
import { stringify } from "yaml";
import { planContainerdFiles } from "../../components/plan/registry.ts";
import { startTestNode } from "../../node-runtime/node/testing/in-process-node.ts";
import { writeTestCertificate } from "../../node-runtime/tls/testing/certificates.ts";
import { startDedicatedDocker } from "../support/docker.ts";
import { freePorts } from "../support/ports.ts";
import { folderFor } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { createClient, writeImageLayout } from "./clients.ts";
import { base, startClockedNode } from "./clocked-node.ts";
import { startContainerd } from "./containerd.ts";
import { keys, topologies, withAuth } from "./registries.ts";
import { Client, digestOf, manifestType, mebibyte } from "./support.ts";

const credential = { username: "mirror", password: "upstream-password" };
const htpasswd = "mirror:$2b$04$E1vDyW4EjFr3AlYUAN6FwuZ26MjEVsJEacfNZTJx7ovmPETvQ3DBm";
const connect = (url: string, password?: string) =>
  new Client(
    { url, metricsUrl: "" },
    password === undefined ? {} : { authorization: `Basic ${btoa(`mirror:${password}`)}` },
  );

async function startDockerRegistry(t: TestContext) {
  const folder = folderFor(t);
  const [port = 0] = await freePorts(1);
  await writeFile(join(folder, "htpasswd"), htpasswd);
  const config = {
    version: 0.1,
    storage: { filesystem: { rootdirectory: join(folder, "data") }, delete: { enabled: true } },
    http: { addr: `127.0.0.1:${port}`, relativeurls: true },
    auth: { htpasswd: { realm: "test", path: join(folder, "htpasswd") } },
  };
  await writeFile(join(folder, "config.yml"), stringify(config));
  const server = spawn("docker-registry", ["serve", join(folder, "config.yml")], { stdio: "ignore" });
  const ended = once(server, "close");
  const stop = () => (server.kill("SIGKILL"), ended);
  t.after(stop);
  const client = connect(`http://127.0.0.1:${port}`, credential.password);
  await until("docker-registry responds", 60_000, () => client.expect(200, "GET", "/v2/"));
  const skopeo = createClient(t, "skopeo");
  /** Pushes a new two-platform image, and returns the digest of its index. */
  const push = async (reference: string) => {
    const digest = await writeImageLayout(skopeo);
    const options = [
      "--all",
      "--preserve-digests",
      "--dest-tls-verify=false",
      "--dest-creds",
      `mirror:${credential.password}`,
    ];
    await skopeo.run("copy", ...options, "oci:image:v1", `docker://127.0.0.1:${port}/${reference}`);
    return digest;
  };
  return { client, push, stop };
}

async function startServer(t: TestContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

for (const { name, start } of topologies) {
  test(`${name}: containerd and Docker pull through it, also while docker-registry is down`, async (t) => {
    const upstream = await startDockerRegistry(t);
    const app = await upstream.push("team/app:v1");
    const official = await upstream.push("library/base:v1");
    const common = { url: upstream.client.url, ...credential, tag_ttl: "0s" };
    const upstreams = [
      { ...common, registry: "registry.test:5000", repositories: ["team/*"] },
      { ...common, registry: "docker.io", repositories: ["library/*"], unprefixed_repositories: ["library/*"] },
    ];
    const public_repositories = ["registry.test-5000/*", "docker.io/*"];
    const url = `http://${await start(t, { ...withAuth, artifacts: { upstreams, public_repositories } })}`;
    const ctr = createClient(t, "ctr");
    for (const [path, text] of Object.entries(planContainerdFiles(url, undefined, ["registry.test:5000"]))) {
      await mkdir(dirname(join(ctr.folder, path)), { recursive: true });
      await writeFile(join(ctr.folder, path), text);
    }
    const { docker, stop } = await startDedicatedDocker("--registry-mirror", url);
    t.after(stop);
    const pullBoth = async (expected: string) => {
      const target = ["--address", await startContainerd(t)];
      await ctr.run(...target, "content", "fetch", "--hosts-dir", ctr.folder, "registry.test:5000/team/app:v1");
      assert.match(await ctr.run(...target, "images", "check"), new RegExp(`${expected} +complete`));
      assert.match(await docker("pull", "base:v1"), new RegExp(`Pull complete[^]*Digest: ${official}`));
      await docker("image", "prune", "--all", "--force");
    };
    await pullBoth(app);
    const moved = await upstream.push("team/app:v1");
    await pullBoth(moved);
    const client = connect(url, keys.admin);
    await upstream.push("library/base:v2");
    assert.deepEqual((await client.expect(200, "GET", "/v2/docker.io/base/tags/list")).json["tags"], ["v1", "v2"]);
    await client.reject(404, "MANIFEST_UNKNOWN", "GET", "/v2/docker.io/base/manifests/v3");
    await client.reject(404, "NAME_UNKNOWN", "GET", "/v2/docker.io/team/app/manifests/v1");
    for (const cached of ["docker.io/team/app", "library/base"])
      await client.reject(403, "DENIED", "POST", `/v2/${cached}/blobs/uploads/`);

    await upstream.stop();
    await pullBoth(moved);
    for (const path of ["manifests/v1", "tags/list"]) {
      const { headers } = await client.expect(200, "GET", `/v2/library/base/${path}`);
      assert.equal(headers.get("x-quorumkit-stale"), "true");
    }
    await client.reject(424, "UNAVAILABLE", "GET", "/v2/library/base/manifests/v2");
  });
}

test("it gets tokens from the upstream, follows deletions, and evicts what nobody pulls", async (t) => {
  const { address } = await startClockedNode(t, {}, { security: withAuth["security"] });
  const upstream = connect(address.url, keys.admin);
  const subject = await upstream.pushImage("team/app", "used", randomBytes(9 * mebibyte));
  const referrer = await upstream.pushImage("team/app", undefined, undefined, { subject });
  for (const tag of ["unused", "deleted"]) await upstream.pushImage("team/app", tag);
  await upstream.pushImage("other/app", "v1");
  const upstreams = [{ registry: "up.test", url: address.url, username: "any", password: keys.team, tag_ttl: "0s" }];
  const { client, collect, skipHours, listVersions } = await startClockedNode(t, { upstreams });
  const name = "up.test/team/app";
  await Promise.all(["used", "used", "used"].map((tag) => client.pull(name, tag)));
  assert.equal(await client.metric('upstream_fetches_total{result="stored"}'), 3, "concurrent pulls share a fetch");
  for (const tag of ["unused", "deleted"]) await client.pull(name, tag);
  const { manifests } = (await client.expect(200, "GET", `/v2/team/app/referrers/${subject.digest}?ns=up.test`)).json;
  assert.partialDeepStrictEqual(manifests, [{ digest: referrer.digest }]);
  await client.reject(403, "DENIED", "GET", "/v2/up.test/other/app/manifests/v1");
  await upstream.expect(202, "DELETE", "/v2/team/app/manifests/deleted");
  await client.expect(404, "GET", `/v2/${name}/manifests/deleted`);
  skipHours(20 * 24);
  await client.pull(name, "used");
  assert.equal((await collect())["deleted_manifests"], 0);
  skipHours(20 * 24);
  await collect();
  assert.deepEqual(await listVersions(name), [1]);
  await client.pull(name, "used");
  assert.equal(await client.metric('upstream_fetches_total{result="stored"}'), 7);
});

test("a full quota, a proxy's 404 and a new upstream hide nothing", async (t) => {
  const origin = (await startClockedNode(t)).client;
  let hasBackend = true;
  const url = await startServer(t, ({ url: path = "" }, response) => {
    response.writeHead(hasBackend ? 307 : 404, { location: origin.url + path }).end("404 page not found");
  });
  const immutable_tags = [{ repositories: ["*"], tags: ["*"] }];
  const before = await startClockedNode(t, { immutable_tags });
  const { digest } = await before.client.pushImage("docker.io/pushed", "v1");
  await before.node.stop();
  const quotas = [{ repositories: ["docker.io/*"], max_size: "1Mi" }];
  const artifacts = { immutable_tags, quotas, upstreams: [{ registry: "docker.io", url, tag_ttl: "0s" }] };
  const node = await startTestNode(t, { system: "maif", artifacts }, { dataDirectory: before.node.dataDirectory });
  const client = connect(node.url);
  await origin.pushImage("library/pushed", "v1");
  assert.equal(digestOf((await client.expect(200, "GET", "/v2/docker.io/pushed/manifests/v1")).bytes), digest);
  await client.expect(409, "DELETE", "/v2/docker.io/pushed/manifests/v1");
  for (const size of [100, 2 * mebibyte, 100]) {
    const moved = await origin.pushImage("library/app", "v1", randomBytes(size));
    await client.pull("docker.io/app", "v1");
    assert.equal(digestOf((await client.expect(200, "GET", "/v2/docker.io/app/manifests/v1")).bytes), moved.digest);
  }
  hasBackend = false;
  await client.pull("docker.io/app", "v1");
  await client.expect(204, "DELETE", `${base}/docker.io/app`);
  await node.stop();
});

test("it trusts an upstream's private CA only if it is configured, and follows no redirect to plain HTTP", async (t) => {
  const origin = (await startClockedNode(t)).client;
  const { certFile, keyFile } = await writeTestCertificate(folderFor(t));
  const cert = await readFile(certFile, "utf8");
  const key = await readFile(keyFile);
  const server = createTlsServer({ cert, key }, ({ url: path = "" }, response) => {
    if (path.endsWith("/plain")) response.writeHead(307, { location: origin.url + path }).end();
    else response.writeHead(200, { "content-type": manifestType }).end('{"schemaVersion":2,"layers":[]}');
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const upstreams = [
    { registry: "trusted.test", url, ca_certificate: cert },
    { registry: "unknown.test", url },
  ];
  const { client } = await startClockedNode(t, { upstreams });
  await client.expect(200, "GET", "/v2/trusted.test/a/manifests/v1");
  await client.expect(424, "GET", "/v2/unknown.test/a/manifests/v1");
  assert.match((await client.expect(424, "GET", "/v2/trusted.test/a/manifests/plain")).bytes.toString(), /without TLS/);
});

test("it verifies digests, streams a blob while it arrives, and keeps its credential from other hosts", async (t) => {
  const good = randomBytes(4 * mebibyte);
  const wanted = randomBytes(4 * mebibyte);
  const resume = Promise.withResolvers<undefined>();
  const authorizations: unknown[] = [];
  const storage = await startServer(t, ({ headers, url }, response) => {
    authorizations.push(headers.authorization);
    response.writeHead(200, { "content-length": good.length }).write(good.subarray(0, 3 * mebibyte));
    void (url?.endsWith(digestOf(good)) ? resume.promise : Promise.resolve()).then(() =>
      response.end(good.subarray(3 * mebibyte)),
    );
  });
  const manifest = JSON.stringify({ schemaVersion: 2, layers: [] });
  const url = await startServer(t, ({ headers, url: path = "" }, response) => {
    if (headers.authorization === undefined) response.writeHead(401, { "www-authenticate": "Basic" }).end();
    else if (path.includes("/loop/")) response.writeHead(307, { location: path }).end();
    else if (path.includes("/blobs/")) response.writeHead(307, { location: storage + path }).end();
    else
      response.writeHead(200, { "content-type": manifestType, "docker-content-digest": digestOf(good) }).end(manifest);
  });
  const upstreams = [{ registry: "up.test", url, ...credential }];
  const { client, node } = await startClockedNode(t, { upstreams, block_size: "64Ki" });
  for (const reference of ["v1", digestOf(wanted)])
    await client.reject(424, "UNAVAILABLE", "GET", `/v2/up.test/a/manifests/${reference}`);
  await client.reject(424, "UNAVAILABLE", "GET", "/v2/up.test/loop/manifests/v1");
  const wrong = `/v2/up.test/a/blobs/${digestOf(wanted)}`;
  await assert.rejects(client.send("GET", wrong), /terminated/);
  await client.reject(424, "UNAVAILABLE", "GET", wrong, undefined, { range: "bytes=0-9" });
  assert.deepEqual((await client.expect(200, "GET", base)).json["repositories"], []);

  const parts: Uint8Array[] = [];
  for await (const part of (await fetch(`${client.url}/v2/up.test/a/blobs/${digestOf(good)}`)).body ?? []) {
    parts.push(part as Uint8Array);
    resume.resolve(undefined);
  }
  assert.ok(good.equals(Buffer.concat(parts)));
  await client.pullBlob("up.test/a", digestOf(good));
  assert.deepEqual(authorizations, [undefined, undefined, undefined]);
  const log = JSON.stringify(node.records);
  assert.ok(log.includes("fetching from an upstream failed") && !log.includes(credential.password));
});
