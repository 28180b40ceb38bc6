import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { folderFor } from "../../test/support/temporary.ts";
import { readAll, singleChunk } from "../backup/repository/content.ts";
import { backupStoreOwner } from "../backup/repository/location.ts";
import { FilesystemObjectStore } from "./filesystem-store.ts";
import { SegmentedObjectStore } from "./segmented-store.ts";

const name = "full/x.data";

async function* inBlocks(content: Buffer, size: number): AsyncGenerator<Uint8Array> {
  for (let start = 0; start < content.length; start += size) yield* singleChunk(content.subarray(start, start + size));
}

for (const [bytes, blockBytes, segments] of [
  [0, 5, [0]],
  [10, 5, [10]],
  [11, 5, [10, 1]],
  [20, 3, [10, 10]],
  [35, 35, [10, 10, 10, 5]],
] as const) {
  test(`${bytes} bytes in segments of 10 are read, listed and removed as one object`, async (t) => {
    const folder = new FilesystemObjectStore(backupStoreOwner, folderFor(t));
    const content = randomBytes(bytes);
    await new SegmentedObjectStore(folder, 10).put(name, inBlocks(content, blockBytes));
    assert.deepEqual(
      (await folder.list("full")).map(({ sizeBytes }) => sizeBytes),
      segments,
    );

    const store = new SegmentedObjectStore(folder, 10);
    assert.deepEqual(await readAll((await store.get(name)) ?? assert.fail(), Infinity), content);
    assert.deepEqual(
      (await store.list("full")).map((object) => [object.name, object.sizeBytes]),
      [[name, bytes]],
    );
    await store.remove(name);
    assert.deepEqual(await folder.list("full"), []);
  });
}

test("reads a larger file that an earlier release wrote in one piece", async (t) => {
  const folder = new FilesystemObjectStore(backupStoreOwner, folderFor(t));
  const content = randomBytes(25);
  await folder.put(name, singleChunk(content));
  const stored = await new SegmentedObjectStore(folder, 10).get(name);
  assert.deepEqual(await readAll(stored ?? assert.fail(), Infinity), content);
});
