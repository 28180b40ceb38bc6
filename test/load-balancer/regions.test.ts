/** nginx's behaviour for a region in standby mode. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import type { ServerResponse } from "node:http";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { regionChecks } from "@quorumkit/schema";
import { threeRegions } from "../../schema/rules/region-examples.ts";
import { until } from "../support/until.ts";
import { startBalancer } from "./running-balancer.ts";
import { sendJson, sendRaw, StubNode } from "./stub-node.ts";

/** Starts two identical nodes behind the load balancer of `west`. `asked` counts the requests that reached them. */
async function start(t: TestContext, handle: (response: ServerResponse) => void, loadBalancer = {}) {
  const nodes = await StubNode.startAll(t, 2);
  const balanced = await startBalancer(t, {
    backends: nodes.map(({ backend }) => backend),
    loadBalancer: { tls: { enabled: false }, health_check: { interval: "2s", timeout: "2s" }, ...loadBalancer },
    more: threeRegions("standby", [], {
      regions: { here: "west", dns: { host: "all.example.com", read_host: "read.example.com" } },
    }),
  });
  for (const node of nodes) {
    const series = `load_balancer_backend_ready{node_id="${node.id}"}`;
    await until(`${node.id} is ready`, 60_000, async () => (await balanced.metric(series)) === 1 || undefined);
    node.handler = (_request, response) => {
      handle(response);
    };
  }
  const requested = (path: string) =>
    nodes.flatMap(({ received }) => received).filter(({ url }) => url === path).length;
  return { ...balanced, asked: requested };
}

test("region checks bypass every limit, and a 503 comes from the node itself", async (t) => {
  const closed = {
    access: { admin_networks: ["192.0.2.0/24"] },
    rate_limits: { api: { requests_per_second: 1, burst: 0 } },
  };
  const { url, asked: requested } = await start(
    t,
    (response) => {
      sendJson(response, 503, { primary: false });
    },
    closed,
  );
  for (const path of Object.values(regionChecks)) {
    for (let count = 0; count < 10; count += 1) {
      const response = await fetch(`${url}${path}`);
      assert.deepEqual([response.status, await response.json()], [503, { primary: false }]);
    }
    assert.equal(requested(path), 10);
  }
});

test("a switchover is streamed line by line, and never retried", async (t) => {
  let held: ServerResponse | undefined;
  const { url, asked: requested } = await start(t, (response) => {
    if (held !== undefined) response.destroy();
    else (held = response).write('{"step":1}\n');
  });
  const response = await fetch(`${url}/api/v1/regions/switch`, { method: "POST" });
  const first = await response.body?.pipeThrough(new TextDecoderStream()).getReader().read();
  assert.equal(first?.value, '{"step":1}\n');
  held?.end();
  assert.equal((await fetch(`${url}/api/v1/regions/set-aside`, { method: "DELETE" })).status, 502);
  assert.equal(requested("/api/v1/regions/set-aside"), 1);
});

test("a 421 reaches the client unchanged, and its connection closes within 30 s", async (t) => {
  const {
    url,
    asked: requested,
    directory,
  } = await start(t, (response) => {
    sendJson(response, 421, { code: "not-primary" });
  });
  // fetch would retry automatically.
  const response = await sendRaw(
    url,
    "DELETE /api/v1/kv/a HTTP/1.1\r\nHost: west.example.com\r\nConnection: close\r\n\r\n",
  );
  assert.match(response, /^HTTP\/1\.1 421 .*\{"code":"not-primary"\}/s);
  assert.equal(requested("/api/v1/kv/a"), 1);
  assert.match(await readFile(join(directory, "nginx.conf"), "utf8"), /^ +keepalive_time 30s;$/m);
});

test("serves the region's endpoint name and the read name in addition to the server name, and no other name", async (t) => {
  const { url } = await start(
    t,
    (response) => {
      sendJson(response, 200, {});
    },
    { server_name: "orders.example.com" },
  );
  const statusFor = async (host: string) =>
    (await sendRaw(url, `GET ${regionChecks.readable} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`)).slice(
      9,
      12,
    );
  const hosts = ["west.example.com", "read.example.com", "east.example.com"];
  assert.deepEqual(await Promise.all(hosts.map(statusFor)), ["200", "200", "421"]);
});
