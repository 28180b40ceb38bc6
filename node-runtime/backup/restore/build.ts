/** Builds a node's data from a restore point and verifies that it has the same state. Existing data is not touched. */
import { randomBytes } from "node:crypto";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { engineOfNode, type NodeConfig } from "@quorumkit/schema";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { formatReference, importDirectory, importKey, offloadedStore } from "../../store/offloaded-store.ts";
import { getDefaultPauseEnd, writePauseEnd } from "../../cluster/deletion-pause.ts";
import { EventLog } from "../../cluster/events/event-log.ts";
import type { ClusterEvent } from "../../cluster/events/event.ts";
import { eventIdsPrefix } from "../../cluster/keys.ts";
import { EtcdError } from "../../etcd/errors.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import { EmbeddedSeed } from "../../store/embedded/seed.ts";
import { StoreError } from "../../store/errors.ts";
import type { Store } from "../../store/store.ts";
import { countProgress } from "../../common/progress.ts";
import { drillKey } from "../../workloads/module.ts";
import { DataDigester, recordRestoredData } from "../data-digest.ts";
import { BackupError } from "../errors.ts";
import { branchTimeline, type Origin } from "../identity.ts";
import { lastBackup } from "../repository/chain.ts";
import { allEntries, type StateSummary, StateSummarizer } from "../repository/state-digest.ts";
import type { RestoredState, StateEntry } from "../types.ts";
import { discardWork } from "./switch.ts";
import { buildEtcd } from "./build-etcd.ts";

export interface BuildTarget {
  /** Config of the node that will start on the data. It selects the engine. */
  readonly config: NodeConfig;
  /** A new directory for the built data. */
  readonly directory: string;
  /** A new directory for etcd's WAL, if `storage.wal_dir` is set. */
  readonly walDirectory?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface BuildRequest extends BuildTarget {
  /** Ascending by key. Read once. */
  readonly entries: AsyncIterable<readonly StateEntry[]>;
  /** Every key gets a revision above this one, so that no revision of the old cluster is reused. */
  readonly revisionBeyond: number;
  /**
   * Called after all entries are written, with exclusive access to the store. It verifies the state and adds new records.
   * The build succeeds only if it resolves.
   */
  readonly finish: (store: Store) => Promise<void>;
}

/**
 * Builds the embedded store in `<directory>/store`.
 * @throws StoreError, and errors from SQLite and `finish`
 */
async function buildEmbedded({ entries, directory, revisionBeyond, finish, signal }: BuildRequest): Promise<void> {
  const storeDirectory = join(directory, "store");
  await mkdir(storeDirectory, { recursive: true, mode: 0o700 });
  const seed = new EmbeddedSeed(join(storeDirectory, "store.sqlite"), revisionBeyond + 1);
  try {
    for await (const page of entries) {
      signal?.throwIfAborted();
      seed.add(page);
    }
    seed.finish();
  } finally {
    seed.close();
  }
  const store = await openEmbeddedStore({ directory: storeDirectory });
  try {
    await finish(store);
  } finally {
    await store.close();
  }
}

/** Builds the data for the engine that the config selects. */
export function buildData(build: BuildRequest): Promise<void> {
  const request = { ...build, entries: countProgress("keys written", build.entries) };
  const { config } = request;
  const { offload } = getWorkload(config.system).data;
  if (offload?.isEnabled(config) === true) return buildOffloaded(request, offload.prefix);
  return engineOfNode(config) === "etcd" ? buildEtcd(request) : buildEmbedded(request);
}

/**
 * Starts a new timeline and appends the restore to the restored event log. Raft terms restart in a new cluster, so the old
 * election event ids are deleted. Otherwise new elections would be mistaken for old ones.
 */
export async function recordRestore(store: Store, event: ClusterEvent, origin?: Origin): Promise<void> {
  await branchTimeline(store, origin);
  await store.txn({ then: [{ operation: "deleteRange", prefix: `${eventIdsPrefix}election/` }] });
  await new EventLog({ store }).append([event]);
}

interface StateBuild extends Omit<BuildRequest, "entries" | "finish"> {
  readonly state: RestoredState;
  readonly now: () => number;
  /** Called with each page of keys before it is written. */
  readonly onPage?: ((page: readonly StateEntry[]) => void) | undefined;
  /** Called when all keys are written, before they are read back. */
  readonly onVerify?: () => void;
  /** Whether the data is for the temporary node of a drill. */
  readonly isDrill?: boolean;
}

export interface BuiltState extends StateSummary {
  /** Revision of the restored state, before the restore event is recorded. */
  readonly revision: number;
  readonly deletionPausedUntil: Date;
}

/**
 * Removes the new directories if the build fails.
 * @throws BackupError: errors from reading the backup; restore-mismatch if verification fails; restore-no-room;
 * restore-failed with the reason
 */
export async function buildState(build: StateBuild): Promise<BuiltState> {
  const summarizer = new StateSummarizer();
  async function* entries(): AsyncGenerator<readonly StateEntry[], void> {
    for await (const page of build.state.entries()) {
      build.onPage?.(page);
      summarizer.add(page);
      yield page;
    }
  }
  let built: BuiltState | undefined;
  const finish = async (store: Store): Promise<void> => {
    build.onVerify?.();
    built = await verifyAndRecord(store, summarizer.finish(), build);
  };
  try {
    await buildData({ ...build, entries: entries(), finish });
    if (built === undefined) throw new BackupError("restore-failed", "the restored state was not verified");
    return built;
  } catch (error) {
    await discardWork(build);
    build.signal?.throwIfAborted();
    throw toRestoreError(error);
  }
}

async function verifyAndRecord(store: Store, expected: StateSummary, build: StateBuild): Promise<BuiltState> {
  const { state, config, now } = build;
  const { point } = state;
  const summarizer = new StateSummarizer();
  const digester = new DataDigester();
  for await (const page of countProgress("keys verified", allEntries(store, expected.cuts))) {
    summarizer.add(page);
    digester.add(page);
  }
  const found = summarizer.finish();
  if (found.digest !== expected.digest) {
    throw new BackupError(
      "restore-mismatch",
      `the restored data does not match ${point.full.id}: found ${found.keys} keys (${found.digest.slice(0, 12)}), ` +
        `expected ${expected.keys} (${expected.digest.slice(0, 12)}); nothing was changed. Try again, and check ` +
        "this host's disk and memory if the error persists",
    );
  }
  const { revision } = await store.status();
  const { timeline, ancestors } = point.full;
  const origin = { ancestors: [timeline, ...ancestors], backup: lastBackup(point).id };
  const event: ClusterEvent = {
    type: "backup-restored",
    id: `backup-restored/${randomBytes(8).toString("hex")}`,
    at: new Date(now()).toISOString(),
    written_by: config.node.id,
    backup: point.full.id,
    detail: `${found.keys} keys as of ${point.at.toISOString()} (revision ${point.revision} then, ${revision} now)`,
  };
  const deletionPausedUntil = getDefaultPauseEnd(now());
  // Before the new timeline, because a region takes any later replicated key for a client's write.
  await writePauseEnd(store, deletionPausedUntil);
  await recordRestore(store, event, origin);
  if (build.isDrill === true) await store.txn({ then: [{ operation: "put", key: drillKey, value: "" }] });
  await recordRestoredData(store, { ...digester.result, backup: origin.backup });
  return { ...expected, revision, deletionPausedUntil };
}

export function toRestoreError(error: unknown): BackupError {
  if (error instanceof BackupError) return error;
  const reason = getErrorMessage(error);
  const code = (error as NodeJS.ErrnoException).code;
  if (code === "ENOSPC" || code === "etcd-disk-full" || /database or disk is full|no space left/i.test(reason)) {
    return new BackupError(
      "restore-no-room",
      `the disk filled up during the restore (${reason}); free disk space, or set storage.data_dir to a larger disk`,
      { cause: error },
    );
  }
  const part = error instanceof EtcdError ? "etcd: " : error instanceof StoreError ? "the store: " : "";
  return new BackupError("restore-failed", `the data could not be restored: ${part}${reason}`, { cause: error });
}

/**
 * Builds the data of a member whose workload keeps values outside etcd, where they might not fit. They go into an embedded
 * store next to etcd's data, and etcd gets references. The workload imports them into its engine before the cluster serves.
 */
async function buildOffloaded(request: BuildRequest, prefix: string): Promise<void> {
  const { config, revisionBeyond } = request;
  const directory = join(request.directory, importDirectory);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const seed = new EmbeddedSeed(join(directory, "store.sqlite"), revisionBeyond);
  async function* withReferences(): AsyncGenerator<readonly StateEntry[], void> {
    for await (const page of request.entries) {
      seed.add(page.filter(({ key }) => key.startsWith(prefix)));
      yield page.map(({ key, value }) => ({
        key,
        value: key.startsWith(prefix) ? formatReference(revisionBeyond, value) : value,
      }));
    }
    seed.finish();
  }
  const finish = async (store: Store): Promise<void> => {
    const values = await openEmbeddedStore({ directory });
    try {
      await request.finish(
        offloadedStore(store, prefix, {
          read: (wanted) => Promise.all(wanted.map(async ({ key }) => (await values.get(key))?.value)),
          admit: () => Promise.resolve(),
        }),
      );
    } finally {
      await values.close();
    }
    await store.txn({ then: [{ operation: "put", key: importKey, value: config.node.id }] });
  };
  try {
    await buildEtcd({ ...request, entries: withReferences(), finish });
  } finally {
    seed.close();
  }
}
