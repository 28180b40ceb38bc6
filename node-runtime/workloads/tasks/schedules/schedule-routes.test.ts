import assert from "node:assert/strict";
import { it } from "node:test";
import { assertRejected, call, finishAll, openApp, readCounts } from "../testing/app.ts";

const path = "/api/schedules/a/often";

it("a PUT accepts the output of GET, keeps a pause, and writes only changes", async (test) => {
  const { app, store } = await openApp(test);
  const puts = await Promise.all(Array.from({ length: 20 }, () => call(app, "PUT", path, { cron: "@daily" })));
  assert.deepEqual(puts.map(({ status }) => status).sort(), [...Array<number>(19).fill(200), 201]);
  const { body } = await call(app, "POST", `${path}/pause`);
  const { revision } = await store.status();
  for (const same of [body, { cron: "@daily" }]) assert.deepEqual((await call(app, "PUT", path, same)).body, body);
  assert.equal((await store.status()).revision, revision);
  assert.equal((await call(app, "POST", `${path}/resume`)).body["paused"], false);
  assertRejected(await call(app, "PUT", path, { cron: "0 10 * * ? *" }), 400, "invalid-request");
});

it("a slot is skipped while the previous task is unfinished, even if that was run manually", async (test) => {
  const { app, clock, tasks } = await openApp(test);
  await call(app, "PUT", path, { cron: "* * * * *", overlap: "skip", payload: 1 });
  const { status, body } = await call(app, "POST", `${path}/run`);
  assert.partialDeepStrictEqual({ status, body }, { status: 201, body: { payload: 1, labels: { slot: "manual" } } });
  assertRejected(await call(app, "POST", `${path}/run`), 409, "conflict");
  for (const [pending, lastSlot] of [
    [1, null],
    [1, "2026-01-01T00:02:00.000Z"],
  ] as const) {
    clock.time += 60_000;
    await tasks.scheduler.check();
    assert.equal((await readCounts(app, "a"))["pending"], pending);
    const slots = { last_slot: lastSlot, last_skipped_slot: "2026-01-01T00:01:00.000Z" };
    assert.partialDeepStrictEqual((await call(app, "GET", path)).body, slots);
    await finishAll(app, "a");
  }
});
