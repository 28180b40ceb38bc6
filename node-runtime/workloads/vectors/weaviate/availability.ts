/** Weaviate silently leaves a shard out of a search if all of its replicas are down. This check makes such a search fail. */
import { LRUCache } from "lru-cache";
import type { WeaviateDeps } from "./deps.ts";
import { toClassName } from "./objects.ts";
import type { ShardReplicas } from "./placement.ts";
import type { Topology } from "./topology.ts";

export class Availability {
  readonly #deps: WeaviateDeps;
  /** By UID. */
  readonly #shards: LRUCache<string, ShardReplicas[]>;

  constructor(deps: WeaviateDeps, topology: Topology) {
    this.#deps = deps;
    this.#shards = new LRUCache({
      max: 1_000,
      ttl: 1_000,
      fetchMethod: (uid) => topology.readShards(toClassName(uid)),
    });
  }

  /** Like {@link require}, but also fails if an empty shard has replaced a lost one. */
  async requireComplete(uid: string): Promise<void> {
    await this.require(uid);
    if (!this.#deps.mirror.incomplete.has(uid)) return;
    throw new Error(
      "the collection has lost a shard. Restore a backup, or write its documents again and POST /admin/cluster/repair. " +
        "To search the remaining documents, set accept_partial_data in that request",
    );
  }

  /** @throws unless every shard of the collection has a replica that is up */
  async require(uid: string): Promise<void> {
    const { pool, mirror, settings } = this.#deps;
    const { expected } = pool;
    const isDown = (name: string): boolean => pool.readiness(name) === "down";
    const down = expected.filter(({ name }) => isDown(name)).length;
    const replicas = Math.min(settings().weaviate.replicationFactor, expected.length);
    if (mirror.pendingMoves === 0 && down < replicas) return;
    const shards = (await this.#shards.fetch(uid)) ?? [];
    const unavailable = shards.filter((shard) => shard.replicas.every(isDown)).length;
    if (unavailable > 0)
      throw new Error(`${unavailable} of the collection's ${shards.length} shards have no replica that is up`);
  }
}
