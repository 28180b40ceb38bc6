/** A standby's end of the replication stream. */
import type { Logger } from "pino";
import type { Store } from "../store/store.ts";
import type { AfterReplication } from "../workloads/workload.ts";
import { CallError } from "./http-client.ts";
import { pagesBetween } from "../store/pages.ts";
import { replicatedPrefixes, isEmpty } from "./replicated-keys.ts";
import { ReplicaWriter } from "./replica-writer.ts";
import { type Divergence, findDivergence } from "./divergence.ts";
import type { Change, StreamLine, Position } from "./schemas.ts";
import { recountUnreplicated, saveUnreplicated, type UnreplicatedWrite } from "./unreplicated-writes.ts";
import type { VersionedState } from "./state.ts";

type Head = Extract<StreamLine, { type: "head" }>;
type Entries = Extract<StreamLine, { type: "entries" }>;

/** Handles the lines of an image until it is complete. */
interface ImageSink {
  entries(line: Entries): Promise<void>;
  changes(changes: readonly Change[]): Promise<void>;
  complete(): Promise<void>;
}

interface FollowOptions {
  store: Store;
  state: VersionedState;
  /** Opens the stream at a position and yields its lines in batches. */
  open: (position: Position | null) => AsyncIterable<readonly StreamLine[]>;
  /** Called with all changes before they are written. */
  prepare?: (changes: readonly Change[]) => Promise<AfterReplication> | undefined;
  log: Pick<Logger, "info" | "warn">;
}

type Prepare = (changes: readonly Change[]) => Promise<readonly Change[]>;

/**
 * Replicates until the stream ends.
 * @throws StateChangedError, StoreError, CallError
 */
export async function follow({ store, state, open, log, ...options }: FollowOptions): Promise<void> {
  const replica = await ReplicaWriter.acquire(store, state);
  const afterCommit: AfterReplication[] = [];
  const prepare: Prepare = async (changes) => {
    const callback = await options.prepare?.(changes);
    if (callback !== undefined) afterCommit.push(callback);
    return changes;
  };
  let forks = state.forks;
  let image: ImageSink | undefined;
  let interruption: string | undefined;
  for await (const lines of open(replica.state.position)) {
    const pages: (readonly Change[])[] = [];
    let position: Position | undefined;
    for (const line of lines) {
      if (line.type === "error") interruption = line.error;
      else if (line.type === "head") {
        ({ forks } = line);
        if (line.image) image = await beginImage(store, replica, line, { log, prepare });
      } else if (line.type === "entries") await image?.entries(line);
      else if (line.position === null) await image?.changes(await prepare(line.changes));
      else {
        ({ position } = line);
        pages.push(line.changes);
      }
    }
    if (position === undefined) continue;
    await image?.complete();
    await replica.commit(await prepare(pages.flat()), { position, forks, seeding: false });
    for (const callback of afterCommit.splice(0)) await callback();
    if (image !== undefined)
      log.info({ epoch: position.epoch }, "this region has a complete copy of the primary's data");
    image = undefined;
  }
  // Thrown last, so that the changes before it are committed.
  if (interruption !== undefined) throw new CallError(interruption);
}

async function beginImage(
  store: Store,
  replica: ReplicaWriter,
  head: Head,
  { log, prepare }: { log: FollowOptions["log"]; prepare: Prepare },
): Promise<ImageSink> {
  const { position, seeding } = replica.state;
  if (position === null && (seeding || (await isEmpty(store)))) return seed(replica, prepare);
  const divergence = await findDivergence(store, replica.state, head);
  return {
    entries: async (line) => {
      const { changes, lost } = await diffRange(store, line, divergence);
      await saveUnreplicated(replica, position?.epoch ?? 0, lost);
      await replica.stage(await prepare(changes));
    },
    changes: (changes) => replica.stage(changes),
    complete: async () => {
      const count = divergence === undefined ? 0 : await recountUnreplicated(store, replica);
      if (count > 0)
        log.warn(
          { count },
          "saved unreplicated writes that the primary never received; list them with quorumkit regions set-aside",
        );
    },
  };
}

/** There is no consistent state to preserve, so nothing is staged and the initial sync needs no extra disk space. */
async function seed(replica: ReplicaWriter, prepare: Prepare): Promise<ImageSink> {
  await replica.updateState(
    { seeding: true },
    replicatedPrefixes.map((prefix) => ({ operation: "deleteRange", prefix })),
  );
  return {
    entries: async ({ entries }) => replica.write(await prepare(entries.map(([key, value]) => [key, value]))),
    changes: (changes) => replica.write(changes),
    complete: () => Promise.resolve(),
  };
}

/** Returns the changes that bring a key range in line with the primary, and the local writes that they undo. */
async function diffRange(store: Store, { start, end, entries }: Entries, divergence: Divergence | undefined) {
  const primaryEntries = new Map(entries.map(([key, value, inherited]) => [key, { value, inherited }]));
  const changes: Change[] = [];
  const lost: UnreplicatedWrite[] = [];
  for await (const page of pagesBetween(store, start, end)) {
    for (const { key, value, modRevision } of page.entries) {
      const { value: primaryValue = null, inherited = false } = primaryEntries.get(key) ?? {};
      primaryEntries.delete(key);
      if (primaryValue === value) continue;
      changes.push([key, primaryValue]);
      if (divergence === undefined || modRevision <= divergence.replicatedUpTo) continue;
      lost.push({
        key,
        value,
        certain: (divergence.direct && inherited) || modRevision > divergence.unreplicatedAfter,
      });
    }
  }
  for (const [key, { value, inherited }] of primaryEntries) {
    changes.push([key, value]);
    if (divergence === undefined) continue;
    // A key that is missing here was either deleted here or created after the fork, possibly by an intermediate primary.
    const deletedAt = divergence.deletions.get(key);
    const certain = (divergence.direct && inherited) || (deletedAt ?? 0) > divergence.unreplicatedAfter;
    const possible = deletedAt !== undefined || (inherited && divergence.deletionsIncomplete);
    if (certain || possible) lost.push({ key, value: null, certain });
  }
  return { changes, lost };
}
