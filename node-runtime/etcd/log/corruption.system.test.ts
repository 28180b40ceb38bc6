/** Corrupts WALs written by a real etcd in ways that etcd would mistake for a torn write. */
import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { test } from "node:test";
import { Random } from "../../../test/support/random.ts";
import { freePorts } from "../../../test/support/ports.ts";
import { recordingLog } from "../../node/testing/in-process-node.ts";
import { EtcdClient } from "../../store/etcd/client.ts";
import { startManagedEtcd } from "../managed-etcd.ts";
import type { EtcdPlan } from "../plan.ts";
import { startTestEtcd, testDirectory, testPlan, type Test } from "../testing/managed-etcd.ts";
import { checkEndOfLog } from "./check.ts";
import { frameBytes, parseFrame, parseRecord } from "./record.ts";

const seed = Number(process.env["LOG_SEED"] ?? randomInt(2 ** 31));
const writes = 300;
const sector = 512;

/** A member that was stopped after some writes. */
interface StoppedMember {
  plan: EtcdPlan;
  /** The last WAL file. */
  file: string;
  bytes: Buffer;
  /** The start offset of each frame, and the end of the last one. */
  frames: readonly number[];
  used: number;
}

async function stoppedMember(owner: Test): Promise<StoppedMember> {
  const plan = testPlan(await testDirectory(owner), { ports: await freePorts(2) });
  const { etcd } = await startTestEtcd(owner, plan);
  await etcd.whenServing();
  const client = new EtcdClient({ endpoints: [plan.localUrl], timeoutMilliseconds: 5_000 });
  for (let number = 0; number < writes; number += 1) await put(client, number);
  client.close();
  await etcd.stop();
  const [name = "", ...others] = (await readdir(plan.logDirectory)).filter((each) => each.endsWith(".wal"));
  assert.deepEqual(others, []);
  const file = join(plan.logDirectory, name);
  const bytes = await readFile(file);
  const { frames, used } = findFrames(bytes);
  return { plan, file, bytes, frames, used };
}

async function put(client: EtcdClient, number: number): Promise<void> {
  // Some values are larger than a sector, and some contain a sector of zeros.
  const size = number % 20 === 0 ? 2_000 : 100 + (number % 7);
  const value = number % 40 === 0 ? Buffer.alloc(size) : Buffer.alloc(size, `value ${number} `);
  await client.txn({ success: [{ request_put: { key: Buffer.from(`kv/${number}`), value } }] });
}

/** Returns the start offset of each frame and the end of the last one. */
function findFrames(bytes: Buffer): { frames: number[]; used: number } {
  const frames = [];
  let used = 0;
  for (let frame = parseFrame(bytes); frame !== undefined; frame = parseFrame(bytes.subarray(used))) {
    frames.push(used);
    used += frameBytes + frame.length + frame.padding;
  }
  return { frames, used };
}

/** Returns the records' data. Padding is irrelevant, and a record's checksum covers only its data. */
function readRecordData(bytes: Buffer): Uint8Array[] {
  return findFrames(bytes).frames.map((at) => {
    const length = parseFrame(bytes.subarray(at))?.length ?? 0;
    return parseRecord(bytes.subarray(at + frameBytes, at + frameBytes + length))?.data ?? new Uint8Array();
  });
}

function corruptCopy(bytes: Buffer, change: (copy: Buffer) => void): Buffer {
  const copy = Buffer.from(bytes);
  change(copy);
  return copy;
}

test("WAL tail corruption", async (context) => {
  const stopped = await stoppedMember(context);
  const middle = stopped.frames[Math.floor(stopped.frames.length / 2)] ?? 0;

  async function failedStart(bytes: Buffer): Promise<Error> {
    const { plan, file } = stopped;
    await writeFile(file, bytes);
    const names = await readdir(plan.logDirectory);
    const error = await startManagedEtcd({ plan, log: recordingLog().log }).then(
      async (etcd) => {
        await etcd.stop();
        throw new Error("it started");
      },
      (reason: unknown) => reason as Error,
    );
    assert.deepEqual(await readFile(file), bytes, "the log was changed");
    assert.deepEqual(await readdir(plan.logDirectory), names);
    return error;
  }

  await context.test(
    "a wrong length, or a sector that is gone, keeps the member from starting; put right, it has everything",
    async (t) => {
      const { plan, file, bytes } = stopped;
      const ways: Record<string, (copy: Buffer) => void> = {
        "a length beyond the file": (copy) => copy.writeUInt8(0x7f, middle + 5),
        "a length that reaches into space": (copy) => copy.writeUInt8(0x30, middle + 2),
        "a frame of zeros": (copy) => copy.fill(0, middle, middle + 8),
        "a page of zeros": (copy) => copy.fill(0, middle - (middle % 4096), middle - (middle % 4096) + 4096),
      };
      for (const [name, change] of Object.entries(ways)) {
        const error = await failedStart(corruptCopy(bytes, change));
        assert.equal((error as { code?: string }).code, "etcd-data-damaged", `${name}: ${error.message}`);
        assert.ok(error.message.includes(`(${file} is corrupted at byte `), `${name}: ${error.message}`);
        assert.match(error.message, /\. Replace this node \(replace-node\), so that it copies their data$/);
      }
      await writeFile(file, bytes);
      const { etcd } = await startTestEtcd(t, plan);
      await etcd.whenServing();
      const client = new EtcdClient({ endpoints: [plan.localUrl], timeoutMilliseconds: 5_000 });
      const { kvs } = await client.range({ key: Buffer.from("kv/"), range_end: Buffer.from("kv0") });
      client.close();
      await etcd.stop();
      assert.equal(kvs.length, writes);
    },
  );

  // Most of a file is preallocated space.
  const small = { ...stopped, bytes: stopped.bytes.subarray(0, stopped.used + 64 * 1024) };
  const directory = await testDirectory(context);

  async function checkBytes(bytes: Buffer): Promise<string | null> {
    await writeFile(join(directory, basename(stopped.file)), bytes);
    return checkEndOfLog(directory);
  }

  await context.test("a frame with another padding is found", async () => {
    for (const at of small.frames.slice(100, 120)) {
      const own = parseFrame(small.bytes.subarray(at))?.padding;
      for (const padding of [0, 1, 2, 3, 4, 5, 6, 7].filter((each) => each !== own)) {
        const copy = corruptCopy(small.bytes, (each) => each.writeUInt8(0x80 | padding, at + frameBytes - 1));
        assert.match((await checkBytes(copy)) ?? "", / is corrupted at byte \d+: /, `padding ${padding} at ${at}`);
      }
    }
  });

  await context.test("detects corruption anywhere but in the last writes", async (t) => {
    t.diagnostic(`LOG_SEED=${seed}`);
    const random = new Random(seed);
    const { bytes, frames } = small;
    // A lost sector must not reach the last four writes, which are an entry and a state each.
    const end = (frames.at(-8) ?? 0) - sector;
    const data = readRecordData(bytes);
    let found = 0;
    for (let round = 0; round < 200; round += 1) {
      const kind = random.below(3);
      const at = random.below(end);
      const copy = corruptCopy(bytes, (each) => {
        if (kind === 0) each.writeUInt8((each[at] ?? 0) ^ (1 + random.below(255)), at);
        if (kind === 1) each.fill(0, at - (at % sector), at - (at % sector) + sector);
        if (kind === 2) each.writeUInt8(random.below(256), frames[random.below(frames.length - 8)] ?? 0);
      });
      const message = await checkBytes(copy);
      const what = `round ${round}: kind ${kind} at ${at}`;
      if (message === null) assert.deepEqual(readRecordData(copy), data, what);
      else assert.match(message, / is corrupted at byte \d+: /, what);
      found += message === null ? 0 : 1;
    }
    assert.ok(found > 150, `${found} of 200 damages were found`);
  });

  await context.test("a torn last write is not corruption", async () => {
    const { bytes, frames, used } = small;
    for (let cut = Math.floor((frames.at(-3) ?? 0) / sector) * sector; cut <= used; cut += sector) {
      const copy = corruptCopy(bytes, (each) => each.fill(0, cut));
      assert.equal(await checkBytes(copy), null, `cut off at ${cut}`);
    }
    // A disk may keep the last sectors of a large write and lose the earlier ones.
    const large = frames.findLastIndex((at, index) => (frames[index + 1] ?? used) - at > 2_000);
    const from = frames[large] ?? 0;
    const to = frames[large + 2] ?? 0;
    const lost = Math.ceil(from / sector) * sector;
    const copy = corruptCopy(bytes, (each) => {
      each.fill(0, to);
      each.fill(0, lost, lost + sector);
    });
    assert.equal(await checkBytes(copy), null);
  });
});
