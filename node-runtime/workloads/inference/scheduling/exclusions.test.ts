import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { announcedBackend, modelCopy } from "../fleet/testing/fixtures.ts";
import type { ModelCopy } from "../types.ts";
import { createScheduler, request } from "./testing/scheduler.ts";

const succeeded = { kind: "succeeded", firstTokenMilliseconds: null } as const;
const models = [modelCopy("x:1", true), modelCopy("y:1"), modelCopy("z:1")];

/** Creates backends `n/0`, `n/1` and so on, with these models. */
function setUpFleet(t: TestContext, ...copies: ModelCopy[][]) {
  const bench = createScheduler(
    t,
    copies.map((own, index) => ({ id: `n/${index}`, models: own })),
  );
  return {
    ...bench,
    schedule: (model: string, loadOptions = "") => bench.scheduler.schedule(request({ model, loadOptions })),
    why: (model: string) => bench.scheduler.explain(request({ model })).candidates.map(({ excluded }) => excluded),
  };
}

test("requests with different load options each stick to one backend, and prefer to wait for it", async (t) => {
  const { schedule, scheduler } = setUpFleet(t, models, models);
  const chosenIds = [];
  for (const options of ["num_ctx=1", "num_ctx=2", "num_ctx=1", "num_ctx=2"]) {
    const placement = await schedule("y:1", options);
    chosenIds.push(placement.backend.id);
    placement.release(succeeded);
  }
  assert.deepEqual(chosenIds, ["n/0", "n/1", "n/0", "n/1"]);
  const [first] = await Promise.all([1, 2, 3, 4].map(() => schedule("y:1", "num_ctx=1")));
  const fifth = schedule("y:1", "num_ctx=1");
  assert.equal(scheduler.queued, 1);
  first?.release(succeeded);
  assert.equal((await fifth).backend.id, "n/0");
});

test("avoids a backend that is loading a model until the model responds, is listed or is abandoned", async (t) => {
  for (const end of ["responds", "is listed", "is given up"]) {
    const { schedule, why: exclusions, backends } = setUpFleet(t, models, models);
    const loading = await schedule("y:1");
    assert.deepEqual(
      [exclusions("x:1"), exclusions("z:1")],
      [
        ["loading", null],
        ["loading another model", null],
      ],
    );
    if (end === "responds") loading.recordChunk();
    else if (end === "is given up") loading.release({ kind: "neutral" });
    else backends[0]?.update(announcedBackend("n/0", { models: models.with(1, modelCopy("y:1", true)) }), false);
    assert.deepEqual(
      [exclusions("x:1"), exclusions("z:1")],
      [
        [null, null],
        [null, null],
      ],
      end,
    );
  }
});

test("the only backend accepts requests that need no new load, and loads one model at a time", async (t) => {
  const { schedule, scheduler } = setUpFleet(t, models);
  const loading = await schedule("y:1");
  await schedule("y:1");
  await schedule("x:1");
  const next = schedule("z:1");
  assert.equal(scheduler.queued, 1);
  loading.recordChunk();
  assert.equal((await next).backend.id, "n/0");
});

test("a model that is loaded under another name needs no load", async (t) => {
  const { schedule, why: exclusions } = setUpFleet(t, [...models, { ...modelCopy("x:1"), name: "Alias:1" }]);
  await schedule("y:1");
  assert.deepEqual(exclusions("alias:1"), [null]);
});

test("silence accumulates across clients that give up, and the backend then gets only single trials", async (t) => {
  const { schedule, why: exclusions, clock } = setUpFleet(t, models, models);
  for (let client = 0; client < 4; client += 1) {
    assert.deepEqual(exclusions("x:1"), [null, null]);
    const placement = await schedule("x:1");
    clock.time += 10_000;
    placement.release({ kind: "neutral" });
  }
  assert.deepEqual(exclusions("x:1"), ["silent", null]);
  clock.time += 30_000;
  const trial = await schedule("x:1");
  assert.deepEqual([trial.backend.id, ...exclusions("x:1")], ["n/0", "silent", null]);
  trial.recordChunk();
  assert.deepEqual(exclusions("x:1"), [null, null]);
});

test("does not treat a backend with slow responses as stalled", async (t) => {
  const { schedule, why: exclusions, clock } = setUpFleet(t, models, models);
  const first = await schedule("x:1");
  clock.time += 60_000;
  first.release(succeeded);
  await schedule("x:1");
  clock.time += 90_000;
  assert.deepEqual(exclusions("x:1"), [null, null]);
});

test("prefers other backends for a failed model, and never blocks it for possible client errors", async (t) => {
  const two = setUpFleet(t, models, models);
  (await two.schedule("x:1")).release({ kind: "model-failed" });
  assert.deepEqual(two.why("x:1"), ["failed lately", null]);
  const { schedule, why: exclusions } = setUpFleet(t, models);
  for (let each = 0; each < 50; each += 1) (await schedule("x:1")).release({ kind: "inconclusive" });
  assert.deepEqual(exclusions("x:1"), [null]);
});

test("consecutive failures block a model only for those load options, for longer each time", async (t) => {
  const { schedule, why: exclusions, clock } = setUpFleet(t, models);
  const fail = async (together = 1) => {
    const placements = await Promise.all(Array.from({ length: together }, () => schedule("x:1", "num_ctx=9")));
    clock.time += 1;
    for (const placement of placements) placement.release({ kind: "model-failed" });
  };
  for (const together of [4, 1, 1]) await fail(together);
  await assert.rejects(fail(), { code: "no-backend", retryAfterSeconds: 5 });
  assert.deepEqual(exclusions("x:1"), [null]);
  clock.time += 5_000;
  await fail();
  await assert.rejects(fail(), { retryAfterSeconds: 10 });
});

test("requests wait for the probe after a dropped connection", async (t) => {
  const { schedule, why: exclusions, backends } = setUpFleet(t, models);
  (await schedule("x:1")).release({ kind: "dropped" });
  assert.deepEqual(exclusions("x:1"), ["being probed"]);
  const waiting = schedule("x:1");
  backends[0]?.endProbe(backends[0].beginProbe());
  assert.equal((await waiting).backend.id, "n/0");
});

test("one of two builds gets all requests; if it is unavailable, the other may chat but never embed", async (t) => {
  const {
    why: exclusions,
    schedule,
    scheduler,
  } = setUpFleet(t, models, [{ ...modelCopy("x:1"), digest: "new", modifiedAt: "2026-02-01T00:00:00Z" }]);
  assert.deepEqual(exclusions("x:1"), ["another build", null]);
  (await schedule("x:1")).release({ kind: "unreachable" });
  assert.equal((await schedule("x:1")).backend.id, "n/0");
  await assert.rejects(scheduler.schedule(request({ model: "x:1", oneBuild: true })), { code: "no-backend" });
});
