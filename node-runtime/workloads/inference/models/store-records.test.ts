/** Tests the model records that nodes share through the store: tombstones and disk space. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { pino } from "pino";
import { openTestStore } from "../../tasks/testing/nodes.ts";
import { reservedBytes, DiskSpaceTracker } from "./disk-space.ts";
import { fakeCopy } from "./testing/fake-fleet.ts";
import { Tombstones } from "./tombstones.ts";

const log = pino({ level: "silent" });
const gibibyte = 1024 ** 3;

test("a tombstone covers the copies that existed at the deletion, on all nodes, until the model is recreated", async (t) => {
  const store = await openTestStore(t);
  let now = Date.parse("2026-01-02T00:00:00Z");
  const create = () => {
    let changed = Promise.withResolvers<undefined>();
    const tombstones = new Tombstones({
      store,
      log,
      now: () => now,
      onChange: () => {
        changed.resolve(undefined);
      },
    });
    tombstones.start();
    t.after(() => tombstones.stop());
    const next = async (): Promise<void> => {
      await changed.promise;
      changed = Promise.withResolvers();
    };
    return { tombstones, next };
  };
  const [here, there] = [create(), create()];
  await Promise.all([here.tombstones.ready, there.tombstones.ready]);
  const old = fakeCopy("tiny:latest", { modifiedAt: "2026-01-01T00:00:00.123456789Z" });
  assert.equal(there.tombstones.covers(old), false);
  await here.tombstones.markDeleted("tiny");
  await Promise.all([here.next(), there.next()]);
  assert.deepEqual(
    [old, fakeCopy("tiny:latest", { modifiedAt: "2026-01-02T00:00:01+00:00" }), fakeCopy("other:latest")].map((copy) =>
      there.tombstones.covers(copy),
    ),
    [true, false, false],
  );
  await here.tombstones.clear("tiny:latest");
  await there.next();
  assert.equal(there.tombstones.covers(old), false);
  await here.next();
  await here.tombstones.markDeleted("tiny");
  await Promise.all([here.next(), there.next()]);
  now += 91 * 24 * 3_600_000;
  await there.tombstones.prune();
  await here.next();
  assert.equal(here.tombstones.covers(old), false);
});

test("publishes free space in steps and only on change, and treats unknown space as sufficient", async (t) => {
  const store = await openTestStore(t);
  let free = 10.3 * gibibyte;
  const own = [{ id: "node-1/local", name: "local", url: "http://127.0.0.1:1", modelsDirectory: "/models" }];
  const diskSpace = new DiskSpaceTracker({
    store,
    localBackends: () => own,
    log,
    measure: () => Promise.resolve(free),
  });
  await diskSpace.announce();
  const { revision } = await store.range({ prefix: "inference/room/" });
  free -= 1_000;
  await diskSpace.announce();
  const { entries, revision: after } = await store.range({ prefix: "inference/room/" });
  assert.deepEqual(
    [entries.map(({ key, value }) => [key, value]), after],
    [[["inference/room/node-1/local", JSON.stringify({ free_bytes: 10 * gibibyte })]], revision],
  );
  const other = new DiskSpaceTracker({ store, localBackends: () => [], log });
  other.start();
  t.after(() => other.stop());
  await other.ready;
  assert.equal(other.fits("node-1/local", 10 * gibibyte - reservedBytes), true);
  assert.equal(other.fits("node-1/local", 10 * gibibyte - reservedBytes + 1), false);
  assert.equal(other.fits("node-2/local", 1_000 * gibibyte), true);
});
