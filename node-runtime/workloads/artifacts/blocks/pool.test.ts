import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Metrics } from "../../../metrics/metrics.ts";
import { createArtifactMetrics } from "../metrics.ts";
import type { BlockStorage } from "./block.ts";
import { Blocks } from "./blocks.ts";
import { allocate } from "./pool.ts";

const size = 1024 * 1024;

test("concurrent readers share one fetch, whose memory is reused only after the last has released it", async () => {
  let fetches = 0;
  const storage = { read: () => Promise.resolve(allocate(size).fill((fetches += 1))) } as unknown as BlockStorage;
  const metrics = createArtifactMetrics(new Metrics(""));
  const blocks = new Blocks({ storage, cache: undefined, isCacheNode: false, readOverP2p: undefined, metrics });
  const block = { id: "a", hash: "b", size };
  const [first, second] = await Promise.all([blocks.read(block), blocks.read(block)]);
  await nextTurn();
  first.release();
  assert.notEqual(allocate(size).buffer, second.bytes.buffer);
  second.release();
  assert.equal(allocate(size).buffer, second.bytes.buffer);
  assert.equal(fetches, 1);
});
