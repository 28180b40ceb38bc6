import assert from "node:assert/strict";
import { once } from "node:events";
import { readdir } from "node:fs/promises";
import { test, type TestContext } from "node:test";
import { DeletionPause } from "../../cluster/deletion-pause.ts";
import { recordingLog, temporaryDirectory, testConfig } from "../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import { BackupError } from "../errors.ts";
import { branchTimeline, ensureTimeline } from "../identity.ts";
import { openRepository } from "../repository/open.ts";
import { createImage, testWriter } from "../repository/testing/fixtures.ts";
import { checkpointSettings } from "../settings.ts";
import { Checkpoints } from "./checkpoints.ts";
import { FailureTracker } from "./failures.ts";

/** Sets up a node that keeps one checkpoint, and has no space for a new one. */
async function setUp(t: TestContext) {
  const dir = await temporaryDirectory(t);
  const config = testConfig(await temporaryDirectory(t), { recovery: { enabled: true, max_checkpoints: 1, dir } });
  const store = await openEmbeddedStore({ directory: await temporaryDirectory(t) });
  t.after(() => store.close());
  const deletionPause = new DeletionPause({ store, primaryStore: store, now: Date.now });
  const repository = await openRepository(checkpointSettings(config));
  const write = async (hours: readonly number[]): Promise<void> => {
    const { id: timeline, ancestors } = await ensureTimeline(store, Date.now());
    const writer = { ...testWriter, timeline, ancestors, generation: ancestors.length + 1 };
    for (const hour of hours) {
      const image = createImage(new Map([["kv/a", "one"]]), hour, new Date(Date.UTC(2026, 10, 21, hour)));
      await repository.writeFull(image, writer);
    }
  };
  /** @returns the revisions of the remaining checkpoints */
  const prune = async (): Promise<number[]> => {
    const failed = new EventTarget();
    const checkpoints = new Checkpoints({
      config: () => config,
      source: { image: () => Promise.reject(new BackupError("backup-storage-full", "there is no room")) },
      store,
      deletionPause,
      author: testWriter,
      failures: new FailureTracker({
        nodeId: "orders-1",
        log: recordingLog().log,
        enqueueEvent: () => undefined,
        now: Date.now,
        count: () => failed.dispatchEvent(new Event("failed")),
      }),
    });
    await once(failed, "failed");
    await checkpoints.close();
    return (await repository.list()).backups.map(({ toRevision }) => toRevision);
  };
  return { dir, store, deletionPause, write, prune };
}

test("prunes surplus checkpoints even if there is no space for a new one", async (t) => {
  const { dir, write, prune } = await setUp(t);
  await write([1, 2, 3]);
  assert.deepEqual(await prune(), [3]);
  assert.deepEqual(await readdir(dir), ["checkpoints"]);
});

test("while deletion is paused, only the checkpoints from after the restore rotate", async (t) => {
  const { store, deletionPause, write, prune } = await setUp(t);
  await write([1]);
  await branchTimeline(store);
  await deletionPause.extend(3_600_000);
  await write([2, 3]);
  assert.deepEqual(await prune(), [1, 3]);
  await deletionPause.resume();
  assert.deepEqual(await prune(), [3]);
});
