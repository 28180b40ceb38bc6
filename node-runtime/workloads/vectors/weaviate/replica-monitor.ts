/**
 * Tracks the copies that this member should hold and does not. Weaviate cannot tell: an instance is ready before it has caught
 * up, and even a write at level ALL skips the replicas that gossip has lost.
 */
import { Loop } from "../../../common/loop.ts";
import type { Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
import type { Availability } from "./availability.ts";
import type { WeaviateClient } from "./client.ts";
import type { Counts } from "./counts.ts";
import type { LocalInstance } from "./local-instance.ts";
import type { Share } from "./placement.ts";
import { ReplicaCheck, type ReplicaCheckDeps } from "./replica-check.ts";
import type { Topology } from "./topology.ts";

interface ReplicaMonitorDeps extends ReplicaCheckDeps {
  readonly local: LocalInstance;
  readonly counts: Counts;
  readonly topology: Topology;
  readonly availability: Availability;
}

const roundMilliseconds = 500;
const publishProgressMilliseconds = 10_000;

export class ReplicaMonitor {
  readonly #deps: ReplicaMonitorDeps;
  /** By UID. */
  readonly #checks = new Map<string, ReplicaCheck>();
  /** By UID. */
  #shares = new Map<string, Share>();
  /** What the shares were read for. Empty while replicas change. */
  #shareInputs = "";
  #launches = 0;
  #watchedSince = 0;
  /** A replica may receive a write just after a majority has, so changes are checked one round later. */
  #applied = 0;
  /** The changes up to this revision have been checked. */
  #checked = 0;
  /** Once a member has caught up, its etcd's copy of a document counts. A write that Weaviate delivers late then changes nothing. */
  #state: "unknown" | "catching-up" | "caught-up" = "unknown";
  /** An estimate of the documents in the replicas that have not been copied yet. */
  #awaited = 0;
  #diskBytes = 0;
  #progress = 0;
  #publishAt = 0;
  #failure: string | undefined;

  constructor(deps: ReplicaMonitorDeps) {
    this.#deps = deps;
    deps.mirror.onDocument = (uid, id, revision) => this.#checks.get(uid)?.changed.set(id, revision);
  }

  start(): Loop[] {
    const onError = (error: unknown): void => {
      this.#failure = (error as Error).message;
    };
    return [
      new Loop({ round: (signal) => this.check(signal).then(() => roundMilliseconds), onError }),
      new Loop({ round: () => this.publish().then(() => roundMilliseconds / 2), onError: () => undefined }),
    ];
  }

  report(): Omit<Redundancy, "acceptsWrites"> {
    const progress = this.#progress;
    const cause = this.#failure === undefined ? "" : ` (last error: ${this.#failure})`;
    const comparing = `its replicas are being compared with etcd${cause}`;
    const unconfirmed = { missingCopies: null, progress, reason: this.#findObstacle() ?? comparing };
    if (this.#isUnknown()) return unconfirmed;
    let missingCopies = this.#awaited;
    for (const { missing } of this.#checks.values())
      for (const { isOffloaded } of missing.values())
        if (isOffloaded || this.#state !== "caught-up") missingCopies += 1;
    if (missingCopies > 0) {
      const reason = this.#awaited > 0 ? "replicas still have to be copied to it" : "its replicas are catching up";
      return { missingCopies, progress, reason: reason + cause };
    }
    // Reads avoid a replica until its purge ends, so the other members cannot rely on it yet.
    if ([...this.#checks.values()].some(({ needsPurge }) => needsPurge)) return unconfirmed;
    const losses = [...this.#deps.mirror.collectionsByUid.values()].filter(
      ({ uid }) => (this.#checks.get(uid)?.lost.size ?? 0) > 0 || this.#shares.get(uid)?.hasLostShards === true,
    );
    if (losses.length === 0) return { missingCopies };
    const names = losses.map(({ name }) => name).join(", ");
    const reason = `documents are lost in these collections: ${names}; POST /admin/cluster/repair lists them`;
    return { missingCopies, reason };
  }

  /** Runs one round. If it fails, for example because another member is down, the last result remains valid. */
  async check(signal: AbortSignal): Promise<void> {
    const { local, mirror, pool, availability } = this.#deps;
    for (const uid of this.#checks.keys()) if (!mirror.collectionsByUid.has(uid)) this.#checks.delete(uid);
    if (this.#launches !== local.launches) {
      this.#checks.clear();
      this.#launches = local.launches;
      this.#state = "unknown";
      this.#shareInputs = "";
    }
    const client = pool.clientOf(local.name);
    if (client === undefined || this.#findObstacle() !== undefined) return;
    const applied = this.#state === "unknown" ? mirror.applied.value : this.#applied;
    this.#applied = mirror.applied.value;
    // An instance without a Raft leader cannot list its shards, and is the most likely one to miss writes.
    const hasShares = await this.#readShares().then(
      () => true,
      (error: unknown) => {
        if (this.#state === "unknown") throw error;
        return false;
      },
    );
    await this.#verifyShards(client, signal);
    for (const [uid, check] of this.#checks) {
      if (check.changed.size + check.missing.size === 0) continue;
      await availability.require(uid);
      await check.checkChanges(client, applied, signal);
    }
    if (hasShares) this.#checked = applied;
    const checks = [...this.#checks.values()];
    if (this.#state !== "caught-up")
      this.#state = checks.some(({ missing }) => missing.size > 0) ? "catching-up" : "caught-up";
    this.#failure = undefined;
    for (const check of checks) {
      await check.repair(signal);
      if (check.needsPurge && this.#state === "caught-up") await check.purge(client, signal);
    }
  }

  /** Tells the other nodes whether they can rely on this instance. */
  async publish(): Promise<void> {
    const { local, mirror, pool, now } = this.#deps;
    const { name } = local;
    if (this.#findObstacle() !== undefined) this.#state = "unknown";
    const isUnknown = this.#isUnknown();
    const stale = [...mirror.collectionsByUid.keys()].filter((uid) => {
      const check = this.#checks.get(uid);
      return (
        this.#shares.get(uid)?.isReceiving === true || check?.needsPurge === true || (check?.missing.size ?? 0) > 0
      );
    });
    const isBehind = isUnknown || stale.length > 0;
    const freshness = {
      catchUp: isBehind ? this.#progress : undefined,
      staleCollections: isBehind && !isUnknown ? stale : undefined,
      checked: this.#checked,
    };
    pool.own = { name, ...freshness };
    const record = mirror.instances.get(name);
    if (record === undefined) return;
    const skipped = mirror.skipped[name] ?? 0;
    const isUrgent =
      isBehind !== (record.catchUp !== undefined) ||
      String(freshness.staleCollections) !== String(record.staleCollections) ||
      ((record.checked ?? 0) < skipped && skipped <= this.#checked);
    if (!isUrgent && (record.catchUp === freshness.catchUp || now() < this.#publishAt)) return;
    this.#publishAt = now() + publishProgressMilliseconds;
    await mirror.updateInstance(name, () => freshness);
  }

  #isUnknown(): boolean {
    const hasRestarted = this.#launches !== this.#deps.local.launches;
    return this.#findObstacle() !== undefined || this.#state === "unknown" || hasRestarted;
  }

  #findObstacle(): string | undefined {
    const { local, mirror, pool, nodeId } = this.#deps;
    if (!pool.serves(local.name)) return local.obstacle ?? "Weaviate is starting";
    if (mirror.importer !== undefined) return `${mirror.importer} is importing the documents into Weaviate`;
    // Until its predecessor is removed, Weaviate's Raft tolerates no further failure.
    const isJoining = [...mirror.instances.values()].some(
      (each) => each.nodeId === nodeId && (each.state === "joining" || each.state === "retired"),
    );
    return isJoining ? "Weaviate is joining its cluster" : undefined;
  }

  async #readShares(): Promise<void> {
    const { local, mirror, topology, counts } = this.#deps;
    const inputs = `${topology.inputs} ${mirror.movesRevision}`;
    if (inputs === this.#shareInputs) return;
    const shares = await topology.readShares(local.name);
    let awaited = 0;
    for (const [uid, { className, held, awaitedFraction, hasLostShards }] of shares) {
      const before = this.#shares.get(uid) ?? { className, held, hasLostShards };
      const isRecreated = before.hasLostShards && !hasLostShards;
      if (before.className !== className) {
        // The leader has verified all replicas of a rebuilt class.
        const check = this.#checks.get(uid);
        if (check !== undefined && check.verifiedShards.length > 0) check.verifiedShards = held;
      } else if (isRecreated || held.some((shard) => !before.held.includes(shard))) this.#state = "unknown";
      if (awaitedFraction === 0) continue;
      const count = counts.list().find(({ collection }) => collection.uid === uid)?.documents ?? 0;
      awaited += Math.max(1, Math.ceil(count * awaitedFraction));
    }
    this.#shares = shares;
    this.#awaited = awaited;
    const isReceiving = [...shares.values()].some((share) => share.isReceiving);
    if (isReceiving) {
      const bytes = await local.measureDiskUsage();
      this.#progress += Math.max(0, Math.floor((bytes - this.#diskBytes) / 1_024));
      this.#diskBytes = bytes;
    }
    const isSettled = !isReceiving && mirror.pendingMoves === 0 && shares.size === mirror.collectionsByUid.size;
    this.#shareInputs = isSettled ? inputs : "";
  }

  async #verifyShards(client: WeaviateClient, signal: AbortSignal): Promise<void> {
    const { mirror, availability } = this.#deps;
    // A new watch has skipped changes.
    if (this.#watchedSince !== mirror.watchedSince)
      for (const check of this.#checks.values()) check.verifiedShards = [];
    this.#watchedSince = mirror.watchedSince;
    for (const [uid, { held, hasLostShards }] of this.#shares) {
      const collection = mirror.collectionsByUid.get(uid);
      if (collection === undefined || held.length === 0 || hasLostShards) {
        this.#checks.delete(uid);
        continue;
      }
      const check =
        this.#checks.get(uid) ?? new ReplicaCheck(this.#deps, collection, (count) => (this.#progress += count));
      const isNewCollection = !this.#checks.has(uid) && this.#state !== "unknown";
      this.#checks.set(uid, check);
      if (held.some((shard) => !check.verifiedShards.includes(shard))) {
        check.needsPurge ||= !isNewCollection;
        await availability.require(uid);
        await check.checkAll(client, signal);
      }
      check.verifiedShards = held;
    }
  }
}
