/** Every node's copy of the collections and of the records, kept current by a watch. */
import type { Logger } from "pino";
import { Loop } from "../../../common/loop.ts";
import { importKey, parseReference } from "../../../store/offloaded-store.ts";
import type { Operation, Store, WatchEvent } from "../../../store/store.ts";
import { Watermark } from "../../../common/watermark.ts";
import type { RepairProgress } from "../../workload.ts";
import type { IndexedCollection } from "../engine.ts";
import {
  aliasesKey,
  collectionsPrefix,
  decodeAliases,
  decodeCollection,
  documentsPrefix,
  droppedPrefix,
  parseDocumentKey,
} from "../layout.ts";
import type { Collection } from "../types.ts";
import { ChangeLog } from "./change-log.ts";
import { type ClassRecord, type ClassSettings, toClassName } from "./classes.ts";
import * as records from "./records.ts";

export class Mirror {
  /** By name. */
  readonly collections = new Map<string, IndexedCollection>();
  readonly collectionsByUid = new Map<string, Collection>();
  /** By name. */
  readonly instances = new Map<string, records.Instance>();
  /** The UIDs of the collections that have lost a shard. */
  readonly incomplete = new Set<string>();
  /** Weaviate's errors for the documents that it rejects, by UID and ID. No inner map is empty. */
  readonly rejected = new Map<string, Map<string, string>>();
  aliases: ReadonlyMap<string, string> = new Map();
  /** By UID. */
  readonly classes = new Map<string, ClassRecord>();
  readonly changeLog = new ChangeLog();
  format = 2;
  skipped: NonNullable<records.Progress["skipped"]> = {};
  secret: string | undefined;
  pendingMoves = 0;
  /** The revision at which `pendingMoves` was last set. */
  movesRevision = 0;
  /** The revision of the last crash or replica copy. */
  suspectBefore = 0;
  repair: RepairProgress | undefined;
  /** The node that is importing restored documents. */
  importer: string | undefined;
  readonly seen = new Watermark();
  readonly applied = new Watermark();
  /** The latest revision that changed a document, by the UID of its collection. The reader removes entries. */
  readonly changed = new Map<string, number>();
  /** The number of documents that were created since the start. */
  created = 0;
  failure: string | null = null;
  /** Why the leader cannot write to Weaviate. */
  writeFailure: string | undefined;
  /** The watch may have skipped changes up to this revision. */
  watchedSince = 0;
  /** Called when a document is written or deleted. */
  onDocument: ((uid: string, id: string, revision: number) => void) | undefined;
  readonly #store: Store;
  readonly #log: Logger;
  readonly #onDropped: () => void;
  #backlogBytes = 0;
  /** Changes that the leader has not applied yet, oldest first. */
  #unapplied: { revision: number; bytes: number; at: number }[] = [];
  #loop: Loop | undefined;

  /** @param onDropped called when a deleted collection needs cleanup */
  constructor(store: Store, log: Logger, onDropped: () => void) {
    this.#onDropped = onDropped;
    this.#store = store;
    this.#log = log;
  }

  /** The size of the documents that etcd still has in full. */
  get backlogBytes(): number {
    return this.#unapplied.reduce((sum, { bytes }) => sum + bytes, this.#backlogBytes);
  }

  /** How long the oldest change has waited for Weaviate, in milliseconds. */
  get lag(): number {
    const [oldest] = this.#unapplied;
    return oldest === undefined ? 0 : performance.now() - oldest.at;
  }

  isRejected(uid: string, id: string): boolean {
    return this.rejected.get(uid)?.has(id) === true;
  }

  getClass(uid: string): ClassSettings {
    return this.classes.get(uid)?.current ?? { generation: 0, shape: null, shards: 1 };
  }

  getClassName(uid: string): string {
    return toClassName(uid, this.getClass(uid).generation);
  }

  start(): void {
    this.#loop ??= new Loop({
      round: (signal) => this.#follow(signal),
      onError: (error, failures) => {
        if (failures === 1) this.#log.warn({ err: error }, "cannot follow the collections; retrying");
        this.failure = (error as Error).message;
      },
    });
  }

  async stop(): Promise<void> {
    await this.#loop?.close();
  }

  /** Resolves when Weaviate has all changes up to a revision. */
  async awaitApplied(revision: number, signal: AbortSignal): Promise<void> {
    await this.seen.reach(revision, signal);
    // The leader does not record its progress for revisions that change no document.
    const last = this.#unapplied.findLast((change) => change.revision <= revision)?.revision ?? 0;
    await this.applied.reach(revision > this.watchedSince ? last : revision, signal);
  }

  /** Changes a record unless it is gone. `change` returns undefined to leave it. */
  updateInstance(
    name: string,
    change: (current: records.Instance) => Partial<records.Instance> | undefined,
    alongside: readonly Operation[] = [],
  ): Promise<void> {
    return this.#update(records.instancesPrefix + name, change, alongside);
  }

  /** Like {@link updateInstance}. A field that `change` omits is kept. */
  updateClass(uid: string, change: (current: ClassRecord) => Partial<ClassRecord> | undefined): Promise<void> {
    return this.#update(records.classesPrefix + uid, change, []);
  }

  /** Records the first class of a collection, unless another node has. */
  async registerClass(uid: string, current: ClassSettings): Promise<void> {
    const key = records.classesPrefix + uid;
    const record: ClassRecord = { current, lastGeneration: current.generation };
    const { revision } = await this.#store.txn({
      compare: [{ key, target: "createRevision", operator: "=", value: 0 }],
      then: [{ operation: "put", key, value: JSON.stringify(record) }],
    });
    await this.seen.reach(revision, AbortSignal.timeout(10_000));
  }

  async #update<Value>(
    key: string,
    change: (current: Value) => Partial<Value> | undefined,
    alongside: readonly Operation[],
  ): Promise<void> {
    for (;;) {
      const entry = await this.#store.get(key);
      if (entry === null) return;
      const current = JSON.parse(entry.value) as Value;
      const changes = change(current);
      if (changes === undefined) return;
      const { succeeded, revision } = await this.#store.txn({
        compare: [{ key, target: "modRevision", operator: "=", value: entry.modRevision }],
        then: [{ operation: "put", key, value: JSON.stringify({ ...current, ...changes }) }, ...alongside],
      });
      if (succeeded) return this.seen.reach(revision, AbortSignal.timeout(10_000));
    }
  }

  async #follow(signal: AbortSignal): Promise<number> {
    const prefixes = [aliasesKey, collectionsPrefix, records.recordsPrefix, importKey];
    const { results, revision } = await this.#store.txn({
      then: prefixes.map((prefix) => ({ operation: "range", prefix })),
    });
    const entries = results.flatMap((result) => (result.operation === "range" ? result.entries : []));
    for (const map of [
      this.collections,
      this.collectionsByUid,
      this.instances,
      this.classes,
      this.incomplete,
      this.rejected,
    ])
      map.clear();
    this.changeLog.markGap();
    this.importer = undefined;
    this.repair = undefined;
    this.aliases = new Map();
    for (const { key, value, modRevision } of entries)
      this.#set(key, value, key === records.suspectWritesKey ? modRevision : revision);
    this.failure = null;
    this.watchedSince = revision;
    this.seen.advance(revision);
    // Watching all keys keeps `seen` at the store's revision, so a reader can wait for any revision that it has seen.
    for await (const batch of this.#store.watch({ prefix: "", fromRevision: revision + 1, joined: true, signal })) {
      for (const event of batch.events) this.#apply(event);
      this.seen.advance(batch.revision);
    }
    return 0;
  }

  #apply(event: WatchEvent): void {
    const { key, modRevision: revision } = event.type === "put" ? event.entry : event;
    const value = event.type === "put" ? event.entry.value : undefined;
    if (!key.startsWith(documentsPrefix)) {
      this.#set(key, value, revision);
      if (key.startsWith(collectionsPrefix)) this.#unapplied.push({ revision, bytes: 0, at: performance.now() });
      return;
    }
    if (value !== undefined && parseReference(value) !== undefined) return;
    const { uid, id } = parseDocumentKey(key);
    this.changed.set(uid, revision);
    this.onDocument?.(uid, id, revision);
    const type = event.type === "delete" ? "delete" : event.entry.version === 1 ? "create" : "replace";
    if (type === "create") this.created += 1;
    this.changeLog.add({ revision, uid, id, type });
    const last = this.#unapplied.at(-1);
    if (last?.revision === revision) last.bytes += value?.length ?? 0;
    else this.#unapplied.push({ revision, bytes: value?.length ?? 0, at: performance.now() });
  }

  #setRejection(key: string, reason: string | undefined): void {
    const { uid, id } = parseDocumentKey(key, records.rejectedPrefix);
    const rejections = this.rejected.get(uid) ?? new Map<string, string>();
    if (reason === undefined) rejections.delete(id);
    else rejections.set(id, reason);
    if (rejections.size === 0) this.rejected.delete(uid);
    else this.rejected.set(uid, rejections);
  }

  #set(key: string, value: string | undefined, revision: number): void {
    if (key.startsWith(collectionsPrefix)) {
      const name = key.slice(collectionsPrefix.length);
      const uid = this.collections.get(name)?.collection.uid ?? "";
      // A standby may receive the new name of a collection first.
      if (this.collectionsByUid.get(uid)?.name === name) this.collectionsByUid.delete(uid);
      this.collections.delete(name);
      if (value === undefined) return;
      const collection = decodeCollection({ key, value });
      this.collections.set(name, { collection, version: 0 });
      this.collectionsByUid.set(collection.uid, collection);
      this.changed.set(collection.uid, revision);
    } else if (key.startsWith(records.instancesPrefix)) {
      const name = key.slice(records.instancesPrefix.length);
      if (value === undefined) this.instances.delete(name);
      else this.instances.set(name, JSON.parse(value) as records.Instance);
    } else if (key.startsWith(records.classesPrefix)) {
      const uid = key.slice(records.classesPrefix.length);
      if (value === undefined) this.classes.delete(uid);
      else this.classes.set(uid, JSON.parse(value) as ClassRecord);
    } else if (key.startsWith(records.incompletePrefix)) {
      const uid = key.slice(records.incompletePrefix.length);
      if (value === undefined) this.incomplete.delete(uid);
      else this.incomplete.add(uid);
    } else if (key.startsWith(records.rejectedPrefix)) {
      this.#setRejection(key, value);
    } else if (key === records.progressKey && value !== undefined) {
      const { applied, backlogBytes, skipped = {}, failure } = JSON.parse(value) as records.Progress;
      this.writeFailure = failure;
      this.#backlogBytes = backlogBytes;
      this.#unapplied = this.#unapplied.filter((change) => change.revision > applied);
      this.skipped = skipped;
      this.changeLog.markApplied(applied);
      this.applied.advance(applied);
    } else if (key === records.secretKey) this.secret = value;
    else if (key === records.formatKey) this.format = Number(value ?? 2);
    else if (key === records.pendingMovesKey) {
      this.pendingMoves = Number(value ?? 0);
      this.movesRevision = revision;
    } else if (key === records.suspectWritesKey) this.suspectBefore = revision;
    else if (key === records.repairKey)
      this.repair = value === undefined ? undefined : (JSON.parse(value) as RepairProgress);
    else if (key === aliasesKey) this.aliases = decodeAliases(value);
    else if (key === importKey) this.importer = value;
    else if (key.startsWith(droppedPrefix)) this.#onDropped();
  }
}
