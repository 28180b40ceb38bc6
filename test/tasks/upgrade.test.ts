/** The tasks of earlier releases, during a rolling update and after a rollback. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { ensureOldPackage, ensureUnmarkedPackage } from "../upgrade/old-release.ts";
import { unpackNode } from "../upgrade/unpack-node.ts";
import { type MemberSetup, RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { assertCounts, readSlots, type Task, TaskClient } from "./support.ts";

async function startOldCluster(t: TestContext, archive: string) {
  const old = await unpackNode(t, archive);
  const running = await RunningCluster.create(t, 3, {
    tasks: { heartbeat_timeout: "30m", retry: { delay: "1h", max_delay: "1h" } },
  });
  for (const member of running.cluster.members) {
    member.command = old;
    running.launch(member.id);
  }
  await running.ready();
  const restart = async (member: MemberSetup, release: "old" | "new") => {
    await running.stop(member.id);
    if (release === "old") member.command = old;
    else delete member.command;
    running.launch(member.id);
    await running.ready();
  };
  return { running, restart };
}

const submission = (status: string) => ({ type: "stored", idempotency_key: status, payload: { status } });

/** Returns a task in each status. */
async function storeTasks(client: TaskClient): Promise<Map<string, Task>> {
  const stored = new Map<string, Task>();
  for (const [status, action, more] of [
    ["completed", "complete", {}],
    ["failed", "fail", { error: "declined", retryable: false }],
    ["scheduled", "fail", { error: "busy" }],
    ["running", "heartbeat", {}],
  ] as const) {
    await client.submit(submission(status));
    const [task] = await client.claim("stored");
    assert.ok(task);
    stored.set(status, task);
    await client.report(task, action, more);
  }
  return stored.set("pending", await client.submit(submission("pending")));
}

/** Each step goes to the next member, so old and new nodes handle the same task. Returns a function that stops it. */
function startLoad(t: TestContext, client: TaskClient): () => Promise<string[]> {
  const stop = new AbortController();
  const submitted: string[] = [];
  let longestCycle = 0;
  const load = (async () => {
    while (!stop.signal.aborted) {
      const began = performance.now();
      const next = { type: "load", idempotency_key: `load-${submitted.length}` };
      const { id } = await client.submit(next);
      assert.equal((await client.submit(next)).id, id);
      submitted.push(id);
      for (const task of await client.claim("load")) await client.report(task, "complete");
      assert.notEqual((await client.request<Task>("GET", `tasks/${id}`)).status, "pending");
      longestCycle = Math.max(longestCycle, performance.now() - began);
      await delay(50);
    }
  })();
  t.after(() => {
    stop.abort();
  });
  return async () => {
    stop.abort();
    await load;
    t.diagnostic(`the longest of ${submitted.length} cycles during the update took ${Math.round(longestCycle)} ms`);
    return submitted;
  };
}

/** A body above the limit never reaches the route that would forward it. */
async function assertOversizedResultFails(running: RunningCluster, member: MemberSetup): Promise<void> {
  const client = new TaskClient([member]);
  await client.submit({ type: "large" });
  const [task] = await client.claim("large");
  assert.ok(task);
  const body = { fencing_token: task.claim.fencing_token, result: "x".repeat(1_100_000) };
  await running.expectError(member.id, `/api/tasks/${task.id}/complete`, { method: "POST", body });
  assert.partialDeepStrictEqual(await client.report(task, "release"), { error: { reason: "result-too-large" } });
}

for (const [release, ensurePackage] of [
  ["e01566e1", ensureOldPackage],
  ["24df093b", ensureUnmarkedPackage],
] as const) {
  test(`tasks of ${release} keep working during a rolling update, and an old node never misreads them`, async (t) => {
    const { running, restart } = await startOldCluster(t, await ensurePackage());
    const { members } = running.cluster;
    const leaderId = await running.leader();
    const [first, second, leader] = [...running.others(leaderId), leaderId].map((id) => running.setup(id));
    assert.ok(first && second && leader);
    const client = new TaskClient(members);
    const stored = await storeTasks(client);
    const hasSchedules = release !== "e01566e1";
    if (hasSchedules) {
      await client.request("PUT", "schedules/tick/every-second", { cron: "* * * * * *", missed_slots: "all" });
      await client.request("PATCH", "task-types/stored", { concurrency: 2 });
    }
    const stopLoad = startLoad(t, client);

    // While an old node is up, a rollback needs nothing.
    await restart(first, "new");
    if (release === "24df093b") await assertOversizedResultFails(running, first);
    await restart(first, "old");
    for (const member of [first, second, leader]) await restart(member, "new");
    const submitted = await stopLoad();

    for (const [status, { id }] of stored)
      assert.partialDeepStrictEqual(await client.submit(submission(status)), { id, status, payload: { status } });
    const retried = await client.request("POST", "tasks/retry", { error_contains: "declined" });
    assert.partialDeepStrictEqual(retried, { retried: 1 });
    assert.equal((await client.claim("stored", { limit: 5 })).length, hasSchedules ? 1 : 2);
    await client.report(stored.get("running") ?? assert.fail(), "complete");
    assert.deepEqual((await client.list("type=load")).map(({ id }) => id).sort(), submitted.sort());
    for (const type of ["stored", "load"]) await assertCounts(members, type);
    if (hasSchedules) await readSlots(client);

    await restart(first, "old");
    const { id } = await new TaskClient([second]).submit({ type: "late" });
    const statuses = await Promise.all([
      running.request(first.id, `/api/tasks/${id}`),
      running.request(first.id, "/api/tasks", { method: "POST", body: { type: "late" } }),
      running.request(first.id, "/api/tasks/claim", { method: "POST", body: { worker_id: "old", types: ["late"] } }),
    ]);
    assert.partialDeepStrictEqual(statuses, [{ status: 500 }, { status: 503 }, { status: 503 }]);
    await restart(first, "new");
    await until("the task is claimed", 60_000, async () => (await new TaskClient([first]).claim("late"))[0]);
  });
}
