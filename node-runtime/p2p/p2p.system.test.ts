/** Tests peer discovery, admission and reconnection. */
import assert from "node:assert/strict";
import { createServer, type AddressInfo } from "node:net";
import { test } from "node:test";
import { getAddress, runTestPeer, startTestPeer, testToken } from "./testing/peers.ts";

test("two nodes without a membership prove the join token to each other", async (t) => {
  const first = await runTestPeer(t, "node-1");
  const second = await runTestPeer(t, "node-2", { bootstrap: [await getAddress(first)] });
  await Promise.all([first.event("peer-trusted"), second.event("peer-trusted")]);
  const [peer] = await first.p2p.peers();
  assert.deepEqual([peer?.nodeId, peer?.trusted, peer?.direction], ["node-2", true, "inbound"]);
  const [target] = await second.p2p.targets();
  assert.deepEqual([target?.state, target?.source, target?.nodeId], ["connected", "bootstrap", "node-1"]);
});

test("rejects a wrong token, a different cluster and a missing token", async (t) => {
  const first = await runTestPeer(t, "node-1");
  const bootstrap = [await getAddress(first)];
  const wrong = await runTestPeer(t, "node-2", { bootstrap, joinToken: `${testToken}-wrong` });
  const other = await runTestPeer(t, "node-3", { bootstrap, cluster: "other" });
  const withoutToken = await runTestPeer(t, "node-4", {
    bootstrap,
    joinToken: undefined,
    allowedPeers: [first.p2p.peerId ?? ""],
  });
  for (const { p2p } of [wrong, other, withoutToken]) {
    const { reason } = await first.event("peer-refused", ({ peerId }) => peerId === p2p.peerId);
    assert.match(reason, /authenticate with the join token|proof of the join token is invalid/);
  }
  assert.equal((await first.p2p.status()).connections.trusted, 0);
});

test("once the membership is known, rejects non-members even if they have the token", async (t) => {
  const first = await runTestPeer(t, "node-1");
  const second = await runTestPeer(t, "node-2", { bootstrap: [await getAddress(first)] });
  await first.event("peer-trusted");
  first.p2p.setMembers([await first.member()]);
  await first.event("peer-disconnected");
  await first.event("peer-refused", ({ peerId }) => peerId === second.p2p.peerId);
  assert.equal((await first.p2p.peers()).length, 0);
  // The peer redials automatically and is admitted as soon as it is a member.
  first.p2p.setMembers([await first.member(), await second.member()]);
  await first.event("peer-trusted", ({ peerId }) => peerId === second.p2p.peerId);
});

test("dials cluster.peers without peer IDs, and gossips load among three nodes", async (t) => {
  const first = await runTestPeer(t, "node-1");
  const address = (await getAddress(first)).replace(/\/p2p\/.*$/, "");
  const peers = [{ nodeId: "node-1", address }];
  const second = await runTestPeer(t, "node-2", { peers });
  const third = await runTestPeer(t, "node-3", { peers });
  for (const peer of [first, second, third])
    peer.p2p.setMembers(await Promise.all([first, second, third].map((each) => each.member())));
  for (const [peer, others] of [
    [first, ["node-2", "node-3"]],
    [second, ["node-1", "node-3"]],
    [third, ["node-1", "node-2"]],
  ] as const) {
    for (const other of others) await peer.event("load", ({ record }) => record.node_id === other);
    assert.deepEqual([...peer.p2p.peersLoad().keys()].sort(), [...others]);
  }
});

test("a killed worker restarts with the same peer ID and reconnects", async (t) => {
  const first = await runTestPeer(t, "node-1");
  const second = await runTestPeer(t, "node-2", { bootstrap: [await getAddress(first)] });
  await second.event("peer-trusted");
  const { peerId } = second.p2p;
  await second.kill();
  const { status } = await second.event("worker", (event) => event.status.phase === "waiting");
  assert.equal(status.lastFailure?.code, "worker-died");
  assert.equal((await second.p2p.status()).connections.outbound, 0);
  await second.event("started");
  await second.event("peer-trusted");
  assert.equal(second.p2p.peerId, peerId);
  assert.equal((await second.p2p.status()).worker?.restarts, 1);
});

test("reports a port in use with its code and retries", async (t) => {
  const server = createServer();
  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  const { port } = server.address() as AddressInfo;
  const peer = await startTestPeer(t, "node-1", { listen: `/ip4/127.0.0.1/tcp/${port}` });
  const { status } = await peer.event("worker", (event) => event.status.phase === "waiting");
  assert.equal(status.lastFailure?.code, "p2p-port-in-use");
  assert.match(status.lastFailure.message, new RegExp(`p2p.listen_addr: .*${port} is in use`));
  await new Promise((resolve) => server.close(resolve));
  await peer.event("started");
});

test("nodes still find each other with the DHT enabled", async (t) => {
  const first = await runTestPeer(t, "node-1", { dht: "server" });
  const second = await runTestPeer(t, "node-2", { dht: "client", bootstrap: [await getAddress(first)] });
  await second.event("peer-trusted");
});
