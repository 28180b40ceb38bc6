import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { testContext } from "../kubernetes/testing/fake-kubernetes.ts";
import { endpointReady } from "./endpoint-ready.ts";

/** The load balancer resets its first connections. Nothing listens on 127.0.0.2. */
async function create(t: TestContext, resets: number, host: string, routingMs = 60_000): Promise<string[]> {
  let requests = 0;
  const server = createServer(({ socket }, response) =>
    requests++ < resets ? socket.destroy() : response.writeHead(503).end(),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const { context, lines } = testContext();
  const urls = [`http://${host}:${(server.address() as AddressInfo).port}`];
  await endpointReady({ routingMs, dnsMs: 0 }).create(context, { loadBalancer: "127.0.0.1", urls });
  return lines.filter((line) => line.startsWith("warning"));
}

test("waits until the load balancer routes", async (t) => {
  assert.deepEqual(await create(t, 3, "127.0.0.1"), []);
});

test("fails if it never does", async (t) => {
  await assert.rejects(create(t, Infinity, "127.0.0.1", 50), /did not respond within 50ms: .*ECONNRESET.*Fix: /);
});

test("says how long DNS can take if only the names fail", async (t) => {
  assert.match((await create(t, 0, "127.0.0.2")).join(), /do not work from this host yet: .*up to 15 minutes/);
});
