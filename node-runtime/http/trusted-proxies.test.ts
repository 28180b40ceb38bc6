import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { call, startTestNode } from "../node/testing/in-process-node.ts";
import { type DnsLookup, TrustedProxies } from "./trusted-proxies.ts";

function createProxies(t: TestContext, lookUp: DnsLookup, now = () => 0): TrustedProxies {
  const proxies = new TrustedProxies(["10.0.0.0/8", "load-balancer"], now, lookUp);
  t.after(() => {
    proxies.close();
  });
  return proxies;
}

/** Returns a request with an X-Forwarded-For header. */
function forwardedFrom(remoteAddress: string) {
  return { headers: { "x-forwarded-for": "192.0.2.1" }, socket: { remoteAddress } };
}

test("trusts only the configured networks and the current addresses of a name", async (t) => {
  let addresses = ["172.18.0.5", "fd00::5"];
  const proxies = createProxies(t, () => Promise.resolve(addresses));
  await proxies.refresh();
  const trusted = () =>
    ["10.1.2.3", "172.18.0.5", "::ffff:172.18.0.5", "fd00::5", "172.18.0.6"].map((address) => proxies.trusts(address));
  assert.deepEqual(trusted(), [true, true, true, true, false]);
  addresses = ["172.18.0.6"];
  await proxies.refresh();
  assert.deepEqual(trusted(), [true, false, false, false, true]);
});

test("a reload replaces the entries, and a pending lookup does not bring back a removed name", async (t) => {
  const { promise, resolve } = Promise.withResolvers<string[]>();
  const proxies = createProxies(t, () => promise);
  proxies.configure(["192.0.2.7/32"]);
  resolve(["172.18.0.5"]);
  await proxies.refresh();
  assert.deepEqual(
    ["192.0.2.7", "10.1.2.3", "172.18.0.5"].map((address) => proxies.trusts(address)),
    [true, false, false],
  );
});

test("a request from a new address waits for a lookup that starts after it", async (t) => {
  const pending: ((addresses: string[]) => void)[] = [];
  const proxies = createProxies(t, () => new Promise((resolve) => pending.push(resolve)));
  const settled = proxies.verify(forwardedFrom("172.18.0.5"));
  assert.ok(settled !== undefined);
  // The lookup in progress does not return the new address yet.
  pending[0]?.([]);
  while (pending.length < 2) await new Promise((resolve) => setImmediate(resolve));
  assert.ok(!proxies.trusts("172.18.0.5"));
  pending[1]?.(["172.18.0.5"]);
  await settled;
  assert.ok(proxies.trusts("172.18.0.5"));
  assert.equal(proxies.verify(forwardedFrom("172.18.0.5")), undefined);
});

test("an untrusted address waits once, and a request that is not forwarded never waits", async (t) => {
  let now = 0;
  let lookups = 0;
  const lookUp = (): Promise<string[]> => {
    lookups += 1;
    return Promise.resolve(["172.18.0.5"]);
  };
  const proxies = createProxies(t, lookUp, () => now);
  assert.equal(proxies.verify({ ...forwardedFrom("172.18.0.9"), headers: {} }), undefined);
  await proxies.verify(forwardedFrom("172.18.0.9"));
  const before = lookups;
  assert.equal(proxies.verify(forwardedFrom("172.18.0.9")), undefined);
  assert.equal(lookups, before);
  now += 5_000;
  assert.notEqual(proxies.verify(forwardedFrom("172.18.0.9")), undefined);
});

test("keeps trusting an address while DNS fails, until its name no longer exists", async (t) => {
  let now = 0;
  let code: string | undefined;
  const lookUp = () =>
    code ? Promise.reject(Object.assign(new Error(code), { code })) : Promise.resolve(["172.18.0.5"]);
  const proxies = createProxies(t, lookUp, () => now);
  const unknown = { headers: { "x-forwarded-for": "192.0.2.1" }, socket: { remoteAddress: "172.18.0.6" } };
  await proxies.refresh();
  code = "EAI_AGAIN";
  now = 3_600_000;
  await assert.rejects(async () => proxies.verify(unknown), { statusCode: 503 });
  assert.ok(proxies.trusts("172.18.0.5"));
  code = "ENOTFOUND";
  await proxies.verify(unknown);
  assert.ok(!proxies.trusts("172.18.0.5"));
});

test("uses the client's own address behind a proxy that is configured by name", async (t) => {
  const security = { audit: { enabled: true } };
  const behind = await startTestNode(t, { api: { trusted_proxies: ["localhost"] }, security });
  const direct = await startTestNode(t, { api: { trusted_proxies: ["10.0.0.0/8"] }, security });
  for (const [{ url, records }, address] of [
    [behind, "192.0.2.1"],
    [direct, "127.0.0.1"],
  ] as const) {
    await call(url, "/api/v1/kv/a", { method: "PUT", body: 1, headers: { "x-forwarded-for": "192.0.2.1" } });
    assert.equal(records.find(({ audit }) => audit === true)?.["from"], address);
  }
});
