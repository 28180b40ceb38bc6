/** Builds a node's data from a restore point and verifies that it has the same state. Existing data is not touched. */
import { randomBytes } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { engineOfNode, type NodeConfig } from "@quorumkit/schema";
import { getWorkload } from "@quorumkit/schema/internal/workloads.ts";
import { EventLog } from "../../cluster/events/event-log.ts";
import type { ClusterEvent } from "../../cluster/events/event.ts";
import { eventIdsPrefix } from "../../cluster/keys.ts";
import { EtcdError } from "../../etcd/errors.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import { EmbeddedSeed } from "../../store/embedded/seed.ts";
import { StoreError } from "../../store/errors.ts";
import type { Store } from "../../store/store.ts";
import { BackupError } from "../errors.ts";
import { branchTimeline, type Origin } from "../identity.ts";
import { lastBackup } from "../repository/chain.ts";
import { allEntries, type StateSummary, StateSummarizer, summarizeState } from "../repository/state-digest.ts";
import type { RestoredState, StateEntry } from "../types.ts";
import { buildEtcd, type EtcdBuildRequest } from "./build-etcd.ts";
import { buildOffloaded } from "./build-offloaded.ts";
import { countProgress } from "../../common/progress.ts";

export interface BuildRequest {
  /** Ascending by key. Read once. */
  readonly entries: AsyncIterable<readonly StateEntry[]>;
  /** A new directory for the built data. */
  readonly directory: string;
  /** Every key gets a revision above this one, so that no revision of the old cluster is reused. */
  readonly revisionBeyond: number;
  /**
   * Called after all entries are written, with exclusive access to the store. It verifies the state and adds new records.
   * The build succeeds only if it resolves.
   */
  readonly finish: (store: Store) => Promise<void>;
  readonly signal?: AbortSignal | undefined;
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
export function buildData(build: EtcdBuildRequest): Promise<void> {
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

interface StateBuild {
  readonly state: RestoredState;
  /** Config of the node that will start on the data. It selects the engine. */
  readonly config: NodeConfig;
  /** A new directory. It is removed if the build fails. */
  readonly directory: string;
  /** A new directory for etcd's WAL, if it is stored separately. */
  readonly walDirectory?: string | undefined;
  readonly revisionBeyond: number;
  readonly now: () => number;
  /** Called when all keys are written, before they are read back. */
  readonly onVerify?: () => void;
  readonly signal?: AbortSignal | undefined;
}

export interface BuiltState extends StateSummary {
  /** Revision of the restored state, before the restore event is recorded. */
  readonly revision: number;
}

/**
 * @throws BackupError: errors from reading the backup; restore-mismatch if verification fails; restore-no-room;
 * restore-failed with the reason
 */
export async function buildState(build: StateBuild): Promise<BuiltState> {
  const { state, config, directory, walDirectory, revisionBeyond, signal } = build;
  const { finish, result } = createVerifier(build);
  try {
    const entries = summarizing(state.entries(), finish.source);
    const request = { entries, directory, revisionBeyond, finish: finish.run, signal };
    await buildData({ ...request, config, walDirectory });
    return result();
  } catch (error) {
    await rm(directory, { recursive: true, force: true });
    if (walDirectory !== undefined) await rm(walDirectory, { recursive: true, force: true });
    signal?.throwIfAborted();
    throw toRestoreError(error);
  }
}

function createVerifier({ state: { point }, config, now, onVerify }: StateBuild) {
  const source = new StateSummarizer();
  let built: BuiltState | undefined;
  return {
    finish: {
      source,
      run: async (store: Parameters<typeof recordRestore>[0]): Promise<void> => {
        onVerify?.();
        const expected = source.finish();
        const found = await summarizeState(countProgress("keys verified", allEntries(store, expected.cuts)));
        if (found.digest !== expected.digest) {
          throw new BackupError(
            "restore-mismatch",
            `the restored data does not match ${point.full.id}: found ${found.keys} keys (${found.digest.slice(0, 12)}), ` +
              `expected ${expected.keys} (${expected.digest.slice(0, 12)}); nothing was changed. Try again, and check ` +
              "this host's disk and memory if the error persists",
          );
        }
        const { revision } = await store.status();
        built = { ...expected, revision };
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
        await recordRestore(store, event, origin);
      },
    },
    result: (): BuiltState => {
      if (built === undefined) throw new BackupError("restore-failed", "the restored state was not verified");
      return built;
    },
  };
}

async function* summarizing(
  pages: AsyncIterable<readonly StateEntry[]>,
  source: StateSummarizer,
): AsyncGenerator<readonly StateEntry[], void> {
  for await (const page of pages) {
    source.add(page);
    yield page;
  }
}

export function toRestoreError(error: unknown): BackupError {
  if (error instanceof BackupError) return error;
  const reason = error instanceof Error ? error.message : String(error);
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
