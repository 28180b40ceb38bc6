/** test/artifacts/mirror.test.ts has the cache with real registries and clients. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, connect } from "node:net";
import { pipeline } from "node:stream";
import { test, type TestContext } from "node:test";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { startClockedNode } from "../../../../test/artifacts/clocked-node.ts";
import { Client, type Descriptor, digestOf, indexType } from "../../../../test/artifacts/support.ts";
import { createTestCa, writeCertificate } from "../../../../test/support/certificates.ts";
import { startTestNode, temporaryDirectory } from "../../../node/testing/in-process-node.ts";

const name = "up.test/app";

async function listen(t: TestContext, server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts a registry that requires a token, and that denies the requests that match `failing`. */
async function startUpstream(t: TestContext) {
  const origin = (await startClockedNode(t)).client;
  const upstream = {
    failing: /^$/,
    status: 403,
    requests: [] as string[],
    credentials: new Set<unknown>(),
    token: "t",
  };
  const server = createServer((request, response) => {
    const { method = "", url: path = "", headers } = request;
    if (path.startsWith("/v2/") && headers.authorization === undefined) {
      response.writeHead(401, { "www-authenticate": `Basic realm="other", Bearer realm="${url}/token"` }).end();
      return;
    }
    upstream.requests.push(`${method} ${path}`);
    upstream.credentials.add(headers.authorization);
    if (path.startsWith("/token")) response.end(JSON.stringify({ token: upstream.token }));
    else if (headers.authorization !== `Bearer ${upstream.token}`) response.writeHead(upstream.status).end();
    else if (upstream.failing.test(`${method} ${path}`)) response.writeHead(upstream.status).end();
    else forwardTo(origin)(request, response);
  });
  const url = await listen(t, server);
  return { origin, upstream, url };
}

async function startCache(t: TestContext, tag_ttl: string, more: object = {}) {
  const { origin, upstream, url } = await startUpstream(t);
  const { client } = await startClockedNode(t, { upstreams: [{ registry: "up.test", url, tag_ttl, ...more }] });
  return { origin, upstream, client };
}

async function pushIndex(origin: Client): Promise<string> {
  const manifests = [];
  for (const architecture of ["arm64", "amd64"]) {
    manifests.push({ ...(await origin.pushImage("app", undefined)), platform: { os: "linux", architecture } });
  }
  return (await origin.pushManifest("app", "v1", { manifests }, indexType)).digest;
}

/** Pulls the platform amd64, and returns the digest of the index. */
async function pullPlatform(client: Client): Promise<string> {
  const { json, bytes } = await client.expect(200, "GET", `/v2/${name}/manifests/v1`);
  await client.pull(name, (json["manifests"] as Descriptor[])[1]?.digest ?? "");
  return digestOf(bytes);
}

test("a tag that could be pulled stays pullable while the upstream cannot deliver its new image", async (t) => {
  const { origin, upstream, client } = await startCache(t, "0s");
  const first = await pushIndex(origin);
  assert.equal(await pullPlatform(client), first);
  let newest = "";
  for (const failing of [/manifests\/sha256|blobs/, /blobs/]) {
    upstream.failing = failing;
    newest = await pushIndex(origin);
    assert.equal(await pullPlatform(client), first);
  }
  upstream.failing = /^$/;
  assert.equal(await pullPlatform(client), newest);
  Object.assign(upstream, { failing: /./, status: 429 });
  assert.equal(await pullPlatform(client), newest);
});

test("concurrent pulls share a token, and a missing tag is requested once", async (t) => {
  const { origin, upstream, client } = await startCache(t, "1m");
  const tags = Array.from({ length: 10 }, (_, index) => `v${index}`);
  for (const tag of tags) await origin.pushImage("app", tag);
  await Promise.all(tags.map((tag) => client.pull(name, tag)));
  for (const tag of ["missing", "missing"]) await client.expect(404, "GET", `/v2/${name}/manifests/${tag}`);
  const count = (part: string) => upstream.requests.filter((request) => request.includes(part)).length;
  assert.deepEqual([count("/token"), count("/missing")], [1, 1]);
});

function forwardTo(origin: Client): RequestListener {
  return ({ method = "", url = "" }, response) => {
    void origin
      .send(method, url.slice(url.indexOf("/v2/")))
      .then((reply) => response.writeHead(reply.status, [...reply.headers].flat()).end(reply.bytes));
  };
}

test("behind a redirect, only a registry's 404 deletes a tag", async (t) => {
  const origin = (await startClockedNode(t)).client;
  const cdn = await listen(
    t,
    createServer((_request, response) => response.writeHead(404).end("<Error/>")),
  );
  let target = origin.url;
  const front = createServer(({ url = "" }, response) => response.writeHead(307, { location: target + url }).end());
  const upstreams = [{ registry: "up.test", url: await listen(t, front), tag_ttl: "0s" }];
  const { client } = await startClockedNode(t, { upstreams });
  for (const tag of ["kept", "deleted"]) {
    await origin.pushImage("app", tag);
    await client.pull(name, tag);
  }
  await origin.expect(202, "DELETE", "/v2/app/manifests/deleted");
  for (const path of ["manifests/deleted", "manifests/missing", `blobs/${digestOf(Buffer.from("missing"))}`]) {
    for (const method of ["HEAD", "GET"]) await client.expect(404, method, `/v2/${name}/${path}`);
  }
  target = cdn;
  await client.expect(424, "GET", `/v2/${name}/manifests/deleted`);
  await client.pull(name, "kept");
});

test("a registry behind a redirect issues one anonymous token, and never gets the credential", async (t) => {
  const { origin, upstream, url: target } = await startUpstream(t);
  const front = createServer(({ url = "" }, response) => response.writeHead(307, { location: target + url }).end());
  const upstreams = [{ registry: "up.test", url: await listen(t, front), username: "user", password: "secret" }];
  const { client } = await startClockedNode(t, { upstreams });
  await origin.pushImage("app", "v1");
  await client.pull(name, "v1");
  assert.equal(upstream.requests.filter((request) => request.includes("/token")).length, 1);
  assert.deepEqual([...upstream.credentials], [undefined, "Bearer t"]);
});

test("an upstream that refuses HEAD is asked with GET, unless it is overloaded", async (t) => {
  const { origin, upstream, client } = await startCache(t, "0s");
  for (const status of [401, 403, 404, 405, 501]) {
    Object.assign(upstream, { failing: /^HEAD/, status });
    const { digest } = await origin.pushImage("app", "v1");
    const { json, bytes } = await client.expect(200, "GET", `/v2/${name}/manifests/v1`);
    assert.equal(digestOf(bytes), digest);
    const config = json["config"] as Descriptor;
    const { headers } = await client.expect(200, "HEAD", `/v2/${name}/blobs/${config.digest}`);
    assert.equal(headers.get("content-length"), String(config.size));
    await client.pull(name, "v1");
  }
  Object.assign(upstream, { status: 429, requests: [] });
  await client.pull(name, "v1");
  assert.deepEqual(upstream.requests, ["HEAD /v2/app/manifests/v1"]);
});

test("a token that the upstream rejects without a challenge is replaced", async (t) => {
  const { origin, upstream, client } = await startCache(t, "0s");
  for (const status of [400, 403, 400]) {
    Object.assign(upstream, { status, token: `${upstream.token}${status}` });
    await origin.pushImage("app", upstream.token);
    await client.pull(name, upstream.token);
  }
});

test("with keep_deleted_tags, a deleted tag stays until the upstream has it again", async (t) => {
  const { origin, client } = await startCache(t, "0s", { keep_deleted_tags: true });
  const pull = async () => digestOf((await client.expect(200, "GET", `/v2/${name}/manifests/v1`)).bytes);
  const first = await origin.pushImage("app", "v1");
  await client.pull(name, "v1");
  await origin.expect(202, "DELETE", `/v2/app/manifests/${first.digest}`);
  await client.pull(name, "v1");
  assert.equal(await pull(), first.digest);
  await client.expect(404, "GET", `/v2/${name}/manifests/missing`);
  const second = await origin.pushImage("app", "v1");
  assert.equal(await pull(), second.digest);
});

test("upstreams with and without TLS are reached through their proxy, with its password", async (t) => {
  const origin = (await startClockedNode(t)).client;
  await origin.pushImage("app", "v1");
  const ca = await createTestCa();
  const files = await writeCertificate(ca, await temporaryDirectory(t), "secure.test", "127.0.0.1");
  const tls = { cert: await readFile(files.certificate), key: await readFile(files.key) };
  const secure = new URL(await listen(t, createTlsServer(tls, forwardTo(origin))));
  const expected = `Basic ${btoa("maif:p@ss:word")}`;
  const targets = new Set<string>();
  const proxy = createServer((request, response) => {
    targets.add(new URL(request.url ?? "").host);
    if (request.headers["proxy-authorization"] === expected) forwardTo(origin)(request, response);
    else response.writeHead(407).end();
  }).on("connect", ({ url = "", headers }, socket) => {
    targets.add(url);
    if (headers["proxy-authorization"] !== expected) return void socket.end("HTTP/1.1 407 Denied\r\n\r\n");
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(socket, connect(Number(secure.port), secure.hostname), socket, () => undefined);
  });
  const common = { proxy_url: await listen(t, proxy), proxy_username: "maif", proxy_password: "p@ss:word" };
  const trusting = { ...common, url: "https://secure.test", ca_certificate: ca.certificate };
  const upstreams = [
    { ...trusting, registry: "secure.test" },
    { ...common, registry: "plain.test", url: "http://plain.test" },
    { ...trusting, registry: "denied.test", proxy_password: "wrong" },
    { ...trusting, registry: "other-name.test", url: "https://other-name.test" },
    { ...common, registry: "untrusted.test", url: "https://secure.test" },
  ];
  const { client } = await startClockedNode(t, { upstreams });
  for (const registry of ["secure", "plain"]) await client.pull(`${registry}.test/app`, "v1");
  assert.deepEqual([...targets], ["secure.test:443", "plain.test"]);
  for (const registry of ["denied", "other-name", "untrusted"]) {
    await client.expect(424, "GET", `/v2/${registry}.test/app/manifests/v1`);
  }
});

test("a reload keeps the upstream's token, unless its options have changed", async (t) => {
  const { origin, upstream, url } = await startUpstream(t);
  await origin.pushImage("app", "v1");
  const dataDirectory = await temporaryDirectory(t);
  const configFile = join(dataDirectory, "node.yaml");
  const artifacts = { upstreams: [{ registry: "up.test", url, tag_ttl: "0s" }] };
  const config = { system: "maif", node: { id: "node-1" }, storage: { data_dir: dataDirectory }, artifacts };
  const node = await startTestNode(t, config, { dataDirectory, configFile });
  const client = new Client({ url: node.url, metricsUrl: `http://127.0.0.1:${node.metricsPort}` });
  await client.pull(name, "v1");
  const tokens = [];
  for (const change of [
    { fault_tolerance: { max_retries: 6 } },
    { artifacts: { upstreams: [{ registry: "up.test", url, tag_ttl: "0s", repositories: ["app"] }] } },
  ]) {
    await writeFile(configFile, JSON.stringify({ ...config, ...change }));
    assert.equal((await node.config.reload()).outcome, "applied");
    await client.pull(name, "v1");
    tokens.push(upstream.requests.filter((request) => request.includes("/token")).length);
  }
  assert.deepEqual(tokens, [1, 2]);
});

test("a local image is not served under the name of another registry", async (t) => {
  const upstreams = [{ registry: "up.test", url: "http://127.0.0.1:1" }];
  const { client } = await startClockedNode(t, { external_url: "https://registry.test", upstreams });
  await client.pushImage("app", "v1");
  const path = "/v2/app/manifests/v1?ns=";
  await client.reject(404, "NAME_UNKNOWN", "GET", `${path}other.test`);
  for (const own of ["registry.test:443", new URL(client.url).host]) await client.expect(200, "GET", path + own);
});

test("a registry without upstreams serves its images under any alias", async (t) => {
  const { client } = await startClockedNode(t);
  await client.pushImage("app", "v1");
  await client.expect(200, "GET", "/v2/app/manifests/v1?ns=alias.test");
});
