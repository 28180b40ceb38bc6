/** test/artifacts/mirror.test.ts has the cache with real registries and clients. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { startClockedNode } from "../../../../test/artifacts/clocked-node.ts";
import { Client, type Descriptor, digestOf, indexType } from "../../../../test/artifacts/support.ts";
import { startTestNode, temporaryDirectory } from "../../../node/testing/in-process-node.ts";

const name = "up.test/app";

/** Starts a registry that requires a token, and that denies the requests that match `failing`. */
async function startUpstream(t: TestContext) {
  const origin = (await startClockedNode(t)).client;
  const upstream = { failing: /^$/, status: 403, requests: [] as string[] };
  const server = createServer(({ method = "", url: path = "", headers }, response) => {
    if (path.startsWith("/v2/") && headers.authorization === undefined) {
      response.writeHead(401, { "www-authenticate": `Bearer realm="${url}/token"` }).end();
      return;
    }
    upstream.requests.push(`${method} ${path}`);
    if (path.startsWith("/token")) response.end('{"token":"t"}');
    else if (upstream.failing.test(`${method} ${path}`)) response.writeHead(upstream.status).end();
    else {
      void origin
        .send(method, path)
        .then((reply) => response.writeHead(reply.status, [...reply.headers].flat()).end(reply.bytes));
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { origin, upstream, url };
}

async function startCache(t: TestContext, tag_ttl: string) {
  const { origin, upstream, url } = await startUpstream(t);
  const { client } = await startClockedNode(t, { upstreams: [{ registry: "up.test", url, tag_ttl }] });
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
