import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { after, describe, test } from "node:test";
import { type NodeConfig, readNodeConfig } from "@quorumkit/schema";
import { requireSafeRestart } from "./safe-restart.ts";

const servers: Server[] = [];

after(() => {
  for (const server of servers) server.close();
});

/** Starts a fake node and returns its port. Without `members`, it rejects the request for the member list. */
async function startNode(id: string, ready: boolean, members?: object[]): Promise<number> {
  const server = createServer(({ url }, response) => {
    if (url === "/api/v1/ready")
      response.end(JSON.stringify({ ready, node_id: id, reasons: ready ? [] : ["starting: store"] }));
    else response.writeHead(members ? 200 : 401).end(JSON.stringify({ cluster_id: "c1", leader: "n2", members }));
  });
  servers.push(server.listen(0, "127.0.0.1"));
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

/** Creates the config of n1, which does not respond. Peers: + is ready, - is not ready, . does not respond, ? is a different node. */
async function createConfig(others: string, members?: object[]): Promise<NodeConfig> {
  const peers = [];
  for (const [index, mark] of Array.from(others).entries()) {
    const id = `n${index + 2}`;
    const port = mark === "." ? 1 : await startNode(mark === "?" ? "stranger" : id, mark !== "-", members);
    peers.push({ id, host: "127.0.0.1", port });
  }
  const cluster = { name: "orders", join_token: "t".repeat(40), peers };
  return (
    readNodeConfig({ system: "coordinator", node: { id: "n1" }, api: { port: 1 }, cluster }).value ?? assert.fail()
  );
}

function check(running: NodeConfig, { wanted = running, wasReady = true } = {}): Promise<void> {
  const inputs = { files: { "join-token": "t".repeat(40) } };
  const options = { timeoutMs: 100, signal: new AbortController().signal, log: () => Promise.resolve() };
  return requireSafeRestart({ wanted, running, inputs, old: {}, wasReady }, options);
}

describe("allows a restart if the other members form a quorum", () => {
  for (const others of ["++", "++++", "+++-", "++.+", ""]) {
    test(`others: ${others || "none"}`, async () => {
      await assert.doesNotReject(check(await createConfig(others)));
    });
  }

  test("finds members that already restarted at their new address", async () => {
    await assert.doesNotReject(check(await createConfig(".+"), { wanted: await createConfig("+.") }));
  });
});

describe("otherwise rejects the restart, and says why each member is not ready", () => {
  const cases: [string, RegExp][] = [
    [
      "+.",
      /^Error: cannot restart n1: 1 of 3 members would be ready, but a quorum needs 2; not ready: n3\n.*n3 does not respond\nFix: /s,
    ],
    ["-+", /\nn2: starting: store\n/],
    ["+?", /\nn3: \S+ is node stranger\n/],
    ["+.-+", /2 of 5 members would be ready, but a quorum needs 3; not ready: n3, n4/],
    ["..", /0 of 3 members would be ready/],
  ];
  for (const [others, reason] of cases) {
    test(`others: ${others}`, async () => {
      await assert.rejects(check(await createConfig(others)), reason);
    });
  }
});

test("a member that lags behind the log does not count", async () => {
  const members = ["n1", "n2", "n3"].map((id) => ({ node_id: id, voter: true, status: "ready", lagging: id === "n3" }));
  await assert.rejects(check(await createConfig("++", members)), /not ready: n3 \(lagging\)/);
});

test("a member that does not respond restarts unless a serving cluster needs its vote", async () => {
  await check(await createConfig("++"), { wasReady: false });
  await check(await createConfig("-."), { wasReady: false });
  await assert.rejects(
    check(await createConfig("+."), { wasReady: false }),
    /a quorum needs 2.*QUORUMKIT_FORCE_RESTART/s,
  );
});
