import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { isExcluded } from "../backup/writer/changes.ts";
import { isClientWrite, isReplicated } from "../regions/replicated-keys.ts";
import { DeferredStore } from "../store/deferred-store.ts";
import { openTestStore } from "../store/testing/test-store.ts";
import { DeletionPause, getDefaultPauseEnd, writePauseEnd } from "./deletion-pause.ts";
import { deletionPauseKey } from "./keys.ts";

const hour = 3_600_000;

async function setUpRestored(t: TestContext) {
  const store = await openTestStore(t);
  const clock = { now: Date.parse("2026-03-01T00:00:00Z") };
  await writePauseEnd(store, getDefaultPauseEnd(clock.now));
  return { clock, pause: new DeletionPause({ store, primaryStore: store, now: () => clock.now }) };
}

test("the pause ends 72 hours after the restore", async (t) => {
  const { clock, pause } = await setUpRestored(t);
  clock.now += 72 * hour - 1;
  assert.equal(await pause.isActive(), true);
  assert.match((await pause.health())[0]?.reason ?? "", /until 2026-03-04T00:00:00.000Z.*\/resume.*\/extend/);
  clock.now += 1;
  assert.equal(await pause.isActive(), false);
  assert.deepEqual(await pause.health(), []);
});

test("an extension counts from now, never shortens the pause, and starts one that has ended", async (t) => {
  const { clock, pause } = await setUpRestored(t);
  await pause.extend(hour);
  assert.deepEqual(await pause.read(), new Date("2026-03-04T00:00:00Z"));
  clock.now += 48 * hour;
  await pause.extend(48 * hour);
  assert.deepEqual(await pause.read(), new Date("2026-03-05T00:00:00Z"));
  await pause.resume();
  assert.equal(await pause.read(), null);
  await pause.extend(hour);
  assert.deepEqual(await pause.read(), new Date("2026-03-03T01:00:00Z"));
});

test("a store that cannot be read is an error, not the absence of a pause", async () => {
  const store = new DeferredStore();
  await assert.rejects(new DeletionPause({ store, primaryStore: store, now: Date.now }).isActive());
});

test("standby regions replicate the pause, and backups omit it", () => {
  assert.equal(isReplicated(deletionPauseKey), true);
  assert.equal(isClientWrite(deletionPauseKey, "{}"), false);
  assert.equal(isExcluded(deletionPauseKey), true);
});
