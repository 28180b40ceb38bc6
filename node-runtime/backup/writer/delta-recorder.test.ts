import assert from "node:assert/strict";
import { once } from "node:events";
import { test, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { RevisionCompactedError } from "../../store/errors.ts";
import { decodeChange } from "../repository/lines.ts";
import { BackupError } from "../errors.ts";
import type { BackupRecord, DeltaContent, ChangeBatch, StateChange, StoredCoverage } from "../types.ts";
import { toChangeBatch, deltaRecord, type TestChange, testWriter } from "../repository/testing/fixtures.ts";
import { DeltaRecorder, type Coverage } from "./delta-recorder.ts";

const start = Date.parse("2026-03-01T00:00:00Z");

/** A recorder between a fake store and a fake repository that the test controls. */
class Harness {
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
  readonly recorder: DeltaRecorder;

  constructor(t: TestContext, { flushBytes = 1_000, maxRetries = 0, oldest = 1 } = {}) {
    this.#oldest = oldest;
    const writer = { ...testWriter, now: () => this.now };
    this.recorder = new DeltaRecorder({
      source: {
        changes: (fromRevision, signal) => this.#changes(fromRevision, signal),
      },
      repository: {
        writeDelta: (content) => this.#writeDelta(content),
        markCovered: (coverage) => this.#markCovered(coverage),
      },
      writer,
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

  async *#changes(fromRevision: number, signal: AbortSignal): AsyncGenerator<ChangeBatch, void> {
    if (fromRevision < this.#oldest) throw new RevisionCompactedError(fromRevision, this.#oldest);
    for (let next = fromRevision; !signal.aborted;) {
      const found = this.#history.find(({ revision }) => revision >= next);
      if (found === undefined) {
        await once(this.#more, "more", { signal }).catch(() => undefined);
        continue;
      }
      next = found.revision + 1;
      this.taken = found.revision;
      yield toChangeBatch(found);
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
  const harness = new Harness(t);
  await harness.recorder.flush();
  harness.change(11, ["kv/a", "1"]);
  harness.change(12);
  harness.change(13, ["kv/b", null]);
  await harness.recorder.flush();
  harness.change(14);
  harness.now += 5_000;
  await harness.recorder.flush();
  harness.change(15, ["kv/a", "2"]);
  await harness.recorder.flush();
  assert.deepEqual(harness.revisions, [[11, 13], [15]]);
  assert.deepEqual(
    harness.written.map(({ fromRevision, toRevision }) => [fromRevision, toRevision]),
    [
      [11, 13],
      [14, 15],
    ],
    "without a gap between them",
  );
  const last = harness.covered
    .slice(-3)
    .map(({ revision, at, withBackup }) => [revision, at.getTime() - start, withBackup]);
  assert.deepEqual(last, [
    [13, 3_000, true],
    [14, 9_000, false],
    [15, 10_000, true],
  ]);
  assert.deepEqual(harness.marked.at(-1), [13, 14, 9_000], "in the storage, too");
});

test("reuses a buffer only after its content is stored", async (t) => {
  const harness = new Harness(t, { flushBytes: 10_000_000 });
  const values: string[] = [];
  const writeManyChanges = async (): Promise<void> => {
    for (let count = 0; count < 20; count += 1) {
      values.push(`${values.length},`.repeat(5_000));
      harness.change(10 + values.length, ["kv/a", values.at(-1) ?? ""]);
    }
    while (harness.taken < 10 + values.length) await nextTurn();
    await nextTurn();
  };
  await writeManyChanges();
  await harness.recorder.flush();
  await writeManyChanges();
  harness.broken = new BackupError("backup-storage-unavailable", "it is away");
  await assert.rejects(harness.recorder.flush(), harness.broken);
  harness.broken = undefined;
  await writeManyChanges();
  const slow = Promise.withResolvers<undefined>();
  harness.ready = slow.promise;
  const writing = harness.recorder.flush();
  await nextTurn();
  await writeManyChanges();
  slow.resolve(undefined);
  await writing;
  await writeManyChanges();
  await harness.recorder.flush();
  assert.deepEqual(
    harness.changes.flat().map(({ changes }) => changes[0]?.value),
    values,
  );
});

test("keeps changes after a failed write and stores them with the next ones", async (t) => {
  const harness = new Harness(t);
  await harness.recorder.flush();
  harness.broken = new BackupError("backup-storage-full", "no room");
  harness.change(11, ["kv/a", "1"]);
  await assert.rejects(harness.recorder.flush(), /no room/);
  harness.change(12, ["kv/b", "1"]);
  await assert.rejects(harness.recorder.flush(), /no room/);
  harness.broken = undefined;
  await harness.recorder.flush();
  assert.deepEqual(harness.revisions, [[11, 12]]);
});

test("retries within a round if the storage is unavailable, but not if it is full", async (t) => {
  const harness = new Harness(t, { maxRetries: 3 });
  await harness.recorder.flush();
  harness.change(11, ["kv/a", "1"]);
  harness.broken = new BackupError("backup-storage-unavailable", "gone");
  const flushed = harness.recorder.flush();
  setTimeout(() => {
    harness.broken = undefined;
  }, 1);
  await flushed.catch(() => harness.recorder.flush());
  assert.deepEqual(harness.revisions, [[11]]);
});

test("stops reading from the store at the memory limit, and loses no changes", async (t) => {
  const harness = new Harness(t, { flushBytes: 1_000 });
  await harness.recorder.flush();
  harness.broken = new BackupError("backup-storage-full", "no room");
  for (let revision = 11; revision <= 60; revision += 1) harness.change(revision, [`kv/${revision}`, "x".repeat(200)]);
  await assert.rejects(harness.recorder.flush(), /no room/);
  await assert.rejects(harness.recorder.flush(), /no room/);
  assert.ok(harness.taken < 25, `${harness.taken} revisions were taken`);
  harness.broken = undefined;
  while (harness.revisions.flat().length < 50) await harness.recorder.flush();
  assert.deepEqual(
    harness.revisions.flat(),
    Array.from({ length: 50 }, (_, index) => index + 11),
  );
});

test("requests a full backup if the history was compacted", async (t) => {
  const harness = new Harness(t, { oldest: 20 });
  await harness.recorder.flush();
  assert.equal(harness.compacted, 1);
});

test("detects unavailable storage even if nothing changes", async (t) => {
  const harness = new Harness(t);
  harness.broken = new BackupError("backup-storage-unavailable", "gone");
  await assert.rejects(harness.recorder.flush(), /gone/);
  assert.deepEqual(harness.covered, []);
});

test("flushes the remaining changes on close", async (t) => {
  const harness = new Harness(t);
  await harness.recorder.flush();
  harness.change(11, ["kv/a", "1"]);
  await harness.recorder.close();
  assert.deepEqual(harness.revisions, [[11]]);
});
