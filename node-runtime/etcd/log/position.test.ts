import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { temporaryDirectory } from "../../node/testing/in-process-node.ts";
import { type LogPosition, readLogPosition } from "./position.ts";
import { crc32c, encodeFrame, recordTypes, encodeVarint } from "./record.ts";

interface TestRecord {
  type: number;
  data: Buffer;
  torn?: boolean;
}

const entry = (term: number, index: number): TestRecord => ({
  type: recordTypes.entry,
  data: Buffer.from([0x08, 0, 0x10, ...encodeVarint(term), 0x18, ...encodeVarint(index)]),
});

const snapshot = (term: number, index: number): TestRecord => ({
  type: recordTypes.snapshot,
  data: Buffer.from([0x08, ...encodeVarint(index), 0x10, ...encodeVarint(term)]),
});

async function readPosition(t: TestContext, ...files: TestRecord[][]): Promise<LogPosition | undefined> {
  const directory = await temporaryDirectory(t);
  let crc = 0;
  for (const [sequence, records] of files.entries()) {
    const frames = [encodeFrame({ type: recordTypes.checksum, crc, data: Buffer.alloc(0) })];
    for (const { type, data, torn = false } of records) {
      crc = crc32c(data, crc);
      frames.push(encodeFrame({ type, crc: torn ? 1 : crc, data }));
    }
    const name = sequence.toString(16).padStart(16, "0");
    await writeFile(join(directory, `${name}-${name}.wal`), Buffer.concat([...frames, Buffer.alloc(64)]));
  }
  return readLogPosition(directory);
}

test("the last entry counts, also if it replaces a longer suffix or is in an earlier file", async (t) => {
  assert.deepEqual(await readPosition(t, [entry(2, 300), entry(2, 301), entry(3, 300)]), { term: 3, index: 300 });
  assert.deepEqual(await readPosition(t, [entry(2, 7)], []), { term: 2, index: 7 });
  assert.equal(await readPosition(t, []), undefined);
});

test("a torn entry does not count", async (t) => {
  assert.deepEqual(await readPosition(t, [entry(2, 7), { ...entry(2, 8), torn: true }]), { term: 2, index: 7 });
});

test("a snapshot counts only if it is ahead of the entries", async (t) => {
  assert.deepEqual(await readPosition(t, [entry(2, 7), snapshot(4, 90)]), { term: 4, index: 90 });
  assert.deepEqual(await readPosition(t, [entry(2, 7), snapshot(2, 5)]), { term: 2, index: 7 });
});
