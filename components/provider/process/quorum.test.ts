import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { type NodeConfig, readNodeConfig } from "@quorumkit/schema";
import { quorumSize } from "../../plan/clustered.ts";
import { archiveRemovalRecord, requireQuorumWithout } from "./quorum.ts";

const { signal } = new AbortController();
const servers: Server[] = [];

after(() => {
  for (const server of servers) server.close();
});

/** Starts a fake readiness endpoint and returns its port. */
async function startReadinessServer(id: string, ready: boolean): Promise<number> {
  const body = JSON.stringify({ ready, node_id: id, reasons: ready ? [] : ["starting: store"], config: {} });
  const server = createServer((_request, response) => response.writeHead(ready ? 200 : 503).end(body));
  servers.push(server.listen(0, "127.0.0.1"));
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

/** Creates the first member's config. Peers: + is ready, - is not ready, . does not respond, ? is a different node. */
async function createMemberConfig(others: string): Promise<NodeConfig> {
  const peers = [];
  for (const [index, mark] of others.split("").entries()) {
    const id = `n${index + 2}`;
    const port = mark === "." ? 1 : await startReadinessServer(mark === "?" ? "stranger" : id, mark !== "-");
    peers.push({ id, host: "127.0.0.1", port });
  }
  const { value, errors } = readNodeConfig({
    system: "coordinator",
    node: { id: "n1" },
    cluster: { name: "orders", join_token: "t".repeat(40), peers },
  });
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

test("computes the quorum size", () => {
  assert.deepEqual([1, 2, 3, 4, 5, 6, 7].map(quorumSize), [1, 2, 2, 3, 3, 4, 4]);
});

const options = { timeoutMs: 100, signal, log: () => Promise.resolve() };

describe("allows a restart if the other members form a quorum", () => {
  for (const others of ["++", "++++", "+++-", "++.+", ""]) {
    test(`others: ${others || "none"}`, async () => {
      const config = await createMemberConfig(others);
      await requireQuorumWithout(config, config, options);
    });
  }

  test("finds members that already restarted at their new address", async () => {
    await requireQuorumWithout(await createMemberConfig(".+"), await createMemberConfig("+."), options);
  });
});

describe("otherwise rejects the restart with a reason", () => {
  const cases: [string, RegExp][] = [
    [
      "+.",
      /^Error: cannot restart n1: 1 of 3 members would be ready, but a quorum needs 2; not ready: n3 \(does not respond\)\. Nothing was changed\. Fix: /,
    ],
    ["-+", /not ready: n2 \(starting: store\)/],
    ["+?", /not ready: n3 \(does not respond\)/],
    [
      "+.-+",
      /2 of 5 members would be ready, but a quorum needs 3; not ready: n3 \(does not respond\), n4 \(starting: store\)/,
    ],
  ];
  for (const [others, reason] of cases) {
    test(`others: ${others}`, async () => {
      const config = await createMemberConfig(others);
      await assert.rejects(requireQuorumWithout(config, config, options), reason);
    });
  }
});

test("a member that does not respond restarts unless a serving cluster needs its vote", async () => {
  const check = async (others: string) => {
    const config = await createMemberConfig(others);
    await requireQuorumWithout(config, config, options, false);
  };
  await check("++");
  await check("-.");
  await assert.rejects(check("+."), /a quorum needs 2.*QUORUMKIT_FORCE_RESTART/);
});

async function directoryWith(files: Readonly<Record<string, string>>, after: (work: () => Promise<void>) => void) {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-removed-"));
  after(() => rm(directory, { recursive: true, force: true }));
  for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text);
  return directory;
}

const removed = JSON.stringify({ member_id: "17", removed_at: "2026-11-21T08:00:00.000Z" });

test("a removed member's data directory can be reused", async (t) => {
  const directory = await directoryWith({ "member.json": removed, "formation.json": "{}", "p2p.key": "k" }, (work) => {
    t.after(work);
  });
  assert.equal(await archiveRemovalRecord(directory), true);
  assert.deepEqual((await readdir(directory)).sort(), [
    "formation-removed-17.json",
    "member-removed-17.json",
    "p2p.key",
  ]);
  assert.equal(await archiveRemovalRecord(directory), false);
});

test("leaves the directory unchanged if its record is active, corrupted or missing", async (t) => {
  const member = JSON.stringify({ member_id: "17", removed_at: null });
  for (const files of [{ "member.json": member, "formation.json": "{}" }, { "member.json": "{" }, {}]) {
    const directory = await directoryWith(files, (work) => {
      t.after(work);
    });
    assert.equal(await archiveRemovalRecord(directory), false);
    assert.deepEqual((await readdir(directory)).sort(), Object.keys(files).sort());
  }
});
