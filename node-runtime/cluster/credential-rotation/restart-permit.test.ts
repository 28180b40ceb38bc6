import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import { DisruptionBudget } from "../disruption-budget.ts";
import type { MemberStatusPoll } from "../membership/member-status-poll.ts";
import { computeQuorum } from "../membership/quorum.ts";
import type { NodeEntry } from "../presence/node-table.ts";
import { acquireRestartPermit } from "./restart-permit.ts";

const voters = ["a", "b", "c"].map((nodeId) => ({ nodeId, learner: false }));

/** Returns a function that requests a permit in a cluster of three healthy voters and a gateway. */
async function createCluster(t: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-permit-"));
  const store = await openEmbeddedStore({ directory, historyLimit: 1_000 });
  t.after(async () => {
    await store.close();
    await rm(directory, { recursive: true, force: true });
  });
  const poll = {
    reports: voters.map((member) => ({ member, healthy: true })),
    quorum: computeQuorum(voters.map(({ nodeId }) => ({ id: nodeId, healthy: true }))),
  } as unknown as MemberStatusPoll;
  const nodes = [...voters.map((member) => ({ nodeId: member.nodeId, member })), { nodeId: "gateway", member: null }];
  return (nodeId: string, presence: Record<string, object> = {}) =>
    acquireRestartPermit({
      nodeId,
      store,
      budget: new DisruptionBudget({ nodeId, now: Date.now }),
      pollMembers: () => Promise.resolve(poll),
      nodes: () => nodes.map((node) => ({ ...node, presence: presence[node.nodeId] ?? {} }) as unknown as NodeEntry),
      stepDown: () => Promise.resolve(),
      maintenance: { restartPlanned: () => Promise.resolve() },
      log: { warn: () => undefined },
    });
}

test("the next member cannot restart immediately after the previous one", async (t) => {
  const acquire = await createCluster(t);
  const permit = await acquire("a");
  assert.ok(typeof permit !== "string");
  await permit.end();
  assert.equal(await acquire("b"), "waiting until a is back");
});

test("waits for a voter that is about to stop, but not for a gateway", async (t) => {
  const acquire = await createCluster(t);
  for (const record of [{ stopping: true }, { leaving: true }])
    assert.equal(await acquire("a", { c: record }), "waiting for c, which is about to stop");
  assert.equal(typeof (await acquire("a", { gateway: { stopping: true } })), "object");
});
