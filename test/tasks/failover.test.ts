/** Schedules and limits on real members, through leader failures and a restore. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { createBackupFolder, expectRestore, runProcess } from "../backups/restore-support.ts";
import { createNodeSetup, RunningCluster, spawnNode } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { assertCounts, readSlots, TaskClient } from "./support.ts";

const everySecond = { cron: "* * * * * *", time_zone: "America/New_York", missed_slots: "all" };

test("each slot fires once and a concurrency limit holds while the leader is killed three times", async (t) => {
  const running = await RunningCluster.start(t, 3, { tasks: { heartbeat_timeout: "5s", retry: { max_attempts: 10 } } });
  const { members } = running.cluster;
  const client = new TaskClient(members);
  await client.request("PUT", "schedules/tick/every-second", everySecond);
  await client.request("PATCH", "task-types/limited", { concurrency: 3 });
  await client.request("POST", "tasks/batch", { tasks: Array.from({ length: 1000 }, () => ({ type: "limited" })) });
  const stop = new AbortController();
  const work = async () => {
    while (!stop.signal.aborted) {
      for (const task of await client.claim("limited", { wait_seconds: 2 })) {
        await delay(100);
        await client.report(task, "complete").catch((error: unknown) => {
          assert.match(String(error), /fencing-token-stale/);
        });
      }
    }
  };
  const workers = Promise.all(Array.from({ length: 9 }, work));
  t.after(() => {
    stop.abort();
  });
  const completed = async () =>
    (await client.request<{ counts: { completed: number } }>("GET", "tasks/stats")).counts.completed;
  for (let kills = 0; kills < 3; kills += 1) {
    const leader = await running.leader();
    await running.kill(leader);
    const before = await completed();
    await until("tasks are completed", 180_000, async () => ((await completed()) > before + 10 ? true : undefined));
    running.launch(leader);
    await running.ready();
  }
  stop.abort();
  await workers;
  t.diagnostic(`${(await readSlots(client)).length} slots, ${await completed()} completions`);
  await assertCounts(members, "limited");

  // Changes of one revision are simultaneous.
  type Page = { operations: { revision: number; type: string; from: string; to: string }[]; next_cursor: string };
  const changes = new Map<number, number>();
  for (let page = await client.request<Page>("GET", "operations?limit=1000"); page.operations.length > 0;) {
    for (const { revision, from, to } of page.operations.filter(({ type }) => type === "limited"))
      changes.set(revision, (changes.get(revision) ?? 0) + Number(to === "running") - Number(from === "running"));
    const isLast = page.operations.length < 1000;
    page = isLast
      ? { ...page, operations: [] }
      : await client.request("GET", `operations?limit=1000&cursor=${page.next_cursor}`);
  }
  let count = 0;
  assert.equal(Math.max(...[...changes.values()].map((change) => (count += change))), 3);
});

test("after a restore, each slot has one task with its earlier ID, and limits still apply", async (t) => {
  const backup = { ...(await createBackupFolder(t)).config["backup"], enabled: true, drill: { enabled: false } };
  const original = await createNodeSetup({ backup });
  const restored = await createNodeSetup({ backup: { ...backup, enabled: false } });
  t.after(() => Promise.all([original.remove(), restored.remove()]));
  const node = await spawnNode(original);
  const client = new TaskClient([original]);
  await client.request("PUT", "schedules/tick/every-second", everySecond);
  await client.request("POST", "task-types/tick/pause");
  await readSlots(client);
  // The first call may join a backup that began earlier.
  for (let call = 0; call < 2; call += 1)
    assert.equal((await runProcess("backup-data", "--config", original.file)).code, 0);
  await delay(3_000);
  const before = (await readSlots(client)).map(({ id }) => id);
  node.process.kill("SIGKILL");
  await node.ended;

  await expectRestore("--config", restored.file, "--backup-id", "latest");
  await spawnNode(restored);
  const next = new TaskClient([restored]);
  const after = (await readSlots(next)).map(({ id }) => id);
  assert.deepEqual(after.slice(0, before.length), before);
  assert.deepEqual(await next.claim("tick"), []);
});
