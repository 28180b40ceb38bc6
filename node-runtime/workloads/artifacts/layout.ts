/**
 * The keys and records in the store (format 1). Repository names contain neither `:` nor `@`, so a name followed by either
 * is the prefix of only that repository's keys.
 */
import { pagesWithPrefix } from "../../store/pages.ts";
import type { Compare, Entry, Operation, Store } from "../../store/store.ts";
import type { FileDescriptor } from "./input/manifest.ts";

export type DataClass = "public" | "sensitive" | "compliance";

export interface RetentionPolicy {
  readonly keepVersions?: number | undefined;
  /** A duration such as `90d`. */
  readonly maxAge?: string | undefined;
}

export interface RepositoryRecord {
  readonly lastVersion: number;
  readonly updatedAt: number;
  readonly retention?: RetentionPolicy | undefined;
  /** Its content comes from an upstream, so it may be evicted, and its manifests may lack their blobs. */
  readonly isCache?: true | undefined;
}

export interface TagRecord {
  readonly digest: string;
  /** `noVersion` for an attachment (`tags.ts`). */
  readonly version: number;
  /** Earlier releases did not record it. */
  readonly taggedAt?: number;
  /** When it was undeleted. */
  readonly restoredAt?: number;
  /** In a cache: the tag's previous image, until the current one is cached as completely (`mirror/completeness.ts`). */
  readonly fallback?: string | undefined;
}

export interface VersionRecord {
  readonly digest: string;
  readonly version: number;
  readonly createdAt: number;
  readonly createdBy: string | null;
  /** Identifies the request that uploaded the file (`file-versions.ts`). */
  readonly request?: string | undefined;
}

/** The manifest's bytes are a blob with the same digest. */
export interface ManifestRecord {
  readonly mediaType: string;
  readonly artifactType?: string | undefined;
  readonly size: number;
  readonly class: DataClass;
  /** The sum of the sizes in its descriptors. */
  readonly contentSize: number;
  /** Digests of blobs and manifests. With them, garbage collection never has to read the block storage. */
  readonly references: readonly string[];
  readonly subject?: string | undefined;
  readonly file?: FileDescriptor | undefined;
  readonly version?: number | undefined;
  /** Its index or subject was deleted, or its last tag has expired, so it is kept only while something else refers to it. */
  readonly orphaned?: true | undefined;
  /** The time of its last push. Earlier releases did not record it. */
  readonly pushedAt?: number;
  /** When it was undeleted. */
  readonly restoredAt?: number;
}

/** Why something is kept or deleted. */
export interface Reason {
  /** An option of `artifacts`, or another cause. `request` means that a client has deleted it. */
  readonly rule:
    | "tags"
    | "max_age"
    | "keep_versions"
    | "immutable_tags"
    | "upstreams"
    | "tagged"
    | "parent"
    | "unreferenced"
    | "none"
    | "request";
  readonly detail: string;
}

export interface Deletion extends Reason {
  readonly deletedAt: number;
}

/** A deleted manifest, for the clients that were given it and for undeleting it. Earlier releases stored only `references`. */
export interface TombstoneRecord {
  readonly references: readonly string[];
  readonly manifest?: Omit<ManifestRecord, "references">;
  readonly version?: VersionRecord | undefined;
  readonly deletion?: Deletion;
}

/** The digest in the key of a deleted repository's tombstone. */
export const wholeRepository = "*";

export interface DeletedTagRecord {
  readonly target: TagRecord;
  readonly deletion: Deletion;
}

export interface DeletedRepositoryRecord {
  readonly repository: RepositoryRecord;
  readonly deletion: Deletion;
}

/** Makes a blob readable in a repository. */
export interface LinkRecord {
  readonly size: number;
  readonly class: DataClass;
  /** When a client was last told that the blob exists. For a manifest, that includes pulls. */
  readonly touchedAt: number;
  /** When a manifest was last pulled. Earlier releases did not record it. */
  readonly pulledAt?: number;
  /** Only deleted images have the blob, so it counts towards no quota. */
  readonly isDeleted?: true | undefined;
}

export interface BlobRecord {
  /** The ID of the upload that stored its blocks. IDs are never reused, so deleting one cannot affect a later push. */
  readonly id: string;
  readonly size: number;
  readonly links: number;
}

export interface UploadRecord {
  readonly repository: string;
  /** The value of `keys.epoch` when it began. */
  readonly epoch: string;
  readonly size: number;
  readonly touchedAt: number;
  /** When the request that has claimed it arrived. Earlier releases did not record it. */
  readonly requestedAt?: number;
  /** The body of its first request. A registry client may send that twice, without an offset. */
  readonly first?: { readonly size: number; readonly digest: string } | undefined;
}

/** What a completed resumable upload has become, for a client that repeats its last request. */
export interface ReceiptRecord {
  readonly repository: string;
  readonly digest: string;
  readonly touchedAt: number;
}

/** A deleted blob, whose blocks are kept for downloads in progress and for restore points. */
export interface GarbageRecord {
  readonly size: number;
  readonly deletedAt: number;
}

/** Blocks that are to be deleted now. */
export interface SweepRecord {
  readonly size?: number | undefined;
  /** The members that have deleted their copies. */
  readonly doneBy: readonly string[];
}

export interface MissingBlock {
  readonly id: string;
  readonly hash: string;
  readonly size: number;
  /** Whether all members have responded that they have no intact copy. */
  readonly isLost: boolean;
}

/** The block that a read of a blob has found to be lost. */
export interface LostRecord {
  readonly hash: string;
  readonly size: number;
  readonly checkedAt: number;
}

export interface ScrubRecord {
  readonly finishedAt: number;
  /** The key at which the running scrub continues. */
  readonly cursor?: string | undefined;
}

/** A request that is creating a manifest. */
export interface PushRecord {
  readonly nodeId: string;
  readonly since: number;
  readonly until: number;
}

/** A member that is about to be removed. */
export interface DrainRecord {
  /** The node ID alone would also match the member that replaces it. */
  readonly incarnation?: string | undefined;
  readonly since: number;
  readonly until: number;
}

/** The options of `artifacts.storage.s3` that say where the objects are. */
export interface BucketLocation {
  readonly bucket: string;
  readonly prefix: string;
  readonly region: string;
  readonly pathStyle: boolean;
  readonly endpoint?: string | undefined;
}

/** The block storage that holds the content (`storage/guard.ts`). */
export interface StorageRecord {
  /** Random. The storage's marker has it too. */
  readonly id: string;
  /** The IDs from before a restore, whose directories the members inherit. */
  readonly predecessors: readonly string[];
  /** Undefined with the backend filesystem. */
  readonly bucket?: BucketLocation;
  /** The operator has given up the content that was stored up to this revision. */
  readonly lostUpTo?: number;
}

/** A key whose value is the JSON of a `Value`. */
export type Key<Value> = string & { readonly value?: Value };

const names = "artifacts/names/";
const content = "artifacts/content/";
const local = "artifacts/local/";

/** Without the last argument, each function returns a prefix. */
export const keys = {
  names,
  repository: (name = ""): Key<RepositoryRecord> => `${names}repositories/${name}`,
  tag: (name: string, tag = ""): Key<TagRecord> => `${names}tags/${name}:${tag}`,
  version: (name: string, version?: number): Key<VersionRecord> => `${names}versions/${name}:${pad(version)}`,
  manifest: (name: string, digest = ""): Key<ManifestRecord> => `${names}manifests/${name}@${digest}`,
  /** The value is the descriptor for the referrers API. */
  referrer: (name: string, subject?: string, digest = ""): Key<{ digest: string; artifactType?: string }> =>
    `${names}referrers/${name}@${subject === undefined ? "" : `${subject}@${digest}`}`,
  links: `${content}links/` as Key<LinkRecord>,
  link: (name: string, digest = ""): Key<LinkRecord> => `${content}links/${name}@${digest}`,
  blobs: `${content}blobs/` as Key<BlobRecord>,
  blob: (digest: string, dataClass: DataClass): Key<BlobRecord> => `${content}blobs/${digest}@${dataClass}`,
  /** The values are lists of blocks (`blocks/block.ts`), under the offset of the first one. */
  blockLists: `${content}blocks/`,
  blockList: (id: string, offset?: number): string => `${content}blocks/${id}/${pad(offset)}`,
  upload: (id = ""): Key<UploadRecord> => `${content}uploads/${id}`,
  receipt: (id = ""): Key<ReceiptRecord> => `${content}receipts/${id}`,
  garbage: (id = ""): Key<GarbageRecord> => `${content}garbage/${id}`,
  tombstones: `${content}tombstones/`,
  tombstone: (name: string, digest = ""): Key<TombstoneRecord> => `${content}tombstones/${name}@${digest}`,
  /** Like tombstones, these are outside `names`, where a full store would reject them and so prevent deletions. */
  deletedTags: `${content}deleted-tags/` as Key<DeletedTagRecord>,
  deletedTag: (name: string, tag = ""): Key<DeletedTagRecord> => `${content}deleted-tags/${name}:${tag}`,
  deletedRepository: (name = ""): Key<DeletedRepositoryRecord> => `${content}deleted-repositories/${name}`,
  /** When a version last lost a tag. */
  untaggedAt: (name: string, digest = ""): Key<number> => `${content}untagged-at/${name}@${digest}`,
  lock: (stripe: number): string => `${content}locks/${stripe}`,
  signingKey: `${content}signing-key` as Key<string>,
  /** Identifies a restored cluster and its standby regions as a user of the bucket (`ownership.ts`). */
  identity: `${content}identity` as Key<string>,
  /** Not backed up: a restored cluster that lacks it still has the identity of its source. */
  identified: `${local}identified` as Key<true>,
  /** Backed up but not replicated, because each region may have its own bucket. */
  storage: "artifacts/storage/record" as Key<StorageRecord>,
  /** Not backed up: without it, the record describes the storage of the restore's source. */
  storageConfirmed: `${local}storage-confirmed` as Key<true>,
  /** In a standby region: a blob that the primary has released, and that local restore points may still need. */
  localGarbage: (id = ""): Key<GarbageRecord> => `${local}garbage/${id}`,
  sweep: (id = ""): Key<SweepRecord> => `${local}sweep/${id}`,
  draining: (nodeId = ""): Key<DrainRecord> => `${local}draining/${nodeId}`,
  /** Random. It is neither backed up nor replicated, so it differs after a restore and after a failover. */
  epoch: `${local}epoch` as Key<string>,
  /** Some of the blocks that a member should have and could not repair. */
  missing: (nodeId = ""): Key<readonly MissingBlock[]> => `${local}missing/${nodeId}`,
  lost: (id = ""): Key<LostRecord> => `${local}lost/${id}`,
  /** The `Topology.membership` for which this member has all of its blocks. */
  settled: (nodeId: string): Key<string> => `${local}settled/${nodeId}`,
  scrub: (nodeId: string): Key<ScrubRecord> => `${local}scrub/${nodeId}`,
  /** The blobs that a node has been sending for a while. */
  downloads: (nodeId = ""): Key<{ readonly ids: readonly string[]; readonly until: number }> =>
    `${local}downloads/${nodeId}`,
  pushes: `${local}pushes/` as Key<PushRecord>,
  push: (name: string, id = ""): Key<PushRecord> => `${local}pushes/${name}@${id}`,
  /** Pulls before this time may be unknown: earlier releases did not record them, and a restore loses the latest. */
  pullsSince: `${local}pulls-since` as Key<number>,
  collectedAt: `${local}collected` as Key<number>,
  /** Equals `collectedAt` unless an earlier release has run since, as after a rollback. */
  collectedWithPulls: `${local}collected-with-pulls` as Key<number>,
  usage: `${local}usage` as Key<Readonly<Record<string, number>>>,
};

function pad(number: number | undefined): string {
  return number === undefined ? "" : String(number).padStart(16, "0");
}

/** A record, and the revision for compare-and-set. */
export interface Stored<Value> {
  readonly key: Key<Value>;
  readonly value: Value;
  readonly revision: number;
}

export type Reader = Pick<Store, "get" | "range">;

/** Reads this node's replica of the store, which needs no quorum and may be outdated. */
export function readLocally(store: Reader): Reader {
  return {
    get: (key) => store.get(key, { consistency: "stale" }),
    range: (range) => store.range({ ...range, consistency: "stale" }),
  };
}

export function decode<Value>({ key, value, modRevision }: Entry): Stored<Value> {
  return { key, value: JSON.parse(value) as Value, revision: modRevision };
}

export async function read<Value>(store: Pick<Store, "get">, key: Key<Value>): Promise<Stored<Value> | undefined> {
  const entry = await store.get(key);
  return entry === null ? undefined : decode(entry);
}

/** Yields the records with a prefix in key order, each with the rest of its key. */
export async function* scan<Value>(
  store: Pick<Store, "range">,
  prefix: Key<Value>,
): AsyncGenerator<Stored<Value> & { suffix: string }, void> {
  for await (const { entries } of pagesWithPrefix(store, prefix)) {
    for (const entry of entries) yield { ...decode<Value>(entry), suffix: entry.key.slice(prefix.length) };
  }
}

/** Returns the values with a prefix by the rest of their keys, in key order. */
export async function readAll<Value>(store: Pick<Store, "range">, prefix: Key<Value>): Promise<Map<string, Value>> {
  const values = new Map<string, Value>();
  for await (const { suffix, value } of scan(store, prefix)) values.set(suffix, value);
  return values;
}

export function put<Value>(key: Key<Value>, value: NoInfer<Value>): Operation {
  return { operation: "put", key, value: JSON.stringify(value) };
}

export function remove(key: string): Operation {
  return { operation: "delete", key };
}

export function removeAll(prefix: string): Operation {
  return { operation: "deleteRange", prefix };
}

/** @param found undefined if the key must not exist */
export function unchanged(key: string, found: { revision: number } | undefined): Compare {
  return { key, target: "modRevision", operator: "=", value: found?.revision ?? 0 };
}

/** Forgets the blocks of an upload or blob, and schedules their deletion. */
export function discardBlocks(id: string, size?: number): Operation[] {
  return [removeAll(keys.blockList(id)), put(keys.sweep(id), { size, doneBy: [] })];
}
