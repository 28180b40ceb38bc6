/** The tasks of an earlier release, during a rolling update and after a rollback. */
import assert from "node:assert/strict";
import { symlink } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { ensureOldPackage } from "../upgrade/old-release.ts";
import { run } from "../support/command.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { root } from "../support/toolchain.ts";
import { until } from "../support/until.ts";
import { assertCounts, type Task, TaskClient } from "./support.ts";

test("tasks of e01566e1 keep working during a rolling update and a rollback", async (t) => {
  const unpacked = folderFor(t);
  await run("tar", ["-xf", await ensureOldPackage()], { cwd: unpacked });
  await symlink(join(root, "node_modules"), join(unpacked, "node_modules"));
  const old = join(unpacked, "package/dist/kit/runtime/quorumkit-node.mjs");
  const running = await RunningCluster.create(t, 3, {
    tasks: { heartbeat_timeout: "30m", retry: { delay: "1h", max_delay: "1h" } },
  });
  const { members } = running.cluster;
  const [first, second, third] = members;
  assert.ok(first && second && third);
  for (const member of members) {
    member.command = old;
    running.launch(member.id);
  }
  await running.ready();
  const restart = async (member: typeof first, release: "old" | "new") => {
    await running.stop(member.id);
    if (release === "old") member.command = old;
    else delete member.command;
    running.launch(member.id);
    await running.ready();
  };
  const client = new TaskClient(members);
  const viaFirst = new TaskClient([first]);
  const viaThird = new TaskClient([third]);

  const stored = new Map<string, Task>();
  const submission = (status: string) => ({ type: "stored", idempotency_key: status, payload: { status } });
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
  stored.set("pending", await client.submit(submission("pending")));

  // Each step goes to the next member, so old and new nodes handle the same task.
  const stop = new AbortController();
  const submitted: string[] = [];
  const load = (async () => {
    while (!stop.signal.aborted) {
      const next = { type: "load", idempotency_key: `load-${submitted.length}` };
      const { id } = await client.submit(next);
      assert.equal((await client.submit(next)).id, id);
      submitted.push(id);
      for (const task of await client.claim("load")) await client.report(task, "complete");
      await delay(50);
    }
  })();
  t.after(() => {
    stop.abort();
  });

  await restart(first, "new");
  const pause = (type: string) => running.request(first.id, `/api/task-types/${type}/pause`, { method: "POST" });
  assert.partialDeepStrictEqual(await pause("stored"), { status: 503, body: { code: "upgrade-in-progress" } });
  // An old node rewrites a task whose idempotency key is scoped by its type.
  const other = await viaFirst.submit({ ...submission("pending"), type: "other" });
  await viaThird.request("POST", `tasks/${other.id}/cancel`);
  assert.equal((await viaFirst.submit({ ...submission("pending"), type: "other" })).id, other.id);
  await viaFirst.submit({ type: "delayed", delay_seconds: 1 });
  const [delayed] = await viaThird.claim("delayed", { wait_seconds: 8 });
  assert.ok(delayed);
  await viaFirst.report(delayed, "complete");
  await restart(second, "new");
  await restart(third, "new");
  await until("a type can be paused", 90_000, async () => ((await pause("other")).status === 200 ? true : undefined));
  await client.request("PUT", "schedules/other/yearly", { cron: "@yearly" });
  await restart(third, "old");
  await restart(third, "new");
  stop.abort();
  await load;

  for (const [status, { id }] of stored)
    assert.partialDeepStrictEqual(await client.submit(submission(status)), { id, status, payload: { status } });
  await client.report(stored.get("running") ?? assert.fail(), "complete");
  assert.partialDeepStrictEqual(await client.request("POST", "tasks/retry", { error_contains: "declined" }), {
    retried: 1,
  });
  assert.equal((await client.claim("stored", { limit: 5 })).length, 2);
  assert.deepEqual((await client.list("type=load")).map(({ id }) => id).sort(), submitted.sort());
  for (const type of ["stored", "load", "other"]) await assertCounts(members, type);
  t.diagnostic(`${submitted.length} tasks were submitted during the update`);
});
