/** The work that one node does for the whole cluster: applying changes, offloading them, and placing replicas. */
import { setTimeout as delay } from "node:timers/promises";
import { Applier } from "./applier.ts";
import type { WeaviateDeps } from "./deps.ts";
import type { ObjectStore } from "./object-store.ts";
import { Offloader } from "./offloader.ts";
import type { Reconciler } from "./reconcile.ts";
import type { Topology } from "./topology.ts";

interface LeaderDeps extends WeaviateDeps {
  readonly objects: ObjectStore;
  readonly reconciler: Reconciler;
  readonly topology: Topology;
}

/** Runs until this node stops leading. @throws if the work has failed and must start again */
export async function lead(deps: LeaderDeps, stop: AbortSignal): Promise<void> {
  const { cluster, objects, topology, log } = deps;
  const term = new AbortController();
  const signal = AbortSignal.any([stop, term.signal]);
  const watchLeadership = async (): Promise<void> => {
    while (cluster.isLeader()) await delay(100, undefined, { signal });
  };
  const placeReplicas = async (): Promise<void> => {
    topology.reset();
    for (let failures = 0; ;) {
      try {
        await topology.reconcile();
        failures = 0;
      } catch (error) {
        failures += 1;
        if (failures % 60 === 10) log.warn({ err: error }, "cannot place Weaviate's replicas; retrying");
      }
      await delay(500, undefined, { signal });
    }
  };
  const offloader = new Offloader(deps, objects, (uid) => topology.isReplicated(uid));
  const tasks = [...(await new Applier({ ...deps, offloader, signal }).start()), watchLeadership(), placeReplicas()];
  try {
    await Promise.race(tasks);
  } finally {
    term.abort();
    await Promise.allSettled(tasks);
  }
}
