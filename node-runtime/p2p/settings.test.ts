import assert from "node:assert/strict";
import { test } from "node:test";
import { testConfig } from "../node/testing/in-process-node.ts";
import { tcpMultiaddr, workerSettings } from "./settings.ts";

const peers = [
  { id: "node-2", host: "10.0.0.2", p2p_port: 4002 },
  { id: "node-3", host: "node-3" },
];
const token = { join_token: "a-join-token-of-a-test-0123456789" };

function createSettings(overrides: Record<string, unknown>) {
  return workerSettings(testConfig("/var/lib/quorumkit", overrides), undefined);
}

test("disables mDNS on loopback regardless of the config", () => {
  assert.equal(createSettings({}).mdns, false);
  assert.equal(createSettings({ p2p: { listen_addr: "/ip6/::1/tcp/4001" } }).mdns, false);
  assert.equal(createSettings({ p2p: { listen_addr: "/ip4/0.0.0.0/tcp/4001" } }).mdns, true);
  const off = { listen_addr: "/ip4/0.0.0.0/tcp/4001", discovery: { mdns: { enabled: false } } };
  assert.equal(createSettings({ p2p: off }).mdns, false);
});

test("enables the DHT only on request, with members as servers and gateways as clients", () => {
  const dht = (node: object, settings: object) =>
    createSettings({ node: { id: "node-1", ...node }, p2p: { discovery: { dht: settings } } }).dht;
  assert.equal(dht({}, {}), "off");
  assert.equal(dht({}, { enabled: true }), "server");
  assert.equal(dht({}, { enabled: true, mode: "client" }), "client");
});

test("addresses: a second port, node.address for a wildcard, and explicit announce addresses", () => {
  const wildcard = { listen_addr: "/ip4/0.0.0.0/tcp/4001", discovery: { port: 5001 } };
  const node = { id: "node-1", address: "node-1.example" };
  const settings = createSettings({ node, p2p: wildcard, cluster: { peers, ...token } });
  assert.deepEqual(settings.listen, ["/ip4/0.0.0.0/tcp/4001", "/ip4/0.0.0.0/tcp/5001"]);
  assert.deepEqual(settings.announce, ["/dns/node-1.example/tcp/4001"]);
  assert.deepEqual(settings.peers, [
    { nodeId: "node-2", address: "/ip4/10.0.0.2/tcp/4002" },
    { nodeId: "node-3", address: "/dns/node-3/tcp/4001" },
  ]);
  assert.equal(settings.identityFile, "/var/lib/quorumkit/p2p.key");
  const announced = createSettings({ node, p2p: { ...wildcard, announce_addrs: ["/ip4/192.0.2.1/tcp/9"] } }).announce;
  assert.deepEqual(announced, ["/ip4/192.0.2.1/tcp/9"]);
  assert.equal(tcpMultiaddr("2001:db8::1", 1), "/ip6/2001:db8::1/tcp/1");
});

test("passes the allowed peers and the bootstrap peers to the worker", () => {
  const id = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";
  const address = `/ip4/192.0.2.1/tcp/4001/p2p/${id}`;
  const { allowedPeers, bootstrap } = createSettings({ p2p: { allowed_peers: [id], bootstrap_peers: [address] } });
  assert.deepEqual([allowedPeers, bootstrap], [[id], [address]]);
});
