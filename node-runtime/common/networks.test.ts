import assert from "node:assert/strict";
import { test } from "node:test";
import { createNetworkCheck, isLoopbackAddress, isLoopbackHost, resolveListenHost } from "./networks.ts";

test("matches addresses against networks, including IPv4-mapped ones", () => {
  const check = createNetworkCheck(["10.0.0.0/8", "fd00::/8", "192.0.2.7/32"]);
  const inside = ["10.1.2.3", "::ffff:10.1.2.3", "fd00::1", "192.0.2.7"];
  const outside = ["11.0.0.1", "192.0.2.8", "fe80::1", "nonsense", ""];
  assert.deepEqual(
    inside.map(check),
    inside.map(() => true),
  );
  assert.deepEqual(
    outside.map(check),
    outside.map(() => false),
  );
});

test("recognizes loopback addresses and host names", () => {
  for (const address of ["127.0.0.1", "127.9.9.9", "::1", "::ffff:127.0.0.1"]) assert.ok(isLoopbackAddress(address));
  for (const address of ["10.0.0.1", "0.0.0.0", "::", "::ffff:10.0.0.1"]) assert.ok(!isLoopbackAddress(address));
  for (const host of ["localhost", "localhost:8080", "node.localhost", "127.0.0.1:80", "[::1]:80"])
    assert.ok(isLoopbackHost(host));
  for (const host of ["localhost.example.com", "127.0.0.1.nip.io", "0.0.0.0", "example.com"])
    assert.ok(!isLoopbackHost(host));
});

test("binds the wildcard address as IPv6 on an IPv6-only host", () => {
  const common = { netmask: "", mac: "", cidr: null };
  const four = (address: string, internal = false) => ({ ...common, family: "IPv4" as const, address, internal });
  const six = (address: string, internal = false) => ({
    ...common,
    family: "IPv6" as const,
    address,
    internal,
    scopeid: 0,
  });
  const lo = [four("127.0.0.1", true), six("::1", true)];
  assert.equal(resolveListenHost("0.0.0.0", { lo, eth0: [six("fd00::7"), six("fe80::1")] }), "::");
  assert.equal(resolveListenHost("0.0.0.0", { lo, eth0: [four("10.0.0.7"), six("fd00::7")] }), "0.0.0.0");
  assert.equal(resolveListenHost("0.0.0.0", { lo, eth0: [six("fe80::1")] }), "0.0.0.0");
  assert.equal(resolveListenHost("127.0.0.1", { lo, eth0: [six("fd00::7")] }), "127.0.0.1");
});
