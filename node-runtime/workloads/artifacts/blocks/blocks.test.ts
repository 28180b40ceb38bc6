import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Metrics } from "../../../metrics/metrics.ts";
import { createArtifactMetrics } from "../metrics.ts";
import type { BlockRef, BlockStorage } from "./block.ts";
import { Blocks } from "./blocks.ts";
import { BlockWriter } from "./writer.ts";

function createBlocks(write: BlockStorage["write"]): Blocks {
  const storage = { write } as BlockStorage;
  const metrics = createArtifactMetrics(new Metrics(""));
  return new Blocks({ storage, cache: undefined, isCacheNode: false, readOverP2p: undefined, metrics });
}

/** Each character is a block. Returns the number of stored blocks. */
async function append(blocks: Blocks, id: string, content: string): Promise<number> {
  const writer = new BlockWriter(id, blocks, 1);
  await writer.write(Buffer.from(content));
  await writer.flush();
  return writer.stored.length;
}

test("equal blocks of an upload are written once, also in different requests", async () => {
  const written: string[] = [];
  const blocks = createBlocks(async ({ id }, bytes) => {
    written.push(`${id}/${bytes.toString()}`);
    await nextTurn();
  });
  assert.equal(await append(blocks, "first", `${"a".repeat(20)}ba`), 22);
  assert.equal(await append(blocks, "first", "bca"), 3);
  assert.equal(await append(blocks, "second", "a"), 1);
  assert.deepEqual(written, ["first/a", "first/b", "first/c", "second/a"]);
});

test("a failed write fails all equal blocks, and a retry writes again", async () => {
  let writes = 0;
  const blocks = createBlocks(async () => {
    await nextTurn();
    if ((writes += 1) === 1) throw new Error("full");
  });
  await Promise.all([1, 2].map(() => assert.rejects(append(blocks, "id", "a"), /full/)));
  assert.equal(await append(blocks, "id", "a"), 1);
  assert.equal(writes, 2);
});

test("a repair writes a block that an upload has just written", async () => {
  const written: BlockRef[] = [];
  const blocks = createBlocks((block) => Promise.resolve(void written.push(block)));
  await append(blocks, "id", "a");
  await blocks.write(written[0] ?? assert.fail(), Buffer.from("a"));
  assert.equal(written.length, 2);
});
