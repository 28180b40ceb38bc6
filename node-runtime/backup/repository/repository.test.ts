import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import fc from "fast-check";
import { temporaryFolder } from "../../../test/support/temporary.ts";
import { FilesystemObjectStore } from "../../object-store/filesystem-store.ts";
import { BackupError } from "../errors.ts";
import { isEncrypted, noCipher } from "./cipher.ts";
import { readAll, singleChunk } from "./content.ts";
import { openRepository } from "./open.ts";
import { BackupRepository } from "./repository.ts";
import { summarizeState } from "./state-digest.ts";
import {
  allEntries,
  createDelta,
  folderSettings,
  createImage,
  sortedEntries,
  testWriter,
  testTimeline,
} from "./testing/fixtures.ts";
import { backupStoreOwner } from "./location.ts";

const noon = new Date("2026-11-20T12:00:00Z");

test("restores the stored state, which is encrypted at rest", async () => {
  using folder = temporaryFolder();
  const repository = await openRepository(folderSettings(folder.path));
  const state = new Map([
    ["kv/b", "two"],
    ["kv/a", "one"],
    ["kv/\u{1f600}", 'a "quoted"\nvalue'],
    ["kv/\ufffd", ""],
  ]);
  const full = await repository.writeFull(createImage(state, 10, noon), testWriter);
  assert.match(full.id, /^full-20261120T120000Z-10-[0-9a-f]{4}$/);
  assert.deepEqual(
    { ...full, id: "", digest: "", storedDigest: "", sizeBytes: 0, tookMilliseconds: 0 },
    {
      id: "",
      format: 2,
      ...testTimeline,
      parent: null,
      recordedAt: noon,
      uncountedMilliseconds: 0,
      kind: "full",
      cluster: "orders",
      system: "coordinator",
      nodeId: "orders-1",
      version: "0.1.0",
      fromRevision: 10,
      toRevision: 10,
      fromTime: noon,
      toTime: noon,
      items: 4,
      digest: "",
      sizeBytes: 0,
      storedDigest: "",
      tookMilliseconds: 0,
    },
  );
  await repository.writeDelta(
    createDelta(11, noon, [[["kv/a", null]], [["kv/c", "three"]], [["kv/b", "2"]]]),
    testWriter,
  );

  const again = await openRepository(folderSettings(folder.path, { create: false }));
  const listing = await again.list();
  assert.deepEqual(listing.problems, []);
  assert.deepEqual(
    listing.backups.map(({ kind, toRevision }) => [kind, toRevision]),
    [
      ["full", 10],
      ["delta", 13],
    ],
  );
  assert.deepEqual(listing.backups[0], full);
  const byId = await again.open(await again.find({ backupId: full.id }));
  assert.deepEqual(await allEntries(byId.entries()), sortedEntries(state));
  assert.equal((await summarizeState(createImage(state, 10, noon).entries())).digest, full.digest);

  const latest = await again.find({ backupId: "latest" });
  assert.equal(latest.revision, 13);
  const after = new Map([...state, ["kv/c", "three"], ["kv/b", "2"]] as const);
  after.delete("kv/a");
  assert.deepEqual(await allEntries((await again.open(latest)).entries()), sortedEntries(after));

  const at = await again.find({ backupId: "latest", at: new Date("2026-11-20T12:00:02.500Z") });
  assert.deepEqual([at.revision, at.at.toISOString()], [12, "2026-11-20T12:00:02.000Z"]);
  after.set("kv/b", "two");
  assert.deepEqual(await allEntries((await again.open(at)).entries()), sortedEntries(after));

  const base = join(folder.path, "orders");
  assert.equal(statSync(base).mode & 0o777, 0o700);
  for (const name of readdirSync(base, { recursive: true, encoding: "utf8" })) {
    const path = join(base, name);
    if (statSync(path).isDirectory()) continue;
    assert.equal(statSync(path).mode & 0o777, 0o600, name);
    assert.ok(isEncrypted(readFileSync(path)), `${name} is not encrypted`);
  }
});

/** A writer's action: a full backup or a delta. */
type Step = { kind: "full" } | { kind: "changes"; revisions: [string, string | null][][]; overlap: number };

const key = fc.oneof(
  fc.constantFrom("kv/a", "kv/b", "kv/\uffff", "kv/\u{1f600}", "kv/"),
  fc.string({ unit: "grapheme-composite", maxLength: 4 }).map((text) => `kv/${text}`),
);
const value = fc.oneof(
  fc.string({ unit: "grapheme", maxLength: 20 }),
  fc.nat(200_000).map((length) => "v".repeat(length)),
);
const change = fc.tuple(key, fc.option(value));
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("full" as const) }) },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant("changes" as const),
      // An empty list is a revision that did not change the state.
      revisions: fc.array(fc.uniqueArray(change, { maxLength: 4, selector: ([name]) => name }), { maxLength: 6 }),
      overlap: fc.nat(5),
    }),
  },
);

test("property: restores any revision of any history, key by key", async (context) => {
  let restored = 0;
  const property = fc.asyncProperty(
    fc.array(change, { maxLength: 30 }),
    fc.array(step, { maxLength: 8 }),
    async (start, steps) => {
      using folder = temporaryFolder();
      const plain = { storage: { encryption: false }, password: undefined };
      const repository = await openRepository(folderSettings(folder.path, plain));
      // One revision per second: states[index] is the state at revision 1 + index.
      const states = [new Map(start.filter((pair): pair is [string, string] => pair[1] !== null))];
      const history: [string, string | null][][] = [[]];
      const timeOf = (revision: number): Date => new Date(noon.getTime() + revision * 1_000);
      const writeFull = (): Promise<unknown> =>
        repository.writeFull(createImage(states.at(-1) ?? new Map(), states.length, timeOf(states.length)), testWriter);
      await writeFull();
      for (const one of steps) {
        if (one.kind === "full") {
          await writeFull();
          continue;
        }
        const from = Math.max(1, states.length - one.overlap) + 1;
        for (const changed of one.revisions) {
          const next = new Map(states.at(-1));
          for (const [name, content] of changed) {
            if (content === null) next.delete(name);
            else next.set(name, content);
          }
          states.push(next);
          history.push(changed);
        }
        if (states.length < from) continue;
        await repository.writeDelta(createDelta(from, timeOf(from - 1), history.slice(from - 1)), testWriter);
      }
      const newest = await repository.find({ backupId: "latest" });
      assert.equal(newest.revision, states.length);
      for (const [index, state] of states.entries()) {
        const point = await repository.find({ backupId: "latest", at: timeOf(index + 1) });
        assert.equal(point.revision, index + 1);
        assert.deepEqual(await allEntries((await repository.open(point)).entries()), sortedEntries(state));
        restored += 1;
      }
      await repository.close();
    },
  );
  await fc.assert(property);
  context.diagnostic(`${restored} states restored`);
});

test("trusts a coverage marker only if it was written with the repository key", async () => {
  using folder = temporaryFolder();
  const repository = await openRepository(folderSettings(folder.path));
  const full = await repository.writeFull(createImage(new Map([["kv/a", "one"]]), 10, noon), testWriter);
  const later = { backupId: "latest", at: new Date("2026-11-20T13:00:00Z") };
  const refused = /the latest restorable time is 2026-11-20T12:00:00.000Z/;
  await assert.rejects(repository.find(later), refused);
  const { cluster, system, timeline } = testWriter;
  const coverage = { cluster, system, timeline, storedRevision: 10, revision: 12, at: later.at };
  await repository.markCovered(coverage);
  const found = await repository.find(later);
  assert.deepEqual([found.full.id, found.revision], [full.id, 10]);
  assert.deepEqual((await repository.list()).problems, []);

  const file = join(folder.path, "orders", `covered-${timeline}`);
  const stored = readFileSync(file);
  assert.ok(isEncrypted(stored));
  using other = temporaryFolder();
  const foreign = await openRepository(folderSettings(other.path));
  await foreign.markCovered(coverage);
  for (const bytes of [
    stored.subarray(0, -1),
    Buffer.alloc(0),
    readFileSync(join(other.path, "orders", `covered-${timeline}`)),
  ]) {
    writeFileSync(file, bytes);
    await assert.rejects(repository.find(later), refused);
  }
});

test("rethrows a store error unchanged and leaves no objects behind", async () => {
  using folder = temporaryFolder();
  const repository = await openRepository(folderSettings(folder.path));
  const storeError = new Error("the history is compacted");
  const image = {
    ...createImage(new Map(), 10, noon),
    async *entries() {
      yield await Promise.resolve([{ key: "a", value: "1" }]);
      throw storeError;
    },
  };
  await assert.rejects(repository.writeFull(image, testWriter), storeError);
  assert.deepEqual(readdirSync(join(folder.path, "orders", "full")), []);
  assert.deepEqual(await repository.list(), { backups: [], problems: [] });
});

test("fails a backup that the object store does not return intact", async () => {
  using folder = temporaryFolder();
  class TruncatingStore extends FilesystemObjectStore {
    override async get(name: string): Promise<AsyncIterable<Uint8Array> | undefined> {
      const stored = await super.get(name);
      return stored && singleChunk((await readAll(stored, 1_000_000)).subarray(0, -1));
    }
  }
  const repository = new BackupRepository({
    objectStore: new TruncatingStore(backupStoreOwner, folder.path),
    cipher: noCipher,
  });
  await assert.rejects(repository.writeFull(createImage(new Map([["kv/a", "1"]]), 10, noon), testWriter), {
    code: "backup-damaged",
    message: /did not return the data that was written to full\/full-.* \(wrote \d+ bytes, read \d+\)/,
  });
  assert.deepEqual(readdirSync(join(folder.path, "full")), []);
});

test("rejects changes that are out of order", async () => {
  using folder = temporaryFolder();
  const repository = await openRepository(folderSettings(folder.path));
  const content = createDelta(10, noon, [[["a", "1"]], [["a", "2"]]]);
  const wrong = { ...content, changes: [...content.changes, ...content.changes] };
  await assert.rejects(
    repository.writeDelta(wrong, testWriter),
    /revisions 10 to 11 are out of order in the incremental backup of revisions 10 to 11/,
  );
  await assert.rejects(repository.writeDelta({ ...content, toRevision: 10 }, testWriter), RangeError);
});

test("reports an incomplete backup and can remove it", async (t) => {
  using folder = temporaryFolder();
  const repository = await openRepository(folderSettings(folder.path));
  const { id } = await repository.writeFull(createImage(new Map([["a", "1"]]), 10, noon), testWriter);
  const base = join(folder.path, "orders");
  rmSync(join(base, "full", `${id}.json`));
  writeFileSync(join(base, "full", "notes.txt"), "");
  // One file was left by a writer that was killed long ago; the other is still being written.
  writeFileSync(join(base, "full", ".old.part"), "");
  utimesSync(join(base, "full", ".old.part"), 0, 0);
  writeFileSync(join(base, "full", ".new.part"), "");
  const { backups, problems } = await repository.list();
  assert.deepEqual(backups, []);
  assert.deepEqual(
    problems.map((problem) => problem.id),
    [id, "notes.txt"],
  );
  await repository.remove([id]);
  const soon = await repository.writeFull(createImage(new Map(), 10, noon), testWriter);
  await repository.remove([soon.id]);
  assert.ok(readdirSync(join(base, "full")).includes(".old.part"), "the folder isn't listed for each backup");
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 3_600_000 });
  const again = await repository.writeFull(createImage(new Map([["a", "1"]]), 10, noon), testWriter);
  assert.deepEqual(readdirSync(join(base, "full")).sort(), [
    ".new.part",
    `${again.id}.data`,
    `${again.id}.json`,
    "notes.txt",
  ]);
});

test("rejects invalid settings", async () => {
  using folder = temporaryFolder();
  const code = (expected: string) => (error: unknown) => error instanceof BackupError && error.code === expected;
  const { path } = folder;
  await assert.rejects(openRepository(folderSettings(path, { password: undefined })), code("backup-config"));
  await assert.rejects(openRepository(folderSettings(path, { password: "" })), code("backup-config"));
  await assert.rejects(openRepository(folderSettings(path, { storage: { type: "s3" } })), code("backup-config"));
  await assert.rejects(
    openRepository(folderSettings(path, { storage: { prefix: "a/../../b" } })),
    code("backup-config"),
  );
  await assert.rejects(openRepository(folderSettings(path, { create: false })), code("backup-not-found"));
  writeFileSync(join(path, "orders"), "");
  await assert.rejects(openRepository(folderSettings(path)), code("backup-config"));
  const plain = folderSettings(path, { storage: { encryption: false, prefix: "plain" }, password: undefined });
  const repository = await openRepository(plain);
  await repository.writeFull(createImage(new Map([["a", "1"]]), 10, noon), testWriter);
  await assert.rejects(
    openRepository({ ...plain, storage: { ...plain.storage, encryption: true }, password: "x", create: false }),
    /are not encrypted: set backup\.storage\.encryption to false/,
  );
});

test("encrypted backups in format 1, as release 75ab182 wrote them, still restore", async () => {
  const defaults = { path: join(import.meta.dirname, "fixtures"), prefix: "format-1" };
  const repository = await openRepository(folderSettings("", { defaults, create: false }));
  const keysAt = async (at?: Date) => {
    const point = await repository.find({ backupId: "latest", at });
    assert.equal(point.full.timeline, "legacy");
    const entries = await allEntries((await repository.open(point)).entries());
    return entries.filter(({ key }) => key.startsWith("kv/")).map(({ key, value }) => `${key}=${value}`);
  };
  assert.deepEqual(await keysAt(), ["kv/a=3", "kv/b=2", "kv/c=4"]);
  assert.deepEqual(await keysAt(new Date("2026-12-26T23:06:01.757Z")), ["kv/a=1", "kv/b=2"]);
});
