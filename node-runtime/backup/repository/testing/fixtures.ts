/** Repositories, states and changes for tests. */
import { compareKeys } from "../../../store/keys.ts";
import type {
  BackupListing,
  BackupRecord,
  BackupWriter,
  DeltaContent,
  ChangeBatch,
  StateChange,
  StateEntry,
  StateImage,
} from "../../types.ts";
import { ChangeLines, decodeChange, EncodedChanges } from "../lines.ts";
import type { BackupStorage, RepositorySettings } from "../location.ts";
import { newRecordId } from "../record.ts";
import { inTimelineOrder } from "../timelines.ts";

export const testTimeline = { timeline: "00000000000000a1", generation: 1, ancestors: [] };

export const testWriter: BackupWriter = {
  ...testTimeline,
  cluster: "orders",
  system: "coordinator",
  nodeId: "orders-1",
  version: "0.1.0",
  now: Date.now,
};

export const testPassword = "correct horse battery staple";

/** Returns settings for an encrypted repository in a directory. */
export function folderSettings(
  path: string,
  {
    storage = {},
    ...changes
  }: Partial<Omit<RepositorySettings, "storage">> & { storage?: Partial<BackupStorage> } = {},
): RepositorySettings {
  return {
    storage: { type: "filesystem", encryption: true, ...storage },
    defaults: { path, prefix: "orders" },
    password: testPassword,
    create: true,
    ...changes,
  };
}

/** Returns an image of a map, in pages of a few entries. */
export function createImage(state: ReadonlyMap<string, string>, revision: number, at: Date): StateImage {
  const entries = sortedEntries(state);
  return {
    revision,
    at,
    async *entries() {
      for (let start = 0; start < entries.length; start += 3) {
        yield await Promise.resolve(entries.slice(start, start + 3));
      }
    },
    close: () => Promise.resolve(),
  };
}

export function sortedEntries(state: ReadonlyMap<string, string>): StateEntry[] {
  return [...state].map(([key, value]) => ({ key, value })).sort((one, other) => compareKeys(one.key, other.key));
}

/** If `earliest` is omitted, the time is exact. */
export type TestChange = Omit<StateChange, "earliest"> & Partial<StateChange>;

export function toChangeBatch({ revision, at, earliest = at, changes }: TestChange): ChangeBatch {
  const lines = new ChangeLines(revision, at);
  lines.setTimes(at, earliest);
  for (const { key, value } of changes) lines.add(revision, key, value);
  return lines;
}

/** Decodes a batch the way a restore does. */
export function decodeBatch({ texts }: ChangeBatch): StateChange[] {
  return texts.join("").split("\n").slice(0, -1).map(decodeChange);
}

export function encodedChanges(changes: Iterable<TestChange>): EncodedChanges {
  const encoded = new EncodedChanges();
  for (const change of changes) encoded.add(change.changes.length > 0 ? toChangeBatch(change) : emptyLine(change));
  return encoded;
}

/** The format allows a line without changes, although no node writes one. */
function emptyLine({ revision, at }: TestChange): ChangeBatch {
  return {
    revision,
    at,
    earliest: at,
    count: 1,
    firstRevision: revision,
    lastRevision: revision,
    texts: [`[${revision},${at},[]]\n`],
  };
}

/** Returns a delta of consecutive revisions, one per second. */
export function createDelta(
  fromRevision: number,
  fromTime: Date,
  changes: readonly (readonly (readonly [string, string | null])[])[],
): DeltaContent {
  const toTime = new Date(fromTime.getTime() + changes.length * 1_000);
  return {
    parent: null,
    fromRevision,
    toRevision: fromRevision + changes.length - 1,
    fromTime,
    toTime,
    recordedAt: toTime,
    changes: [
      encodedChanges(
        changes.map((keys, index) => ({
          revision: fromRevision + index,
          at: fromTime.getTime() + (index + 1) * 1_000,
          changes: keys.map(([key, value]) => ({ key, value })),
        })),
      ),
    ],
  };
}

export async function allEntries(pages: AsyncIterable<readonly StateEntry[]>): Promise<StateEntry[]> {
  const entries: StateEntry[] = [];
  for await (const page of pages) entries.push(...page);
  return entries;
}

const recordDefaults = {
  format: 2 as const,
  ...testTimeline,
  parent: null,
  uncountedMilliseconds: 0,
  cluster: "orders",
  system: "coordinator",
  nodeId: "orders-1",
  version: "0.1.0",
  items: 1,
  digest: "0".repeat(64),
  sizeBytes: 100,
  storedDigest: "0".repeat(64),
  tookMilliseconds: 5,
};

export function fullRecord(time: string | Date, revision: number, changes: Partial<BackupRecord> = {}): BackupRecord {
  const toTime = new Date(time);
  const id = newRecordId({ kind: "full", toTime, toRevision: revision });
  const span = { fromRevision: revision, toRevision: revision, fromTime: toTime, toTime, recordedAt: toTime };
  return { id, kind: "full", ...recordDefaults, ...span, ...changes };
}

export function deltaRecord(
  [fromTime, toTime]: readonly [string | Date, string | Date],
  [fromRevision, toRevision]: readonly [number, number],
  changes: Partial<BackupRecord> = {},
): BackupRecord {
  const times = { fromTime: new Date(fromTime), toTime: new Date(toTime), recordedAt: new Date(toTime) };
  const id = newRecordId({ kind: "delta", toTime: times.toTime, toRevision });
  return { id, kind: "delta", ...recordDefaults, fromRevision, toRevision, ...times, ...changes };
}

export function listing(...backups: readonly BackupRecord[]): BackupListing {
  return { backups: inTimelineOrder(backups), problems: [] };
}
