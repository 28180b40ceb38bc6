/** The work that one node does for the whole cluster: applying changes, offloading them, placing replicas, and repairs. */
import { setTimeout as delay } from "node:timers/promises";
import { Applier } from "./applier.ts";
import { IndexRepair } from "./index-repair.ts";
import { Offloader } from "./offloader.ts";
import { type RebuildDeps, Rebuilder } from "./rebuild.ts";
import { repeat } from "./repeat.ts";
import type { Topology } from "./topology.ts";

export interface LeaderDeps extends RebuildDeps {
  readonly topology: Topology;
}

/**
 * Runs until this node stops leading.
 * @throws if the work has failed and must start again
 */
export async function lead(deps: LeaderDeps, stop: AbortSignal): Promise<void> {
  const { cluster, objects, topology, log } = deps;
  const term = new AbortController();
  const signal = AbortSignal.any([stop, term.signal]);
  const watchLeadership = async (): Promise<void> => {
    while (cluster.isLeader()) await delay(100, undefined, { signal });
  };
  topology.reset();
  const offloader = new Offloader(deps, objects, (uid, level) => topology.listHolders(uid, level));
  const rebuilder = new Rebuilder(deps);
  const repair = new IndexRepair(deps);
  const tasks = [
    ...(await Applier.start({ ...deps, offloader, signal })),
    watchLeadership(),
    repeat("place Weaviate's replicas", () => topology.reconcile(), { log, signal }),
    repeat("rebuild collections", () => rebuilder.run(signal), { log, signal }),
    repeat("check collections after a crash", () => repair.spotCheckAll(signal), { log, signal, maxBackoff: 10_000 }),
    // Each attempt reads all documents.
    repeat("repair Weaviate's indexes", () => repair.repairAll(topology.isTransferring, signal), {
      log,
      signal,
      maxBackoff: 600_000,
    }),
  ];
  try {
    await Promise.race(tasks);
  } finally {
    term.abort();
    await Promise.allSettled(tasks);
  }
}
