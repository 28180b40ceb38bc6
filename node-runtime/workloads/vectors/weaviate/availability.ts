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
  /** If true, each of them may have only a part of the documents, so a read must ask all. Otherwise any one is enough. */
  readonly isPartial: boolean;
}

/** `exact`: a list or a count. `ranking`: a search by keywords or without a graph. `graph`: any other vector search. */
export type ReadKind = "exact" | "ranking" | "graph";

/** After a crash, a collection normally passes its spot check within this time. */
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
  async route({ uid, deadline, allowsStale = false }: CountQuery, kind: ReadKind): Promise<Route> {
    const { pool } = this.#deps;
    const needsGraph = kind === "graph";
    const waitUntil = Date.now() + Math.min(catchUpWaitMilliseconds, (deadline - Date.now()) / 2);
    for (;;) {
      await this.#requireAllShards(uid);
      const current = pool.listCurrent(uid);
      const route = await (needsGraph ? this.#planGraphSearch(uid, current) : this.#plan(uid, current));
      if (route !== undefined) return route;
      const withAnyGraph = needsGraph ? await this.#plan(uid, current) : undefined;
      if (allowsStale || pool.ready.length === 0) return withAnyGraph ?? { clients: pool.ready, isPartial: false };
      const majority = kind === "exact" ? undefined : await this.#planMajority(uid);
      if (majority !== undefined) return majority;
      if (Date.now() >= waitUntil) {
        const state = withAnyGraph === undefined ? "catching up" : "being repaired after a crash";
        const advice = "Retry, or accept stale results with consistency=one. GET /health shows the progress";
        throw new Error(`the collection's replicas are ${state}. ${advice}`);
      }
      await delay(100);
    }
  }

  /**
   * Whether an exact read has a route without waiting.
   * @throws if a shard is down or lost
   */
  async hasCaughtUp(uid: string): Promise<boolean> {
    await this.#requireAllShards(uid);
    return (await this.#plan(uid, this.#deps.pool.listCurrent(uid))) !== undefined;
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

  async #requireAllShards(uid: string): Promise<void> {
    await this.require(uid);
    if (!this.#deps.mirror.incomplete.has(uid)) return;
    throw new Error(
      "the collection has lost a shard. Restore a backup, or write its documents again and POST /admin/cluster/repair. " +
        "To search the remaining documents, set accept_partial_data in that request",
    );
  }

  /**
   * A write is acknowledged by a majority of a shard's replicas, so every majority has it unless a replica is a new copy, or
   * has crashed and not passed a check. That holds before any replica has been compared with etcd, which takes long in a large collection.
   */
  async #planMajority(uid: string): Promise<Route | undefined> {
    const { pool } = this.#deps;
    // Weaviate cannot list the shards during an election, and the caller keeps waiting.
    const shards = await this.#readShards(uid).catch(() => []);
    const sources = new Set<string>();
    for (const { replicas } of shards) {
      const intact = replicas.filter((name) => pool.keepsWrites(name, uid));
      if (2 * intact.length <= replicas.length) return undefined;
      for (const name of intact) sources.add(name);
    }
    if (sources.size === 0) return undefined;
    return { clients: [...sources].flatMap((name) => pool.clientOf(name) ?? []), isPartial: true };
  }

  /** Until the repair, a graph can lack vectors after a crash or a copy. */
  async #planGraphSearch(uid: string, current: readonly string[]): Promise<Route | undefined> {
    const { pool } = this.#deps;
    const intact = current.filter((name) => pool.isIntact(name));
    const best = await this.#plan(uid, intact);
    if (best !== undefined) return best;
    const usable = current.filter((name) => pool.hasUsableGraph(name, uid));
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
