import assert from "node:assert/strict";
import { utimes } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { folderFor } from "../../../../test/support/temporary.ts";
import { Metrics } from "../../../metrics/metrics.ts";
import { openTestStore } from "../../../store/testing/test-store.ts";
import { createId, folderOf } from "../blocks/block.ts";
import { BlockDirectory } from "../blocks/directory.ts";
import type { ArtifactContext } from "../context.ts";
import { keys, put } from "../layout.ts";
import { createArtifactMetrics } from "../metrics.ts";
import { writeMarker } from "../storage/identity.ts";
import { OrphanCollector } from "./orphans.ts";

test("only unknown blocks from before the restore are deleted, after the checkpoints from before it", async (t) => {
  const rawStore = await openTestStore(t);
  const dataDir = folderFor(t);
  const directory = new BlockDirectory(join(dataDir, "blocks"));
  const create = async (modifiedAt: number): Promise<string> => {
    const id = createId("public");
    await directory.write({ id, hash: "0".repeat(64), size: 1 }, Buffer.of(0), false);
    await utimes(join(directory.root, folderOf(id)), new Date(modifiedAt), new Date(modifiedAt));
    return id;
  };
  const orphan = await create(0);
  const listed = await create(0);
  const uploading = await create(0);
  const later = await create(2_000);
  await rawStore.txn({
    then: [
      put(keys.storage, { id: "own", predecessors: [] }),
      put(keys.blockList(listed, 0), ""),
      put(keys.upload(uploading), { repository: "app", epoch: "", size: 0, touchedAt: 0 }),
    ],
  });
  let oldestCheckpoint = Infinity;
  const deps = {
    rawStore,
    metrics: createArtifactMetrics(new Metrics("")),
    config: () => ({ recovery: {}, storage: { dataDir } }),
    settings: () => ({ collection: { enabled: true, interval: 0, gracePeriod: 0 } }),
    restorePoints: () => Promise.resolve({ oldestCheckpoint }),
  };
  const collect = async (): Promise<Set<string>> => {
    await new OrphanCollector(deps as unknown as ArtifactContext, directory).run(t.signal);
    const remaining = new Set<string>();
    for await (const id of directory.listBlobs(Infinity)) remaining.add(id);
    return remaining;
  };
  const all = new Set([orphan, listed, uploading, later]);
  const inherited = { at: 1_000, revision: 10 };

  await writeMarker(directory, { id: "own" });
  assert.deepEqual(await collect(), all, "the directory is not inherited");
  await writeMarker(directory, { id: "other", inherited });
  assert.deepEqual(await collect(), all, "the directory is another cluster's");
  await writeMarker(directory, { id: "own", inherited });
  oldestCheckpoint = 9;
  assert.deepEqual(await collect(), all, "a checkpoint may need them");
  oldestCheckpoint = 10;
  assert.deepEqual(await collect(), new Set([listed, uploading, later]));
});
