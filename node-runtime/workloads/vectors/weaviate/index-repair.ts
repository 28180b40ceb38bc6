/**
 * A crash can leave objects of any age out of an instance's graph, because Weaviate buffers the graph's log of one write until
 * the next. Weaviate does not detect that. So a member records each crash, and the leader then repairs all collections.
 * Each of them is searched again as soon as it has passed a spot check, or else after its own repair.
 *
 * A copied replica needs the same repair, because Weaviate copies objects that are newer than the copy of the graph.
 */
import { existsSync } from "node:fs";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { syncDirectories } from "../../../common/files.ts";
import { Mutex } from "../../../common/mutex.ts";
import type { Operation } from "../../../store/store.ts";
import type { RepairProgress } from "../../workload.ts";
import { documentKey } from "../layout.ts";
import type { Collection } from "../types.ts";
import type { Mirror } from "./mirror.ts";
import type { RebuildDeps } from "./rebuild.ts";
import { type Instance, repairKey, suspectWritesKey } from "./records.ts";
import { spotCheck } from "./spot-check.ts";

const markerName = "clean-shutdown";
const publishProgressMilliseconds = 5_000;
/** Collections with more documents are checked in any order. */
const largeCollection = 1_000;
const suspectWrites = { operation: "put", key: suspectWritesKey, value: "" } as const;

/**
 * If this fails, the next start only causes a needless repair.
 * @param directory of the instance
 * @param launch as {@link recordLaunch} has returned it
 */
export function markCleanShutdown(directory: string, launch: number): Promise<void> {
  return writeFile(join(directory, markerName), String(launch)).catch(() => undefined);
}

/**
 * Must precede each start of a registered instance. It records a crash unless the directory is as the latest launch has left it
 * in a clean shutdown. So an older copy of the directory counts as a crash, because it lacks acknowledged writes too.
 * @returns the number of this launch
 */
export async function recordLaunch(
  mirror: Pick<Mirror, "instances" | "updateInstance">,
  { name, directory }: { name: string; directory: string },
): Promise<number> {
  const marker = join(directory, markerName);
  // Earlier releases write an empty marker, which counts as launch 0.
  const cleanLaunch = await readFile(marker, "utf8").then(
    (text) => Number(text) || 0,
    () => -1,
  );
  const latestLaunch = mirror.instances.get(name)?.launch ?? 0;
  const launch = Math.max(cleanLaunch, latestLaunch) + 1;
  if (existsSync(join(directory, "raft")) && cleanLaunch < latestLaunch) {
    await mirror.updateInstance(
      name,
      ({ unrepairedCrashes = 0 }) => ({ unrepairedCrashes: unrepairedCrashes + 1, hasDamagedGraphs: true, launch }),
      [suspectWrites],
    );
  }
  // A full etcd must not keep Weaviate from starting.
  await mirror.updateInstance(name, () => ({ launch })).catch(() => undefined);
  await rm(marker, { force: true });
  await syncDirectories([directory]);
  return launch;
}

/** Must precede the deletion of the transfer, so that the next leader finds one of the two. */
export function recordCopy(mirror: Mirror, target: string): Promise<void> {
  return mirror.updateInstance(target, ({ unrepairedCopies = 0 }) => ({ unrepairedCopies: unrepairedCopies + 1 }), [
    suspectWrites,
  ]);
}

/** Runs on the leader, for one term. */
export class IndexRepair {
  readonly #deps: RebuildDeps;
  readonly #spotChecks = new Mutex();
  /** The launches that the last spot check of each collection has covered, by UID. */
  readonly #spotChecked = new Map<string, string>();

  constructor(deps: RebuildDeps) {
    this.#deps = deps;
  }

  /** Runs beside {@link repairAll}, so that a new collection or a further crash does not wait for that. */
  spotCheckAll(signal: AbortSignal): Promise<void> {
    return this.#spotChecks.runExclusive(() => this.#runSpotChecks(signal));
  }

  async #runSpotChecks(signal: AbortSignal): Promise<void> {
    const { pool, log } = this.#deps;
    const { outage } = pool;
    const crashed = pool.expected.filter(
      (each) => each.unrepairedCrashes !== undefined && pool.readiness(each.name) === "ready",
    );
    const clients = crashed.flatMap(({ name }) => pool.clientOf(name) ?? []);
    const failures: unknown[] = [];
    for (const collection of await this.#sortBySize(this.#listUnchecked(crashed))) {
      try {
        const hasPassed = await spotCheck(this.#deps, collection, clients, signal);
        // The check has skipped an instance that went down in the meantime.
        if (outage.aborted) return;
        if (hasPassed) await this.#recordCheck(collection, crashed);
        else log.warn({ collection: collection.name }, "the collection has failed its spot check after a crash");
        this.#spotChecked.set(collection.uid, describeLaunches(crashed));
      } catch (error) {
        signal.throwIfAborted();
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
  }

  /**
   * One repair covers all affected instances that are ready.
   * @param isTransferring whether more copies will follow. They then share one repair.
   * @throws if documents are lost
   */
  async repairAll(isTransferring: boolean, signal: AbortSignal): Promise<void> {
    const { pool, mirror, log } = this.#deps;
    const suspects = pool.expected.filter(
      ({ name, unrepairedCrashes, unrepairedCopies }) =>
        (unrepairedCrashes !== undefined || (unrepairedCopies !== undefined && !isTransferring)) &&
        pool.readiness(name) === "ready",
    );
    if (suspects.length === 0) return;
    // Searches are waiting for the spot checks, which this would slow down.
    await this.spotCheckAll(signal).catch(() => undefined);
    const { outage } = pool;
    const { loss, ...result } = await this.#repairCollections(suspects, signal);
    await this.#publish({ operation: "delete", key: repairKey });
    // The repair has skipped an instance that went down in the meantime.
    if (outage.aborted) return;
    const complete = loss === undefined && { unrepairedCrashes: undefined, unrepairedCopies: undefined };
    for (const { name, unrepairedCrashes, unrepairedCopies } of suspects) {
      await mirror.updateInstance(name, (current) => {
        if (current.unrepairedCrashes !== unrepairedCrashes) return undefined;
        return { hasDamagedGraphs: undefined, ...(current.unrepairedCopies === unrepairedCopies && complete) };
      });
    }
    if (loss !== undefined) throw loss;
    const cause = suspects.some((each) => each.unrepairedCrashes !== undefined) ? "a crash" : "a replica copy";
    log.info(
      { ...result, members: suspects.map(({ nodeId }) => nodeId) },
      `repaired Weaviate's indexes after ${cause}`,
    );
  }

  /** Begins with the collections that cannot be searched until then. */
  #repairCollections(
    suspects: readonly Instance[],
    signal: AbortSignal,
  ): ReturnType<RebuildDeps["reconciler"]["repairAll"]> {
    const { pool, mirror, reconciler, counts } = this.#deps;
    const { outage } = pool;
    const hasPassed = ({ uid }: Collection): boolean => suspects.every(({ name }) => pool.hasPassedCheck(name, uid));
    let checked = 0;
    let publishAt = 0;
    const clients = suspects.flatMap(({ name }) => pool.clientOf(name) ?? []);
    return reconciler.repairAll(clients, signal, {
      collections: [...mirror.collectionsByUid.values()].sort(
        (left, right) => Number(hasPassed(left)) - Number(hasPassed(right)),
      ),
      onChecked: (documents) => {
        checked += documents;
        if (performance.now() < publishAt) return;
        publishAt = performance.now() + publishProgressMilliseconds;
        const total = counts.list().reduce((sum, each) => sum + each.documents, 0);
        const progress: RepairProgress = { checked, total: Math.max(checked, total) };
        void this.#publish({ operation: "put", key: repairKey, value: JSON.stringify(progress) });
      },
      onRepaired: async (collection) => {
        if (!outage.aborted && !hasPassed(collection)) await this.#recordCheck(collection, suspects);
      },
    });
  }

  #listUnchecked(crashed: readonly Instance[]): Collection[] {
    const { pool, mirror } = this.#deps;
    const launches = describeLaunches(crashed);
    return [...mirror.collectionsByUid.values()].filter(
      ({ uid }) =>
        mirror.classes.has(uid) &&
        this.#spotChecked.get(uid) !== launches &&
        crashed.some(({ name }) => !pool.hasPassedCheck(name, uid)),
    );
  }

  async #sortBySize(collections: readonly Collection[]): Promise<Collection[]> {
    const sizes = [];
    for (const collection of collections) {
      const prefix = documentKey(collection.uid);
      const { entries } = await this.#deps.store.range({ prefix, limit: largeCollection, keysOnly: true });
      sizes.push({ collection, size: entries.length });
    }
    return sizes.sort((left, right) => left.size - right.size).map(({ collection }) => collection);
  }

  /** @param instances as they were before the check, so that it does not count for a later launch */
  #recordCheck({ uid }: Collection, instances: readonly Instance[]): Promise<void> {
    const { mirror } = this.#deps;
    return mirror.updateClass(uid, ({ checkedLaunches = {} }) => {
      const earlier = Object.entries(checkedLaunches).filter(([name]) => mirror.instances.has(name));
      const added = instances.map(
        ({ name, launch = 0 }) => [name, Math.max(launch, checkedLaunches[name] ?? 0)] as const,
      );
      return { checkedLaunches: Object.fromEntries([...earlier, ...added]) };
    });
  }

  /** A repair does not depend on its progress report. */
  async #publish(operation: Operation): Promise<void> {
    await this.#deps.store.txn({ then: [operation] }).catch(() => undefined);
  }
}

function describeLaunches(instances: readonly Instance[]): string {
  return instances.map(({ name, launch }) => `${name}:${launch}`).join();
}
