import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { type BlockRef, createId, encodeBlockList, folderOf, isIntact, listBlocks } from "./block.ts";
import { BlockWriter } from "./writer.ts";

test("any chunks become blocks from which any range can be read back", async () => {
  const chunks = fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 10 });
  await fc.assert(
    fc.asyncProperty(
      chunks,
      fc.integer({ min: 1, max: 30 }),
      fc.nat(200),
      fc.nat(200),
      async (parts, blockSize, start, length) => {
        const files = new Map<string, Buffer>();
        const write = async (block: BlockRef, bytes: Buffer): Promise<void> => {
          assert.ok(bytes.length <= blockSize && (await isIntact(block, bytes)));
          const { mac, ...withoutMac } = block;
          const flipped = Buffer.from(bytes.map((byte, index) => (index === start % bytes.length ? byte ^ 1 : byte)));
          assert.ok(mac !== undefined && !(await isIntact(block, flipped)) && !(await isIntact(withoutMac, flipped)));
          files.set(block.hash, bytes);
        };
        const writer = new BlockWriter("id", { write }, blockSize);
        for (const part of parts) await writer.write(Buffer.from(part));
        await writer.flush();
        const end = start + length;
        const blocks = [...listBlocks("id", Buffer.from(encodeBlockList(writer.stored), "base64"), { start, end })];
        const read = blocks.map(
          ({ hash, offset }) => files.get(hash)?.subarray(Math.max(0, start - offset), end - offset) ?? assert.fail(),
        );
        assert.deepEqual(Buffer.concat(read), Buffer.concat(parts).subarray(start, end));
      },
    ),
  );
});

test("no block after a failed one counts as stored", async () => {
  const write = (_block: BlockRef, bytes: Buffer): Promise<void> =>
    bytes[0] === 2 ? Promise.reject(new Error("full")) : Promise.resolve();
  const writer = new BlockWriter("id", { write }, 1);
  await writer.write(Buffer.of(1, 2, 3));
  for (let attempt = 0; attempt < 2; attempt += 1) await assert.rejects(writer.flush(), /full/);
  assert.equal(writer.stored.length, 1);
});

test("100,000 blobs put fewer than 1,000 entries into any directory", () => {
  const folders = Array.from({ length: 100_000 }, () => folderOf(createId("public")));
  const shards = [...Map.groupBy(folders, (folder) => folder.split("/")[0]).values()];
  assert.ok(Math.max(shards.length, ...shards.map(({ length }) => length)) < 1_000);
});
