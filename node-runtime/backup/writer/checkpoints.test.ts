import assert from "node:assert/strict";
import { once } from "node:events";
import { readdir } from "node:fs/promises";
import { test } from "node:test";
import { recordingLog, temporaryDirectory, testConfig } from "../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import { BackupError } from "../errors.ts";
import { ensureTimeline } from "../identity.ts";
import { openRepository } from "../repository/open.ts";
import { createImage, testWriter } from "../repository/testing/fixtures.ts";
import { checkpointSettings } from "../settings.ts";
import { Checkpoints } from "./checkpoints.ts";
import { FailureTracker } from "./failures.ts";

test("prunes surplus checkpoints even if there is no space for a new one", async (t) => {
  const dir = await temporaryDirectory(t);
  const config = testConfig(await temporaryDirectory(t), { recovery: { enabled: true, max_checkpoints: 1, dir } });
  const store = await openEmbeddedStore({ directory: await temporaryDirectory(t) });
  const { id: timeline } = await ensureTimeline(store, Date.now());
  const repository = await openRepository(checkpointSettings(config));
  const image = (hour: number) => createImage(new Map([["kv/a", "one"]]), hour, new Date(Date.UTC(2026, 10, 21, hour)));
  for (const hour of [1, 2, 3]) await repository.writeFull(image(hour), { ...testWriter, timeline });
  const failed = new EventTarget();
  const checkpoints = new Checkpoints({
    config: () => config,
    source: { image: () => Promise.reject(new BackupError("backup-storage-full", "there is no room")) },
    store,
    author: testWriter,
    failures: new FailureTracker({
      nodeId: "orders-1",
      log: recordingLog().log,
      enqueueEvent: () => undefined,
      now: Date.now,
      count: () => failed.dispatchEvent(new Event("failed")),
    }),
  });
  t.after(() => checkpoints.close().then(() => store.close()));
  await once(failed, "failed");
  assert.deepEqual(
    (await repository.list()).backups.map(({ toRevision }) => toRevision),
    [3],
  );
  assert.deepEqual(await readdir(dir), ["checkpoints"]);
});
