import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import { test } from "node:test";
import { type BlockRef, computeMac } from "./block.ts";
import { allocate, recycle } from "./pool.ts";
import { verifyBlock } from "./verify.ts";

const mebibyte = 1024 * 1024;

function describeBlock(content: Buffer): BlockRef {
  return { id: "id", hash: hash("sha256", content), size: content.length, mac: computeMac(content) };
}

function copyToPool(content: Buffer): Buffer {
  const bytes = allocate(content.length);
  content.copy(bytes);
  return bytes;
}

test("a large block moves to the thread and back, and its memory is reused afterwards", async () => {
  const content = randomBytes(mebibyte + 1);
  const bytes = copyToPool(content);
  const verified = (await verifyBlock(describeBlock(content), bytes)) ?? assert.fail();
  assert.equal(bytes.length, 0);
  assert.ok(verified.equals(content));
  recycle(verified);
  assert.equal(allocate(content.length).buffer, verified.buffer);
});

test("memory that does not come from the pool is not moved", async () => {
  const content = randomBytes(mebibyte);
  assert.equal(await verifyBlock(describeBlock(content), content), content);
});

test("concurrent verifications reject exactly the changed, shortened and extended blocks", async () => {
  for (const size of [1_000, mebibyte]) {
    const content = randomBytes(size);
    const flip = (position: number): Buffer =>
      Buffer.from(content).fill(~content.readUInt8(position), position, position + 1);
    const variants = [
      flip(0),
      content,
      flip(size - 1),
      content.subarray(0, -1),
      Buffer.concat([content, Buffer.of(0)]),
    ];
    const results = await Promise.all(variants.map((bytes) => verifyBlock(describeBlock(content), copyToPool(bytes))));
    assert.deepEqual(
      results.map((bytes) => bytes?.equals(content)),
      [undefined, true, undefined, undefined, undefined],
    );
  }
});
