import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { freePorts } from "../../test/support/ports.ts";
import { AddressCache, NodeChecker } from "./node-check.ts";

async function check(t: TestContext, listener: RequestListener, timeout = 60_000) {
  const server = createServer(listener);
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const checker = new NodeChecker(timeout, {});
  t.after(() => {
    checker.close();
    server.close();
    server.closeAllConnections();
  });
  const node = { id: "node-1", host: "localhost", port, secure: false, role: "member", weight: 1 } as const;
  return { observation: await checker.check(node), checker, node };
}

const respondWith = (responses: Readonly<Record<string, [number, unknown]>>): RequestListener => {
  return (request, response) => {
    const [status, body] = responses[request.url ?? ""] ?? [404, {}];
    response.writeHead(status).end(JSON.stringify(body));
  };
};

const ready = { ready: true, node_id: "node-1", reasons: [] };

test("reports a ready node and its leader", async (t) => {
  const { observation: result } = await check(
    t,
    respondWith({ "/api/v1/ready": [200, ready], "/api/v1/cluster/leader": [200, { leader: "node-2", term: 7 }] }),
  );
  assert.deepEqual(result, { outcome: "ready", address: "127.0.0.1", leader: "node-2", term: 7 });
});

test("sends no second request if the readiness response includes the leader", async (t) => {
  const { observation: result } = await check(
    t,
    respondWith({ "/api/v1/ready": [200, { ...ready, leader: null, term: 8 }] }),
  );
  assert.deepEqual(result, { outcome: "ready", address: "127.0.0.1", leader: null, term: 8 });
});

test("a node that does not reveal its leader is still ready", async (t) => {
  const { observation: result } = await check(
    t,
    respondWith({ "/api/v1/ready": [200, ready], "/api/v1/cluster/leader": [401, { code: "unauthorized" }] }),
  );
  assert.deepEqual(result, { outcome: "ready", address: "127.0.0.1", leader: undefined, term: 0 });
});

test("reports why a node is not ready", async (t) => {
  const { observation: result } = await check(
    t,
    respondWith({ "/api/v1/ready": [503, { ready: false, node_id: "node-1", reasons: ["draining", "slow"] }] }),
  );
  assert.deepEqual(result, { outcome: "not-ready", address: "127.0.0.1", reason: "draining; slow" });
});

test("fails if something other than the node responds", async (t) => {
  const others: RequestListener[] = [
    respondWith({}),
    respondWith({ "/api/v1/ready": [200, { ...ready, node_id: "node-2" }] }),
    (_request, response) => response.writeHead(200).end("ready"),
    (_request, response) => response.writeHead(200).end("x".repeat(100_000)),
    (request) => request.socket.destroy(),
  ];
  for (const other of others) {
    const { observation: result } = await check(t, other);
    assert.deepEqual([result.outcome, "refused" in result && result.refused], ["failed", false]);
  }
});

test("fails after the timeout without a response, and immediately on a closed port", async (t) => {
  const { observation: result } = await check(t, () => undefined, 50);
  assert.deepEqual(result, { outcome: "failed", refused: false, timedOut: true, reason: "no response within 50 ms" });
  const { checker, node } = await check(t, respondWith({ "/api/v1/ready": [200, ready] }));
  const [port = 0] = await freePorts(1);
  const closed = await checker.check({ ...node, port });
  assert.deepEqual([closed.outcome, "refused" in closed && closed.refused], ["failed", true]);
});

/** DNS lookups that the test resolves manually. */
function fakeLookups() {
  const lookups: { host: string; resolve: (address: string) => void; reject: (error: Error) => void }[] = [];
  const addresses = new AddressCache(
    (host) =>
      new Promise((resolve, reject) => {
        lookups.push({
          host,
          resolve: (address) => {
            resolve({ address });
          },
          reject,
        });
      }),
  );
  return { lookups, addresses };
}

test("runs one lookup per name at a time, and returns a cached address without waiting", async () => {
  const { lookups, addresses } = fakeLookups();
  const first = [addresses.get("a"), addresses.get("a"), addresses.get("b")];
  assert.deepEqual(
    lookups.map(({ host }) => host),
    ["a", "b"],
  );
  lookups[0]?.resolve("10.0.0.1");
  lookups[1]?.resolve("10.0.0.2");
  assert.deepEqual(await Promise.all(first), ["10.0.0.1", "10.0.0.1", "10.0.0.2"]);
  // The DNS server has stopped responding.
  assert.equal(await addresses.get("a"), "10.0.0.1");
  assert.equal(await addresses.get("a"), "10.0.0.1");
  assert.equal(lookups.length, 3);
  lookups[2]?.resolve("10.0.0.9");
  await new Promise(setImmediate);
  assert.equal(await addresses.get("a"), "10.0.0.9");
});

test("a failed lookup rejects only if no address is cached", async () => {
  const { lookups, addresses } = fakeLookups();
  const lost = addresses.get("a");
  lookups[0]?.reject(new Error("ENOTFOUND"));
  await assert.rejects(lost, /ENOTFOUND/);
  const found = addresses.get("a");
  lookups[1]?.resolve("10.0.0.1");
  assert.equal(await found, "10.0.0.1");
  const kept = addresses.get("a");
  lookups[2]?.reject(new Error("EAI_AGAIN"));
  assert.equal(await kept, "10.0.0.1");
});
