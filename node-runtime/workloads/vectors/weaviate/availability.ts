/**
 * Chooses the instances that can answer a read completely. An instance reads its own replica of a shard, or else a random one,
 * and silently leaves a shard out if all of its replicas are down.
 */
import { setTimeout as delay } from "node:timers/promises";
import { LRUCache } from "lru-cache";
import type { CountQuery } from "../local-index/protocol.ts";
import type { WeaviateClient } from "./client.ts";
import type { WeaviateDeps } from "./deps.ts";
import type { ShardReplicas } from "./placement.ts";
import type { Topology } from "./topology.ts";

export interface Route {
  readonly clients: readonly WeaviateClient[];
  /** If true, each of them is current only for some shards, so a read must ask all. Otherwise any one is enough. */
  readonly isPartial: boolean;
}

/** After a restart, a small collection is compared with etcd within this time. */
const catchUpWaitMilliseconds = 5_000;

export class Availability {
  readonly #deps: WeaviateDeps;
  /** By class. */
  readonly #shards: LRUCache<string, ShardReplicas[]>;

  constructor(deps: WeaviateDeps, topology: Pick<Topology, "readShards">) {
    this.#deps = deps;
    this.#shards = new LRUCache({ max: 1_000, ttl: 1_000, fetchMethod: (name) => topology.readShards(name) });
  }

  /** @throws if the result could lack an acknowledged write */
  async route({ uid, deadline, allowsStale = false }: CountQuery, needsGraph: boolean): Promise<Route> {
    const { pool, mirror } = this.#deps;
    const waitUntil = Date.now() + Math.min(catchUpWaitMilliseconds, (deadline - Date.now()) / 2);
    for (;;) {
      await this.require(uid);
      if (mirror.incomplete.has(uid)) {
        throw new Error(
          "the collection has lost a shard. Restore a backup, or write its documents again and POST /admin/cluster/repair. " +
            "To search the remaining documents, set accept_partial_data in that request",
        );
      }
      const current = pool.listCurrent(uid);
      const route = await (needsGraph ? this.#planGraphSearch(uid, current) : this.#plan(uid, current));
      if (route !== undefined) return route;
      const withAnyGraph = needsGraph ? await this.#plan(uid, current) : undefined;
      if (allowsStale || pool.ready.length === 0) return withAnyGraph ?? { clients: pool.ready, isPartial: false };
      if (Date.now() >= waitUntil) {
        const state = withAnyGraph === undefined ? "catching up" : "being repaired after a crash";
        throw new Error(`the collection's replicas are ${state}; retry, or accept stale results with consistency=one`);
      }
      await delay(100);
    }
  }

  /** @throws unless every shard of the collection has a replica that is up */
  async require(uid: string): Promise<void> {
    const { pool, mirror, settings } = this.#deps;
    const { expected } = pool;
    const isDown = (name: string): boolean => pool.readiness(name) === "down";
    const down = expected.filter(({ name }) => isDown(name)).length;
    const replicas = Math.min(settings().weaviate.replicationFactor, expected.length);
    if (mirror.pendingMoves === 0 && down < replicas) return;
    const shards = await this.#readShards(uid);
    const unavailable = shards.filter((shard) => shard.replicas.every(isDown)).length;
    if (unavailable > 0)
      throw new Error(`${unavailable} of the collection's ${shards.length} shards have no replica that is up`);
  }

  /** Until the repair, a graph can lack vectors after a crash or a copy. */
  async #planGraphSearch(uid: string, current: readonly string[]): Promise<Route | undefined> {
    const { pool, mirror } = this.#deps;
    const intact = current.filter((name) => pool.isIntact(name));
    const best = await this.#plan(uid, intact);
    if (best !== undefined) return best;
    const usable = current.filter((name) => mirror.instances.get(name)?.hasDamagedGraphs === undefined);
    const route = await this.#plan(uid, usable);
    if (route === undefined) return undefined;
    // Copies are recorded per instance, so it is not known which replica of a shard is the original.
    const clients = [...new Set([...route.clients, ...usable.flatMap((name) => pool.clientOf(name) ?? [])])];
    return { clients, isPartial: clients.length > 1 };
  }

  /** @param current the instances that may be read */
  async #plan(uid: string, current: readonly string[]): Promise<Route | undefined> {
    const { pool, mirror, settings } = this.#deps;
    const toRoute = (names: readonly string[], isPartial: boolean): Route => ({
      clients: names.flatMap((name) => pool.clientOf(name) ?? []),
      isPartial,
    });
    const { size } = mirror.instances;
    const holdsAll = size > 1 && mirror.pendingMoves === 0 && settings().weaviate.replicationFactor >= size;
    if (current.length === size || holdsAll) return current.length === 0 ? undefined : toRoute(current, false);
    const shards = (await this.#readShards(uid)).map(({ replicas }) => ({
      replicas,
      // No write is acknowledged without a shard's only replica, so only a crash can make it stale.
      sources:
        replicas.length === 1
          ? replicas.filter((name) => current.includes(name) || pool.isIntact(name))
          : current.filter((name) => replicas.includes(name)),
    }));
    if (shards.some(({ sources }) => sources.length === 0)) return undefined;
    const uncertain = shards.filter(({ replicas, sources }) => sources.length < replicas.length);
    const candidates = [...new Set([...current, ...shards.flatMap(({ sources }) => sources)])];
    const complete = candidates.filter((name) => uncertain.every(({ sources }) => sources.includes(name)));
    if (complete.length > 0) return toRoute(complete, false);
    const chosen: string[] = [];
    for (const { sources } of uncertain)
      if (!sources.some((name) => chosen.includes(name))) chosen.push(sources[0] ?? "");
    return toRoute(chosen, true);
  }

  async #readShards(uid: string): Promise<ShardReplicas[]> {
    return (await this.#shards.fetch(this.#deps.mirror.getClassName(uid))) ?? [];
  }
}
