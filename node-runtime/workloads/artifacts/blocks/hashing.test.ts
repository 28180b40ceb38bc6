import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import { test } from "node:test";
import fc from "fast-check";
import { isIntact } from "./block.ts";
import { hashNewBlock, RunningDigest } from "./hashing.ts";
import { allocate } from "./pool.ts";
import { callHashThread, minOffloadedBytes } from "./threads.ts";

async function add(digest: RunningDigest, content: Buffer): Promise<void> {
  const copy = allocate(content.length).fill(content);
  const { bytes, mac, hash: blockHash } = await hashNewBlock(copy, digest);
  assert.ok(bytes.equals(content));
  assert.equal(blockHash, hash("sha256", content));
  assert.ok(await isIntact({ hash: blockHash, size: content.length, mac }, content));
}

test("a digest covers blocks of any sizes in order, and none of a request that was rolled back", async () => {
  const size = fc.constantFrom(1, 200_000, minOffloadedBytes);
  const request = fc.record({ sizes: fc.array(size, { maxLength: 3 }), isRolledBack: fc.boolean() });
  const algorithms = fc.constantFrom("sha256", "sha512");
  const property = fc.asyncProperty(algorithms, fc.array(request, { maxLength: 3 }), async (algorithm, requests) => {
    let digest = new RunningDigest(algorithm);
    const kept: Buffer[] = [];
    for (const { sizes, isRolledBack } of requests) {
      const copy = digest.copy();
      const blocks = sizes.map((each) => randomBytes(each));
      await Promise.all(blocks.map((block) => add(copy, block)));
      if (isRolledBack) continue;
      digest = copy;
      kept.push(...blocks);
    }
    assert.equal(await digest.read(), `${algorithm}:${hash(algorithm, Buffer.concat(kept))}`);
  });
  await fc.assert(property, { numRuns: 25 });
});

test("a digest whose start the thread has lost has no value", async () => {
  await callHashThread("hash", new ArrayBuffer(1), 1, { algorithm: "sha256", from: -1, to: -2 });
  assert.equal(await callHashThread("getDigest", -2), undefined);
});
