/** Fifty corrupted backups, each rejected with its reason. */
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { after, test } from "node:test";
import fc from "fast-check";
import { createCipher, noCipher } from "../../node-runtime/backup/repository/cipher.ts";
import { toBlocks } from "../../node-runtime/backup/repository/lines.ts";
import { BackupError, type BackupErrorCode } from "../../node-runtime/backup/errors.ts";
import { singleChunk, writeContent } from "../../node-runtime/backup/repository/content.ts";
import { FilesystemObjectStore } from "../../node-runtime/object-store/filesystem-store.ts";
import { readBackKey } from "../../node-runtime/backup/repository/key.ts";
import { openRepository } from "../../node-runtime/backup/repository/open.ts";
import { encodeRecord, objectNames } from "../../node-runtime/backup/repository/record.ts";
import type { RepositorySettings } from "../../node-runtime/backup/repository/location.ts";
import { summarizeState } from "../../node-runtime/backup/repository/state-digest.ts";
import {
  createDelta,
  folderSettings,
  createImage,
  testWriter,
  testPassword,
} from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { requireSameOwner } from "../../node-runtime/backup/restore/restore-data.ts";
import type { BackupRecord } from "../../node-runtime/backup/types.ts";
import { backupStoreOwner } from "../../node-runtime/backup/repository/location.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { testSeed } from "../support/random.ts";

const numbers = fc.sample(fc.nat(), { seed: testSeed, numRuns: 10_000 }).values();
const now = Date.now();
const ago = (minutes: number): Date => new Date(now - minutes * 60_000);

/** Returns a random integer in [0, limit). */
function pick(limit: number): number {
  return (numbers.next().value ?? 0) % limit;
}

/** One cluster's backups: a full backup, two incremental segments, and a later full backup that the tests corrupt. */
interface Stored {
  folder: string;
  encrypted: boolean;
  older: BackupRecord;
  first: BackupRecord;
  second: BackupRecord;
  newer: BackupRecord;
}

function randomState(): Map<string, string> {
  return new Map(Array.from({ length: 200 }, (_, index) => [`kv/${index}`, `${pick(1e9)}`.repeat(20)] as const));
}

async function store(folder: string, encrypted: boolean): Promise<Stored> {
  const repository = await openRepository(getSettings({ folder, encrypted }, { create: true }));
  const change = (revision: number): [string, string][] => [[`kv/${revision}`, `changed ${pick(1e9)}`]];
  const older = await repository.writeFull(createImage(randomState(), 100, ago(60)), testWriter);
  const changes = Array.from({ length: 60 }, (_, index) => change(index));
  const first = await repository.writeDelta(createDelta(101, ago(60), changes), testWriter);
  const second = await repository.writeDelta(createDelta(161, ago(50), changes), testWriter);
  const newer = await repository.writeFull(createImage(randomState(), 300, ago(5)), testWriter);
  await repository.close();
  return { folder, encrypted, older, first, second, newer };
}

function getSettings(
  { folder, encrypted }: Pick<Stored, "folder" | "encrypted">,
  changes: Partial<Omit<RepositorySettings, "storage">> = {},
): RepositorySettings {
  const storage = { encryption: encrypted, prefix: "" };
  return folderSettings(folder, { storage, password: encrypted ? testPassword : undefined, create: false, ...changes });
}

const sources = temporaryFolder();
const encrypted = await store(join(sources.path, "encrypted"), true);
const plain = await store(join(sources.path, "plain"), false);

after(() => {
  sources[Symbol.dispose]();
});

/** A corruption to apply to a copy, and how to read that copy. */
interface Corruption {
  name: string;
  of: Stored;
  damage: (copy: Stored) => void | Promise<void>;
  /** Defaults to reading the newer full backup, which the error must then name. */
  read?: (copy: Stored) => Promise<void>;
  code?: BackupErrorCode;
  /** What the error must name besides its reason. */
  names?: (copy: Stored) => string;
  reason: RegExp;
}

function file({ folder }: Stored, record: BackupRecord, kind: "content" | "record"): string {
  return join(folder, objectNames(record.id)[kind]);
}

function flip(path: string, from = 0): void {
  const bytes = readFileSync(path);
  const at = from + pick(bytes.length - from);
  bytes[at] = (bytes[at] ?? 0) ^ (1 << pick(8));
  writeFileSync(path, bytes);
}

function swap(one: string, other: string): void {
  renameSync(one, `${one}.kept`);
  renameSync(other, one);
  renameSync(`${one}.kept`, other);
}

/** Reads a full backup, or the state at a point in time, as a restore does. */
async function readBack(copy: Stored, backupId: string, at?: Date, settings = getSettings(copy)): Promise<void> {
  const repository = await openRepository(settings);
  try {
    await summarizeState((await repository.open(await repository.find({ backupId, ...(at && { at }) }))).entries());
  } finally {
    await repository.close();
  }
}

/** Reads the state between the two full backups. */
const readChanges = (copy: Stored): Promise<void> => readBack(copy, "latest", new Date(copy.second.toTime));

/** Rewrites the content with the repository's key, along with a matching record. */
async function rewrite(
  copy: Stored,
  record: BackupRecord,
  {
    lines,
    changes = {},
    keepRecord = false,
  }: { lines?: string[]; changes?: Partial<BackupRecord>; keepRecord?: boolean },
): Promise<void> {
  const objectStore = new FilesystemObjectStore(backupStoreOwner, copy.folder);
  const cipher = copy.encrypted ? createCipher(...(await readBackKey(objectStore, testPassword))) : noCipher;
  assert.ok(cipher);
  const names = objectNames(record.id);
  const stored =
    lines === undefined
      ? {}
      : await writeContent({ objectStore, cipher }, names.content, toBlocks(Readable.from(lines)));
  if (keepRecord) return;
  await objectStore.put(names.record, cipher.encrypt(singleChunk(encodeRecord({ ...record, ...stored, ...changes }))));
}

async function inFormat(copy: Stored, record: BackupRecord, format: number): Promise<void> {
  const objectStore = new FilesystemObjectStore(backupStoreOwner, copy.folder);
  const cipher = copy.encrypted ? createCipher(...(await readBackKey(objectStore, testPassword))) : noCipher;
  const value = { ...(JSON.parse(encodeRecord(record).toString()) as object), format };
  await objectStore.put(objectNames(record.id).record, cipher.encrypt(singleChunk(Buffer.from(JSON.stringify(value)))));
}

const entries = (values: readonly string[]): string[] =>
  values.map((value, index) => `["kv/${String(index).padStart(3, "0")}","${value}"]\n`);

/** Corruptions that both encrypted and plain repositories must detect. */
function getCorruptions(of: Stored): Corruption[] {
  const kind = of.encrypted ? "encrypted" : "plain";
  const damage = (name: string, rest: Omit<Corruption, "name" | "of">): Corruption => ({
    name: `${kind}: ${name}`,
    of,
    ...rest,
  });
  const content = (copy: Stored): string => file(copy, copy.newer, "content");
  const record = (copy: Stored): string => file(copy, copy.newer, "record");
  const size = /its content has \d+ bytes instead of \d+/;
  const changed =
    /its content (was modified or truncated|does not match the stored checksum|has a line in an unknown format)/;
  const flipped = Array.from({ length: 4 }, (_, index) =>
    damage(`a bit of the content flipped, ${index + 1}`, {
      damage: (copy) => {
        flip(content(copy));
      },
      reason: changed,
    }),
  );
  return [
    ...flipped,
    damage("content cut by a byte", {
      damage: (copy) => {
        truncateSync(content(copy), copy.newer.sizeBytes - 1);
      },
      reason: size,
    }),
    damage("content cut anywhere", {
      damage: (copy) => {
        truncateSync(content(copy), 1 + pick(copy.newer.sizeBytes - 1));
      },
      reason: size,
    }),
    damage("content empty", {
      damage: (copy) => {
        truncateSync(content(copy));
      },
      reason: size,
    }),
    damage("content missing", {
      damage: (copy) => {
        rmSync(content(copy));
      },
      reason: /its content is missing/,
    }),
    damage("contents of two backups swapped", {
      damage: (copy) => {
        swap(content(copy), file(copy, copy.older, "content"));
      },
      reason: /its content (has \d+ bytes|does not match the stored checksum)/,
    }),
    damage("a bit of the record flipped", {
      damage: (copy) => {
        // The first digits are the format, which has its own test case.
        flip(record(copy), 20);
      },
      reason: /^the record of backup .* is corrupted[:,] /,
    }),
    damage("record cut", {
      damage: (copy) => {
        truncateSync(record(copy), 1 + pick(readFileSync(record(copy)).length - 1));
      },
      reason: /^the record of backup .* is corrupted[:,] /,
    }),
    damage("record empty", {
      damage: (copy) => {
        truncateSync(record(copy));
      },
      reason: /^the record of backup .* is corrupted[:,] /,
    }),
    damage("record missing", {
      damage: (copy) => {
        rmSync(record(copy));
      },
      code: "backup-unfinished",
      reason:
        /has no record and cannot be used: it is still being written, it was not finished, or its record was deleted/,
    }),
    damage("record of another backup", {
      damage: (copy) => {
        swap(record(copy), file(copy, copy.older, "record"));
      },
      reason: /^the record of backup .* is corrupted: it belongs to full-/,
    }),
    damage("format from the future", {
      damage: (copy) => inFormat(copy, copy.newer, 4),
      code: "backup-from-future",
      reason: /has format 4, but this release supports formats up to 3: use the release that wrote it/,
    }),
    damage("a bit of the changes flipped", {
      damage: (copy) => {
        flip(file(copy, copy.second, "content"));
      },
      read: readChanges,
      names: ({ second }) => second.id,
      reason: changed,
    }),
    damage("content with changed entries", {
      damage: (copy) => rewrite(copy, copy.newer, { lines: entries(["forged"]), keepRecord: true }),
      reason: /its content has \d+ bytes/,
    }),
    damage("entries that the checksum doesn't fit", {
      damage: (copy) => rewrite(copy, copy.newer, { lines: entries(Array.from({ length: 200 }, () => "forged")) }),
      reason: /its content does not match the checksum in its record/,
    }),
    damage("entries missing", {
      damage: (copy) => rewrite(copy, copy.newer, { lines: entries(["a", "b"]) }),
      reason: /it has 2 items, but its record lists 200/,
    }),
    damage("entries in the wrong order", {
      damage: (copy) => rewrite(copy, copy.newer, { lines: entries(["a", "b"]).toReversed() }),
      reason: /the key "kv\/000" comes after "kv\/001"/,
    }),
  ];
}

const corruptions: Corruption[] = [
  ...getCorruptions(encrypted),
  ...getCorruptions(plain),
  {
    name: "a segment of changes missing",
    of: encrypted,
    damage: (copy) => {
      for (const kind of ["content", "record"] as const) rmSync(file(copy, copy.first, kind));
    },
    read: readChanges,
    code: "backup-gap",
    names: ({ second }) => second.id,
    reason: /^revisions 101 to 160 are missing from the backups/,
  },
  {
    name: "a key twice",
    of: encrypted,
    damage: (copy) => rewrite(copy, copy.newer, { lines: ['["a","1"]\n', '["a","2"]\n'] }),
    reason: /the key "a" appears twice/,
  },
  {
    name: "changes of revisions that aren't those of the record",
    of: encrypted,
    damage: (copy) => rewrite(copy, copy.second, { lines: ['[999,1,[["a","1"]]]\n'] }),
    read: readChanges,
    names: ({ second }) => second.id,
    reason: /revision 999 is out of order/,
  },
  {
    name: "a record with a timeline that is none",
    of: encrypted,
    damage: (copy) => rewrite(copy, copy.newer, { changes: { timeline: "../other" } }),
    reason: /is corrupted: timeline/,
  },
  {
    name: "of another cluster",
    of: encrypted,
    damage: () => undefined,
    read: async (copy) => {
      const repository = await openRepository(getSettings(copy));
      const owner = { cluster: "payments", system: "coordinator" };
      requireSameOwner(await repository.find({ backupId: copy.newer.id }), owner, false);
    },
    code: "backup-other-cluster",
    reason: /the cluster orders/,
  },
  {
    name: "the wrong password",
    of: encrypted,
    damage: () => undefined,
    read: (copy) => readBack(copy, copy.newer.id, undefined, getSettings(copy, { password: "wrong" })),
    code: "backup-wrong-key",
    names: ({ folder }) => folder,
    reason: /^the password does not decrypt the backups/,
  },
  {
    name: "encrypted, but read as plain",
    of: encrypted,
    damage: () => undefined,
    read: (copy) => readBack(copy, copy.newer.id, undefined, getSettings({ ...copy, encrypted: false })),
    code: "backup-config",
    reason: /is encrypted: set backup\.storage\.encryption to true/,
  },
  {
    name: "plain among encrypted ones",
    of: encrypted,
    damage: (copy) => {
      writeFileSync(file(copy, copy.newer, "record"), encodeRecord(copy.newer));
    },
    code: "backup-config",
    reason: /is not encrypted, so its origin cannot be verified/,
  },
  {
    name: "the key missing",
    of: encrypted,
    damage: (copy) => {
      rmSync(join(copy.folder, "key"));
    },
    reason: /^the object key in .* is missing, so .* cannot be decrypted/,
  },
  {
    name: "the key empty",
    of: encrypted,
    damage: (copy) => {
      truncateSync(join(copy.folder, "key"));
    },
    names: ({ folder }) => folder,
    reason: /^the object key in .* is corrupted: restore it from a copy/,
  },
];

test("there are fifty cases", () => {
  assert.equal(corruptions.length, 50);
});

test("reads intact backups", async () => {
  for (const stored of [encrypted, plain]) {
    await readBack(stored, stored.newer.id);
    await readChanges(stored);
  }
});

for (const { name, of, damage, read, code = "backup-damaged", names, reason } of corruptions) {
  test(`rejects: ${name}`, async () => {
    using folder = temporaryFolder();
    const copy = { ...of, folder: join(folder.path, "copy") };
    cpSync(of.folder, copy.folder, { recursive: true });
    await damage(copy);
    const before = contents(copy.folder);
    const rejection = await (read?.(copy) ?? readBack(copy, copy.newer.id)).then(
      () => assert.fail("it was read as if it were sound"),
      (error: unknown) => error,
    );
    assert.ok(rejection instanceof BackupError, String(rejection));
    assert.equal(rejection.code, code, rejection.message);
    assert.match(rejection.message, reason);
    const subject = names?.(copy) ?? copy.newer.id;
    assert.ok(rejection.message.includes(subject), `${rejection.message} doesn't name ${subject}`);
    assert.doesNotMatch(rejection.message, /\n|correct horse/);
    assert.deepEqual(contents(copy.folder), before, "reading changed something");
  });
}

function contents(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" }).sort();
}
