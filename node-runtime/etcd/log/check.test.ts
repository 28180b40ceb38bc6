import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { checkLog } from "./check.ts";
import { crc32c, encodeFrame } from "./record.ts";

/** Builds a file as etcd writes it: the running checksum, the records, and preallocated space. */
function file(records: readonly string[], before: number): { bytes: Buffer; crc: number } {
  let crc = before;
  const frames = [encodeFrame({ type: 4, crc: before, data: Buffer.alloc(0) })];
  for (const text of records) {
    const data = Buffer.from(text);
    crc = crc32c(data, crc);
    frames.push(encodeFrame({ type: 2, crc, data }));
  }
  return { bytes: Buffer.concat([...frames, Buffer.alloc(4096)]), crc };
}

async function writeLog(t: TestContext, ...files: readonly Buffer[]): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-log-"));
  t.after(() => rm(directory, { recursive: true }));
  for (const [index, bytes] of files.entries()) {
    const number = index.toString(16).padStart(16, "0");
    await writeFile(join(directory, `${number}-${number}.wal`), bytes);
  }
  return directory;
}

test("the checksum matches RFC 3720", () => {
  assert.equal(crc32c(Buffer.alloc(32)), 0x8a9136aa);
  assert.equal(crc32c(Buffer.from("123456789")), 0xe3069283);
});

test("accepts an intact multi-file log and detects any changed byte in a record", async (t) => {
  const one = file(["first", "x".repeat(300), "third"], 0);
  const two = file(["fourth", "y".repeat(700)], one.crc);
  assert.equal(await checkLog(await writeLog(t, one.bytes, two.bytes)), null);
  for (const at of [40, 60, 200]) {
    const broken = Buffer.from(one.bytes);
    broken[at] = ~(broken[at] ?? 0) & 0xff;
    assert.match((await checkLog(await writeLog(t, broken, two.bytes))) ?? "", /corrupted at byte \d+/, `byte ${at}`);
  }
  const other = file(["fourth"], 4711);
  assert.match((await checkLog(await writeLog(t, one.bytes, other.bytes))) ?? "", /does not continue/);
});

test("does not treat a torn write at the end as corruption", async (t) => {
  const { bytes } = file(["first", "z".repeat(3_000)], 0);
  const torn = Buffer.from(bytes);
  torn.fill(0, 1_024);
  assert.equal(await checkLog(await writeLog(t, torn)), null);
  assert.equal(await checkLog(await writeLog(t, bytes.subarray(0, 900))), null);
  assert.equal(await checkLog("/does/not/exist"), null);
});
