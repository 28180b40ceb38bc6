/** Makes Weaviate's members, replicas and classes follow the cluster. The leader runs `reconcile`; any node can read. */
import { setTimeout as delay } from "node:timers/promises";
import { ApiProblem } from "../../../http/problem.ts";
import { documentKey } from "../layout.ts";
import { recordCopy } from "./index-repair.ts";
import { type ClassDefinition, describeClass, isSuperseded, parseClassName } from "./classes.ts";
import type { WeaviateClient } from "./client.ts";
import type { WeaviateDeps } from "./deps.ts";
import { describeShare, type Plan, planPlacement, type Share, type ShardReplicas, type Step } from "./placement.ts";
import { classesPrefix, incompletePrefix, type Instance, instancesPrefix, pendingMovesKey } from "./records.ts";

/** A copy or a move that Weaviate is carrying out. */
interface Transfer {
  id: string;
  collection: string;
  shard: string;
  type: string;
  sourceNode: string;
  targetNode: string;
  status: { state: string };
}

/** More would compete with searches and writes for the disks. */
const maxTransfers = 8;

/** Below the time limits of the request and of its callers. */
const drainWaitMilliseconds = 10_000;

export class Topology {
  /** Whether replicas were being changed in the leader's last round. True before its first round. */
  isTransferring = true;
  readonly #deps: WeaviateDeps;
  /** The leader's copy of the shards, by class. An entry is dropped while its replicas change. */
  readonly #shards = new Map<string, readonly ShardReplicas[]>();
  /** The transfers that were running in the leader's last round. */
  #transfers: readonly Transfer[] = [];
  /** When each superseded class may be deleted. Reads that began before its replacement still use it. */
  readonly #deleteAt = new Map<string, number>();
  /** The inputs of the last round, if it had nothing to do. */
  #settledInputs = "";

  constructor(deps: WeaviateDeps) {
    this.#deps = deps;
  }

  /** Changes whenever replicas may have to change. */
  get inputs(): string {
    const { mirror, pool, cluster, settings } = this.#deps;
    return JSON.stringify([
      Array.from(mirror.instances.values(), ({ name, state }) => [
        name,
        state,
        pool.readiness(name),
        pool.isCurrent(name),
      ]),
      cluster.members(),
      Array.from(mirror.collectionsByUid.keys(), (uid) => [mirror.getClassName(uid), mirror.classes.get(uid)?.next]),
      settings().weaviate,
      settings().search.ef,
    ]);
  }

  /**
   * Returns the instances that hold a collection, if every member can read references and each shard has enough replicas up.
   * Otherwise etcd must keep the documents. A replica does not count until its transfer has ended.
   */
  listHolders(uid: string, level: "all" | "majority"): WeaviateClient[] | undefined {
    const { pool, cluster, settings, mirror } = this.#deps;
    const members = cluster.members();
    const wanted = Math.min(settings().weaviate.replicationFactor, members.length);
    const className = mirror.getClassName(uid);
    // Weaviate can lose the writes that reach a replica while it moves.
    if (wanted < 3 && this.#transfers.some(({ type, collection }) => type === "MOVE" && collection === className))
      return undefined;
    if (!members.every((id) => pool.expected.some(({ nodeId }) => nodeId === id))) return undefined;
    const shards = this.#selectComplete(this.#shards.get(className) ?? [], this.#transfers);
    const needed = level === "all" ? wanted : Math.floor(wanted / 2) + 1;
    const up = shards.map(({ replicas }) => replicas.filter((name) => pool.serves(name)));
    if (up.length === 0 || up.some((replicas) => replicas.length < needed)) return undefined;
    return [...new Set(up.flat())].flatMap((name) => pool.clientOf(name) ?? []);
  }

  /** Returns an instance's share of each collection that has a class, by UID. */
  async readShares(name: string): Promise<Map<string, Share>> {
    const active = this.#listActive();
    const wanted = active.includes(name)
      ? Math.min(this.#deps.settings().weaviate.replicationFactor, active.length)
      : 0;
    const { shards, transfers } = await this.#readCompleteReplicas();
    return new Map(
      Array.from(
        Map.groupBy(shards, ({ className }) => className),
        ([className, group]) => {
          const isReceiving = transfers.some((each) => each.collection === className && each.targetNode === name);
          return [
            parseClassName(className)?.uid ?? "",
            { ...describeShare(name, group, wanted), className, isReceiving },
          ];
        },
      ),
    );
  }

  /** Reads the shards of all collections, and plans the next steps. */
  async inspect(): Promise<Plan & { shards: ShardReplicas[] }> {
    const shards: ShardReplicas[] = [];
    for (const definition of await this.#listClasses()) {
      if (this.#isInUse(definition.class)) shards.push(...(await this.readShards(definition.class)));
    }
    // The steps include those that wait for an instance to become ready.
    const { steps } = this.#plan(shards, [], () => true);
    return { shards, steps, blocked: this.#plan(shards, []).blocked };
  }

  /** @throws ApiProblem unless the member can be removed without losing a replica that nothing replaces */
  async drain(nodeId: string): Promise<void> {
    const { mirror, pool } = this.#deps;
    const instance = pool.expected.find((each) => each.nodeId === nodeId);
    if (instance === undefined) return;
    const { name } = instance;
    const conflict = (reason: string): ApiProblem =>
      new ApiProblem(
        "conflict",
        `${nodeId} cannot be removed: ${reason}. Start the members that are down, or set force to accept the loss of documents`,
      );
    const rejectUnlisted = (error: unknown): never => {
      throw conflict(`the replicas cannot be listed (${(error as Error).message})`);
    };
    if (!pool.serves(name)) {
      const isLast = ({ replicas }: ShardReplicas): boolean =>
        replicas.includes(name) && !replicas.some((other) => pool.isCurrent(other));
      const count = (await this.#readCompleteReplicas().catch(rejectUnlisted)).shards.filter(isLast).length;
      if (count > 0)
        throw conflict(`it is down, and ${count} of its shards have no other replica that is up and has caught up`);
      return;
    }
    await mirror.updateInstance(name, ({ state }) => (state === "active" ? { state: "draining" } : undefined));
    const deadline = performance.now() + drainWaitMilliseconds;
    while (mirror.instances.has(name) && performance.now() < deadline) await delay(100);
    if (!mirror.instances.has(name)) return;
    const { shards, blocked } = await this.inspect().catch(rejectUnlisted);
    const count = (list: readonly ShardReplicas[]): number =>
      list.filter(({ replicas }) => replicas.includes(name)).length;
    if (count(blocked) > 0) throw conflict(`${count(blocked)} of its replicas have no member to move to`);
    const progress = pool.expected.reduce((sum, { catchUp = 0 }) => sum + catchUp, 0);
    const detail = `${nodeId} still has ${count(shards)} replicas, which are moving to the other members (progress: ${progress}); repeat the request`;
    throw new ApiProblem("member-draining", detail, { headers: { "retry-after": "1" } });
  }

  /** Forgets what another leader may have changed. */
  reset(): void {
    this.#shards.clear();
    this.#settledInputs = "";
    this.isTransferring = true;
  }

  async reconcile(): Promise<void> {
    const { mirror, pool, store } = this.#deps;
    const instances = [...mirror.instances.values()];
    const { inputs } = this;
    if (inputs === this.#settledInputs) return;
    this.#settledInputs = "";
    // A lost voter goes first, because it counts toward Weaviate's quorum.
    for (const instance of instances)
      if (this.#isGone(instance) && pool.readiness(instance.name) === "down") await this.#remove(instance);
    const { classes, hasUnused } = await this.#deleteUnusedClasses();
    const transfers = await this.#listTransfers();
    for (const { class: name } of classes) {
      if (!this.#shards.has(name) || transfers.changed.has(name)) this.#shards.set(name, await this.readShards(name));
    }
    for (const definition of classes) await this.#configure(definition);
    const shards = [...this.#shards.values()].flat();
    const { running } = transfers;
    const behind = instances.flatMap(({ name }) => (pool.isCurrent(name) ? [] : name));
    const { steps, blocked } = this.#plan(shards, behind);
    const isFree = ({ className, shard }: Step): boolean =>
      !running.some((each) => each.collection === className && each.shard === shard);
    const next = steps.filter(isFree);
    this.isTransferring = running.length + next.length > 0;
    const pending = running.length + next.length + blocked.length;
    if (pending !== mirror.pendingMoves)
      await store.txn({ then: [{ operation: "put", key: pendingMovesKey, value: String(pending) }] });
    // A plan that ignores transfers in flight would balance the same imbalance twice.
    if (running.length === 0) for (const step of next.slice(0, maxTransfers)) await this.#start(step);
    for (const instance of instances) {
      const isEmpty = running.length === 0 && !shards.some(({ replicas }) => replicas.includes(instance.name));
      if (isEmpty && (instance.state === "draining" || this.#isGone(instance))) await this.#remove(instance);
    }
    const isRecorded = await this.#recordClasses(classes);
    const isComplete = isRecorded && !hasUnused && classes.length === mirror.collectionsByUid.size;
    if (isComplete && !this.isTransferring) this.#settledInputs = inputs;
  }

  async #readCompleteReplicas(): Promise<{ shards: ShardReplicas[]; transfers: Transfer[] }> {
    const transfers = await this.#readTransfers();
    return { transfers, shards: this.#selectComplete((await this.inspect()).shards, transfers) };
  }

  /** Leaves out the replicas that are gone, and those that are still being filled. */
  #selectComplete(shards: readonly ShardReplicas[], transfers: readonly Transfer[]): ShardReplicas[] {
    const filling = transfers.filter(({ status }) => !["DEHYDRATING", "READY"].includes(status.state));
    return shards.map(({ className, shard, replicas }) => {
      const isComplete = (name: string): boolean =>
        (this.#deps.mirror.instances.get(name)?.state ?? "retired") !== "retired" &&
        !filling.some((each) => each.collection === className && each.shard === shard && each.targetNode === name);
      return { className, shard, replicas: replicas.filter(isComplete) };
    });
  }

  async #readTransfers(): Promise<Transfer[]> {
    return (await this.#rest<Transfer[] | null>("GET", "replication/replicate/list")) ?? [];
  }

  #plan(
    shards: readonly ShardReplicas[],
    behind: readonly string[],
    isReady = (instance: Instance): boolean => this.#isReady(instance),
  ): Plan {
    const { mirror, settings } = this.#deps;
    const ready = new Set([...mirror.instances.values()].filter(isReady).map(({ name }) => name));
    return planPlacement({
      shards,
      existing: new Set(mirror.instances.keys()),
      ready,
      behind: new Set(behind),
      active: this.#listActive(),
      replicationFactor: settings().weaviate.replicationFactor,
    });
  }

  #isReady({ name, state }: Instance): boolean {
    return state !== "joining" && this.#deps.pool.readiness(name) === "ready";
  }

  #listActive(): string[] {
    // A joining instance may already have been given replicas of a new class.
    const stays = (instance: Instance): boolean => instance.state !== "draining" && !this.#isGone(instance);
    return [...this.#deps.mirror.instances.values()].filter(stays).map(({ name }) => name);
  }

  #isGone({ state, nodeId }: Instance): boolean {
    return state === "retired" || !this.#deps.cluster.members().includes(nodeId);
  }

  #isInUse(className: string): boolean {
    const { mirror } = this.#deps;
    const { uid = "" } = parseClassName(className) ?? {};
    return mirror.collectionsByUid.has(uid) && mirror.getClassName(uid) === className;
  }

  #rest<Response>(method: string, path: string, body?: object): Promise<Response> {
    return this.#deps.pool.use((client) => client.rest<Response>(method, path, body));
  }

  #listClasses(): Promise<ClassDefinition[]> {
    return this.#deps.pool.use((client) => client.listClasses());
  }

  async readShards(className: string): Promise<ShardReplicas[]> {
    type Response = { shardingState: { shards: Omit<ShardReplicas, "className">[] } };
    const { shardingState } = await this.#rest<Response>("GET", `replication/sharding-state?collection=${className}`);
    return shardingState.shards
      .map((shard) => ({ ...shard, className }))
      .sort((left, right) => (left.shard < right.shard ? -1 : 1));
  }

  /** A class outlives its collection until the references to its objects have been deleted too. */
  async #deleteUnusedClasses(): Promise<{ classes: ClassDefinition[]; hasUnused: boolean }> {
    const { store, mirror, settings } = this.#deps;
    const all = await this.#listClasses();
    const classes = all.filter((definition) => this.#isInUse(definition.class));
    let hasUnused = false;
    for (const { class: name } of all) {
      const { uid, generation = 0 } = parseClassName(name) ?? {};
      if (uid === undefined || classes.some((each) => each.class === name)) continue;
      this.#shards.delete(name);
      if (generation === mirror.classes.get(uid)?.next?.generation && mirror.collectionsByUid.has(uid)) continue;
      hasUnused = true;
      if (isSuperseded(generation, mirror.classes.get(uid))) {
        const grace = generation < mirror.getClass(uid).generation ? settings().weaviate.offloadAfter : 0;
        this.#deleteAt.set(name, this.#deleteAt.get(name) ?? performance.now() + grace);
        if (performance.now() < (this.#deleteAt.get(name) ?? 0)) continue;
      } else if (!(await this.#isDropped(uid))) continue;
      await this.#rest("DELETE", `schema/${name}`);
      this.#deleteAt.delete(name);
    }
    for (const uid of Array.from(mirror.classes.keys())) {
      if (!mirror.collectionsByUid.has(uid) && !all.some((each) => parseClassName(each.class)?.uid === uid))
        await store.txn({ then: [{ operation: "delete", key: classesPrefix + uid }] });
    }
    return { classes, hasUnused };
  }

  async #isDropped(uid: string): Promise<boolean> {
    const { store, mirror } = this.#deps;
    const { entries, revision } = await store.range({ prefix: documentKey(uid), keysOnly: true, limit: 1 });
    await mirror.seen.reach(revision, AbortSignal.timeout(10_000));
    return entries.length === 0 && !mirror.collectionsByUid.has(uid);
  }

  /**
   * Records the settings of the classes that an earlier release has created.
   * @returns false if etcd has rejected that, for example because it is full
   */
  async #recordClasses(classes: readonly ClassDefinition[]): Promise<boolean> {
    const { mirror } = this.#deps;
    try {
      for (const definition of classes) {
        const { uid = "" } = parseClassName(definition.class) ?? {};
        if (!mirror.classes.has(uid) && this.#isInUse(definition.class))
          await mirror.registerClass(uid, describeClass(definition));
      }
      return true;
    } catch {
      return false;
    }
  }

  /**
   * Deletes the finished transfers, and those that cannot finish.
   * @returns `changed`: the classes that had any
   */
  async #listTransfers(): Promise<{ running: Transfer[]; changed: Set<string> }> {
    const { pool, mirror } = this.#deps;
    const all = await this.#readTransfers();
    const running: Transfer[] = [];
    for (const transfer of all) {
      const isOver = ["READY", "CANCELLED"].includes(transfer.status.state);
      const isStuck = [transfer.sourceNode, transfer.targetNode].some((name) => pool.readiness(name) === "down");
      if (!isOver && !isStuck) running.push(transfer);
      else {
        pool.reportOutage();
        this.#shards.delete(transfer.collection);
        await recordCopy(mirror, transfer.targetNode);
        await this.#rest("POST", "replication/replicate/force-delete", { id: transfer.id });
      }
    }
    this.#transfers = running;
    return { running, changed: new Set(all.map(({ collection }) => collection)) };
  }

  /** Weaviate's factor is the least number of replicas that it lets a shard have. */
  async #configure(definition: ClassDefinition): Promise<void> {
    const { weaviate, search } = this.#deps.settings();
    const { class: name, replicationConfig, vectorIndexConfig } = definition;
    const counts = this.#shards.get(name)?.map(({ replicas }) => replicas.length) ?? [];
    const factor = Math.max(1, Math.min(weaviate.replicationFactor, this.#listActive().length, ...counts));
    const ef = vectorIndexConfig.ef === undefined ? undefined : search.ef;
    if (factor === replicationConfig.factor && ef === vectorIndexConfig.ef) return;
    await this.#rest("PUT", `schema/${name}`, {
      ...definition,
      replicationConfig: { ...replicationConfig, factor },
      vectorIndexConfig: { ...vectorIndexConfig, ef },
    });
  }

  async #start(step: Step): Promise<void> {
    const { log, mirror, store } = this.#deps;
    const { className: collection, shard, type } = step;
    const scale = (actions: object): Promise<unknown> =>
      this.#rest("POST", "replication/scale", {
        planId: crypto.randomUUID(),
        collection,
        shardScaleActions: { [shard]: actions },
      });
    log.info(step, "changing the replicas of a shard");
    this.#shards.delete(collection);
    if (type === "CREATE") {
      log.error(step, "all replicas of a shard are lost, so it continues without its documents");
      const key = incompletePrefix + (parseClassName(collection)?.uid ?? "");
      await store.txn({ then: [{ operation: "put", key, value: "" }] });
      // The repair that follows lists the lost documents, and keeps the alert firing.
      await recordCopy(mirror, step.target);
      await scale({ addNodes: { [step.target]: "" } });
    } else if (type === "REMOVE") await scale({ removeNodes: [step.source] });
    else {
      const transfer = { collection, shard, type, sourceNode: step.source, targetNode: step.target };
      await this.#rest("POST", "replication/replicate", transfer);
    }
  }

  async #remove({ name }: Instance): Promise<void> {
    const { pool, config, store, mirror, log } = this.#deps;
    if (!mirror.instances.has(name)) return;
    await pool.changePeer({ type: "RemovePeer", name }, config().vectors.weaviate.raftPort);
    const { revision } = await store.txn({ then: [{ operation: "delete", key: instancesPrefix + name }] });
    await mirror.seen.reach(revision, AbortSignal.timeout(10_000));
    log.info({ instance: name }, "removed an instance from Weaviate's cluster");
  }
}
