import assert from "node:assert/strict";
import { once } from "node:events";
import { test, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { RevisionCompactedError } from "../../store/errors.ts";
import { decodeChange } from "../repository/lines.ts";
import { BackupError } from "../errors.ts";
import type { BackupRecord, DeltaContent, SeenChanges, StateChange, StoredCoverage } from "../types.ts";
import { asSeen, deltaRecord, type TestChange, testMaker } from "../repository/testing/fixtures.ts";
import { Recorder, type Coverage } from "./recorder.ts";

const start = Date.parse("2026-03-01T00:00:00Z");

/** A recorder between a fake store and a fake repository that the test controls. */
class Bench {
  now = start;
  /** The store's history, in order. */
  readonly #history: TestChange[] = [];
  #more = new EventTarget();
  readonly written: DeltaContent[] = [];
  /** The content of each delta at the time it was written. */
  readonly changes: StateChange[][] = [];
  /** The repository waits for this promise before it reads. */
  ready: Promise<void> = Promise.resolve();
  /** Each entry is the stored revision, the covered revision, and the time since the start. */
  readonly marked: number[][] = [];
  readonly covered: (Coverage & { withBackup: boolean })[] = [];
  readonly failures: unknown[] = [];
  compacted = 0;
  /** Number of changes delivered to the recorder. */
  taken = 0;
  broken: Error | undefined;
  readonly #oldest: number;
  readonly recorder: Recorder;

  constructor(t: TestContext, { flushBytes = 1_000, maxRetries = 0, oldest = 1 } = {}) {
    this.#oldest = oldest;
    const maker = { ...testMaker, now: () => this.now };
    this.recorder = new Recorder({
      source: {
        changes: (fromRevision, signal) => this.#changes(fromRevision, signal),
      },
      repository: {
        writeDelta: (content) => this.#writeDelta(content),
        markCovered: (coverage) => this.#markCovered(coverage),
      },
      maker,
      stored: { backup: "full-1", revision: 10, at: new Date(start) },
      seenRevision: 10,
      intervalMilliseconds: () => Infinity,
      retries: () => ({ maxRetries, backoffMilliseconds: 1 }),
      currentRevision: () => Promise.resolve(this.#history.at(-1)?.revision ?? 10),
      onStored: (coverage, record) => {
        this.covered.push({ ...coverage, withBackup: record !== null });
        return Promise.resolve();
      },
      onFailure: (error) => this.failures.push(error),
      onCompacted: () => {
        this.compacted += 1;
      },
      onWatchError: (error) => this.failures.push(error),
      flushBytes,
    });
    t.after(() => this.recorder.close());
  }

  async *#changes(fromRevision: number, signal: AbortSignal): AsyncGenerator<SeenChanges, void> {
    if (fromRevision < this.#oldest) throw new RevisionCompactedError(fromRevision, this.#oldest);
    for (let next = fromRevision; !signal.aborted;) {
      const found = this.#history.find(({ revision }) => revision >= next);
      if (found === undefined) {
        await once(this.#more, "more", { signal }).catch(() => undefined);
        continue;
      }
      next = found.revision + 1;
      this.taken = found.revision;
      yield asSeen(found);
    }
  }

  async #writeDelta(content: DeltaContent): Promise<BackupRecord> {
    await this.ready;
    if (this.broken !== undefined) throw this.broken;
    const text = Buffer.concat(content.changes.flatMap(({ blocks }) => blocks)).toString();
    this.written.push(content);
    this.changes.push(text.trimEnd().split("\n").map(decodeChange));
    return deltaRecord([content.fromTime, content.toTime], [content.fromRevision, content.toRevision]);
  }

  #markCovered(coverage: StoredCoverage): Promise<void> {
    if (this.broken !== undefined) return Promise.reject(this.broken);
    this.marked.push([coverage.storedRevision, coverage.revision, coverage.at.getTime() - start]);
    return Promise.resolve();
  }

  change(revision: number, ...changes: (readonly [string, string | null])[]): void {
    this.now += 1_000;
    this.#history.push({ revision, at: this.now, changes: changes.map(([key, value]) => ({ key, value })) });
    this.#more.dispatchEvent(new Event("more"));
  }

  get revisions(): number[][] {
    return this.changes.map((changes) => changes.map(({ revision }) => revision));
  }
}

test("writes new changes, and only advances the coverage if the state is unchanged", async (t) => {
  const bench = new Bench(t);
  await bench.recorder.flush();
  bench.change(11, ["kv/a", "1"]);
  bench.change(12);
  bench.change(13, ["kv/b", null]);
  await bench.recorder.flush();
  bench.change(14);
  bench.now += 5_000;
  await bench.recorder.flush();
  bench.change(15, ["kv/a", "2"]);
  await bench.recorder.flush();
  assert.deepEqual(bench.revisions, [[11, 13], [15]]);
  assert.deepEqual(
    bench.written.map(({ fromRevision, toRevision }) => [fromRevision, toRevision]),
    [
      [11, 13],
      [14, 15],
    ],
    "without a gap between them",
  );
  const last = bench.covered
    .slice(-3)
    .map(({ revision, at, withBackup }) => [revision, at.getTime() - start, withBackup]);
  assert.deepEqual(last, [
    [13, 3_000, true],
    [14, 9_000, false],
    [15, 10_000, true],
  ]);
  assert.deepEqual(bench.marked.at(-1), [13, 14, 9_000], "in the storage, too");
});

test("reuses a buffer only after its content is stored", async (t) => {
  const bench = new Bench(t, { flushBytes: 10_000_000 });
  const values: string[] = [];
  const changeMuch = async (): Promise<void> => {
    for (let count = 0; count < 20; count += 1) {
      values.push(`${values.length},`.repeat(5_000));
      bench.change(10 + values.length, ["kv/a", values.at(-1) ?? ""]);
    }
    while (bench.taken < 10 + values.length) await nextTurn();
    await nextTurn();
  };
  await changeMuch();
  await bench.recorder.flush();
  await changeMuch();
  bench.broken = new BackupError("backup-storage-unavailable", "it is away");
  await assert.rejects(bench.recorder.flush(), bench.broken);
  bench.broken = undefined;
  await changeMuch();
  const slow = Promise.withResolvers<undefined>();
  bench.ready = slow.promise;
  const writing = bench.recorder.flush();
  await nextTurn();
  await changeMuch();
  slow.resolve(undefined);
  await writing;
  await changeMuch();
  await bench.recorder.flush();
  assert.deepEqual(
    bench.changes.flat().map(({ changes }) => changes[0]?.value),
    values,
  );
});

test("keeps changes after a failed write and stores them with the next ones", async (t) => {
  const bench = new Bench(t);
  await bench.recorder.flush();
  bench.broken = new BackupError("backup-storage-full", "no room");
  bench.change(11, ["kv/a", "1"]);
  await assert.rejects(bench.recorder.flush(), /no room/);
  bench.change(12, ["kv/b", "1"]);
  await assert.rejects(bench.recorder.flush(), /no room/);
  bench.broken = undefined;
  await bench.recorder.flush();
  assert.deepEqual(bench.revisions, [[11, 12]]);
});

test("retries within a round if the storage is unavailable, but not if it is full", async (t) => {
  const bench = new Bench(t, { maxRetries: 3 });
  await bench.recorder.flush();
  bench.change(11, ["kv/a", "1"]);
  bench.broken = new BackupError("backup-storage-unavailable", "gone");
  const flushed = bench.recorder.flush();
  setTimeout(() => {
    bench.broken = undefined;
  }, 1);
  await flushed.catch(() => bench.recorder.flush());
  assert.deepEqual(bench.revisions, [[11]]);
});

test("stops reading from the store at the memory limit, and loses no changes", async (t) => {
  const bench = new Bench(t, { flushBytes: 1_000 });
  await bench.recorder.flush();
  bench.broken = new BackupError("backup-storage-full", "no room");
  for (let revision = 11; revision <= 60; revision += 1) bench.change(revision, [`kv/${revision}`, "x".repeat(200)]);
  await assert.rejects(bench.recorder.flush(), /no room/);
  await assert.rejects(bench.recorder.flush(), /no room/);
  assert.ok(bench.taken < 25, `${bench.taken} revisions were taken`);
  bench.broken = undefined;
  while (bench.revisions.flat().length < 50) await bench.recorder.flush();
  assert.deepEqual(
    bench.revisions.flat(),
    Array.from({ length: 50 }, (_, index) => index + 11),
  );
});

test("requests a full backup if the history was compacted", async (t) => {
  const bench = new Bench(t, { oldest: 20 });
  await bench.recorder.flush();
  assert.equal(bench.compacted, 1);
});

test("detects unavailable storage even if nothing changes", async (t) => {
  const bench = new Bench(t);
  bench.broken = new BackupError("backup-storage-unavailable", "gone");
  await assert.rejects(bench.recorder.flush(), /gone/);
  assert.deepEqual(bench.covered, []);
});

test("flushes the remaining changes on close", async (t) => {
  const bench = new Bench(t);
  await bench.recorder.flush();
  bench.change(11, ["kv/a", "1"]);
  await bench.recorder.close();
  assert.deepEqual(bench.revisions, [[11]]);
});
