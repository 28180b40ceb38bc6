import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { test } from "node:test";
import { RunningCluster } from "../../test/support/running-cluster.ts";
import { until } from "../../test/support/until.ts";
import { preStop } from "./testing/pre-stop.ts";

/** Nodes do not all learn of a new leader at the same time. */
function waitForLeader(running: RunningCluster, id: string, ids?: readonly string[]): Promise<true> {
  return until(`${id} leads`, 60_000, async () => ((await running.leader(ids)) === id ? true : undefined));
}

test("transfers leadership to the lowest ID, blocks while a member is down, and times out", async (t) => {
  const running = await RunningCluster.start(t, 3);
  const file = (id: string) => running.setup(id).file;
  const first = await running.leader();
  if (first !== "node-3") {
    await running.expectOk(first, "/api/v1/cluster/transfer-leadership", {
      method: "POST",
      body: { target_node: "node-3" },
    });
  }
  await waitForLeader(running, "node-3");

  const leading = preStop([file("node-3")]);
  assert.equal(await leading.code, 0, leading.lines.join("\n"));
  assert.deepEqual(leading.lines, [
    "transferring leadership to node-1",
    "node-1 is the leader, and node-1, node-2 can continue without node-3",
  ]);
  await waitForLeader(running, "node-1");

  // The node with the lowest ID transfers to the next one.
  const lowest = preStop([file("node-1")]);
  assert.equal(await lowest.code, 0, lowest.lines.join("\n"));
  await waitForLeader(running, "node-2");

  await running.kill("node-3");
  const held = preStop([file("node-1")]);
  assert.match(
    await held.nextLine(),
    /^waiting: 1 of 3 members would be ready, but a quorum needs 2; not ready: node-3$/,
  );
  const given = preStop([file("node-1")], "2s");
  assert.equal(await given.code, 1, given.lines.join("\n"));
  assert.match(
    given.lines.at(-1) ?? "",
    /^quorumkit-node: node-1 was not safe to stop within 2 s; last status: waiting: .*not ready: node-3$/,
  );
  await waitForLeader(running, "node-2", ["node-1", "node-2"]);

  running.launch("node-3");
  assert.equal(await held.code, 0, held.lines.join("\n"));
  assert.equal(held.lines.at(-1), "node-2 is the leader, and node-2, node-3 can continue without node-1");
  assert.ok(held.lines.length <= 4, held.lines.join("\n"));

  // The hook does not block for a node that is down or has no peers left to wait for.
  await running.kill("node-3");
  const gone = preStop([file("node-3")]);
  assert.equal(await gone.code, 0);
  assert.match(gone.lines.join("\n"), /^not waiting: cannot reach the node at .*connection refused/);
});

test("the hook of a pod transfers leadership even if an update has added options that are invalid for it", async (t) => {
  const running = await RunningCluster.start(t, 3);
  const leader = await running.leader();
  const { file } = running.setup(leader);
  const update = `${file}.update.yaml`;
  await writeFile(update, "{ api: { from_a_later_release: 1 } }");
  const strict = preStop([file, update]);
  assert.notEqual(await strict.code, 0);
  assert.match(strict.lines.join("\n"), /api\.from_a_later_release/);
  const hook = preStop([file, update], "5m", "--grace-period");
  assert.equal(await hook.code, 0, hook.lines.join("\n"));
  assert.equal(hook.lines[0], "ignoring invalid options: api.from_a_later_release");
  assert.notEqual(await running.leader(), leader);
});

test("nodes that are all stopped together do not wait for each other", async (t) => {
  const running = await RunningCluster.start(t, 3);
  const ids = running.others();
  // Each node stops as soon as its hook finishes, like the containers of three pods.
  const hooks = await Promise.all(
    ids.map(async (id) => {
      const hook = preStop([running.setup(id).file]);
      const code = await hook.code;
      assert.equal(await running.stop(id), 0);
      return { code, lines: hook.lines };
    }),
  );
  for (const { code, lines } of hooks) assert.equal(code, 0, lines.join("\n"));
});
