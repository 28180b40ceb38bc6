/** The interface of the two search engines: `index-follower.ts` (usearch in this process) and `weaviate/engine.ts`. */
import type { JsonParts } from "../../http/send-json.ts";
import type { HealthCheck } from "../../common/health-check.ts";
import type { Workload } from "../workload.ts";
import type { Shortage } from "./capacity.ts";
import type { CountQuery, GraphShape, IndexQuery, IndexStats, IndexTotals, ListQuery } from "./local-index/protocol.ts";
import type { Collection, DocumentView } from "./types.ts";

export interface IndexedCollection {
  readonly collection: Collection;
  /** Changes after each change of its documents, if the engine's results may be cached. */
  version: number;
}

/** Revisions are those of the local store. Reads throw ApiProblem `index-unavailable` if the engine cannot serve them. */
export interface VectorEngine extends Pick<Workload, "shards" | "offload" | "drain" | "redundancy" | "limitation"> {
  readonly name: "usearch" | "weaviate";
  /** Of an engine that is installed separately. */
  readonly version?: string | undefined;
  readonly formatVersion?: number;
  /** The revision up to which this node has followed the store. */
  readonly revision: number;
  /** Why the engine does not follow the store. Null if it does. */
  readonly failure: string | null;
  /** Whether it can serve reads, although they may be stale. */
  readonly isOpen: boolean;
  /** By name. */
  readonly collections: ReadonlyMap<string, IndexedCollection>;
  /** The name of the collection that each alias points to. */
  readonly aliases: ReadonlyMap<string, string>;
  /** What counts toward the limits of this node. */
  readonly totals: IndexTotals;
  /** @throws store errors */
  start(): Promise<void>;
  stop(): Promise<void>;
  /** Applies changed settings. */
  configure(): void;
  /** Resolves when reads on this node reflect every write that was acknowledged up to this revision. */
  reach(revision: number, signal?: AbortSignal): Promise<void>;
  /** Resolves when a write at this revision may be acknowledged. */
  awaitIndexed(revision: number): Promise<void>;
  /** @throws ApiProblem if the collection accepts no documents */
  requireWritable?(uid: string, hidesIds: boolean): void;
  /** @throws ApiProblem if the engine has rejected one of these documents, after {@link awaitIndexed} */
  requireAccepted?(uid: string, ids: readonly string[]): void;
  /** @returns a JSON array */
  search(query: IndexQuery): Promise<JsonParts>;
  /** @returns a JSON array, and the last ID in it if there are more documents */
  list(query: ListQuery, view: DocumentView): Promise<{ documents: JsonParts; last: string | null }>;
  listRevisions(query: ListQuery): Promise<{ id: string; revision: number }[]>;
  count(query: CountQuery): Promise<number>;
  /** Also makes {@link totals} exact. */
  countExisting(uid: string, ids: readonly string[]): Promise<number>;
  /** @param exact false allows figures that are a few seconds old */
  stats(exact: boolean): Promise<IndexStats>;
  /** Compares every indexed document with the store, and corrects it. */
  repair(acceptPartialData?: boolean): Promise<{ checked: number; repaired: number }>;
  /** The options of a collection's graph, if they can differ from the settings for a while. */
  getShape?(uid: string): GraphShape | null;
  /** A limit that another member has reached. */
  remoteShortage?(): Shortage | undefined;
  /** The state of the replicas on all members. */
  checkReplicas?(): HealthCheck;
}
