/**
 * The engine of a cluster. etcd orders and commits every write, and keeps a reference to each document. Weaviate stores,
 * replicates and searches the documents. docs/grape.md, "Storage and consistency", has the guarantees.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { weaviate } from "@quorumkit/schema/internal/workloads/vectors/engine.ts";
import type { Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
import type { JsonParts } from "../../../http/send-json.ts";
import type { HealthCheck } from "../../../common/health-check.ts";
import { Loop } from "../../../common/loop.ts";
import { countMemory } from "../../../common/progress.ts";
import { GrpcError, status } from "../../../grpc/status.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { StoreUnavailableError } from "../../../store/errors.ts";
import { importDirectory, type Offload, offloadedStore, type ReferencedValue } from "../../../store/offloaded-store.ts";
import type { Limitation, ShardLayout, WorkloadContext } from "../../workload.ts";
import type { Shortage } from "../capacity.ts";
import type { IndexedCollection, VectorEngine } from "../engine.ts";
import { documentsPrefix, parseDocumentKey } from "../layout.ts";
import type {
  CountQuery,
  GraphShape,
  IndexQuery,
  IndexStats,
  IndexTotals,
  ListQuery,
} from "../local-index/protocol.ts";
import { indexUnavailable, searchTimedOut, vectorProblem } from "../problems.ts";
import type { VectorSettings } from "../settings.ts";
import type { DocumentView } from "../types.ts";
import { Availability } from "./availability.ts";
import { latestFormat } from "./classes.ts";
import { Counts } from "./counts.ts";
import { readLatest } from "./entries.ts";
import { lead, type LeaderDeps } from "./leader.ts";
import { findLimitation } from "./limitation.ts";
import { LocalInstance } from "./local-instance.ts";
import { Mirror } from "./mirror.ts";
import { ObjectStore } from "./object-store.ts";
import type { Version } from "./objects.ts";
import { InstancePool } from "./pool.ts";
import { Queries } from "./queries.ts";
import { Reconciler } from "./reconcile.ts";
import { describeRejections, maxRejections } from "./rejections.ts";
import { ReplicaMonitor } from "./replica-monitor.ts";
import { describeShards } from "./shards.ts";
import { Topology } from "./topology.ts";

/** A change that has waited this long shows that Weaviate does not accept writes. */
const maxLagMilliseconds = 60_000;

/** No member may stop while a change has waited this long. */
const stalledMilliseconds = 10_000;

/** How long a new cluster waits for all configured members. Copying replicas to them later would take longer. */
const memberWaitMilliseconds = 60_000;

export class WeaviateEngine implements VectorEngine {
  readonly name = "weaviate";
  readonly offload: Offload = { read: (values) => this.#readValues(values), admit: () => this.#admit() };
  readonly #deps: LeaderDeps;
  readonly #startup: WorkloadContext["startup"];
  readonly #local: LocalInstance | undefined;
  readonly #queries: Queries;
  readonly #counts: Counts;
  readonly #replicas: ReplicaMonitor | undefined;
  readonly #stop = new AbortController();
  readonly #loops: Loop[] = [];
  #isStarted = false;
  #isStoreFull = false;
  #importProgress = "";

  constructor(
    { nodeId, config, cluster, log, rawStore: store, startup }: WorkloadContext,
    settings: () => VectorSettings,
    onDropped: () => void,
  ) {
    const mirror = new Mirror(store, log, onDropped);
    const deps = { nodeId, config, cluster, log, store, settings, mirror, pool: new InstancePool(mirror, nodeId) };
    const objects = new ObjectStore(deps);
    const topology = new Topology(deps);
    const availability = new Availability(deps, topology);
    const counts = new Counts(deps);
    const local = weaviate.settings(config()).managed ? new LocalInstance(deps) : undefined;
    this.#deps = { ...deps, objects, topology, counts, reconciler: new Reconciler(deps, objects) };
    this.#startup = startup;
    this.#local = local;
    this.#counts = counts;
    this.#queries = new Queries({
      ...deps,
      availability,
      documents: offloadedStore(store, documentsPrefix, this.offload),
    });
    this.#replicas = local && new ReplicaMonitor({ ...this.#deps, local, availability, now: () => performance.now() });
  }

  get revision(): number {
    return this.#deps.mirror.seen.value;
  }

  get formatVersion(): number {
    return this.#local?.formatVersion ?? latestFormat;
  }

  get version(): string | undefined {
    return this.#local?.version;
  }

  get isOpen(): boolean {
    return this.#deps.pool.ready.length > 0;
  }

  get failure(): string | null {
    const { mirror } = this.#deps;
    if (!this.isOpen) return "no Weaviate instance is ready";
    return mirror.lag > maxLagMilliseconds ? `Weaviate does not accept writes: ${this.#explainLag()}` : mirror.failure;
  }

  get collections(): ReadonlyMap<string, IndexedCollection> {
    return this.#deps.mirror.collections;
  }

  get aliases(): ReadonlyMap<string, string> {
    return this.#deps.mirror.aliases;
  }

  /** @throws ApiProblem, so that writes do not pile up in etcd while Weaviate cannot take them */
  get totals(): IndexTotals {
    const { failure } = this;
    if (failure !== null) throw indexUnavailable(failure);
    return this.#counts.totals;
  }

  /** Waits without a time limit, because large shards take long to load. */
  async start(): Promise<void> {
    const { mirror, pool } = this.#deps;
    const { signal, report } = this.#startup;
    try {
      mirror.start();
      await mirror.seen.reach(1, signal);
      pool.start();
      await this.#local?.start();
      this.#startLoops();
      const waitUntilReady = async (): Promise<void> => {
        for (let obstacle; (obstacle = this.#findObstacle()) !== undefined;) {
          report(obstacle);
          await delay(100, undefined, { signal });
        }
      };
      await countMemory("MiB loaded by Weaviate", () => this.#local?.measureMemory() ?? 0, waitUntilReady());
      this.#isStarted = true;
    } catch (error) {
      await this.stop();
      throw signal.aborted ? signal.reason : error;
    }
  }

  async stop(): Promise<void> {
    const { mirror, pool } = this.#deps;
    this.#stop.abort();
    // Weaviate takes seconds to stop. Meanwhile a leader keeps applying changes through the other instances.
    await this.#local?.stop();
    const closing = this.#loops.map((loop) => loop.close());
    await pool.stop();
    await Promise.all(closing);
    await mirror.stop();
  }

  configure(): void {
    // The leader's next round applies the settings.
  }

  reach(revision: number, signal?: AbortSignal): Promise<void> {
    return this.#deps.mirror.seen.reach(revision, signal);
  }

  async awaitIndexed(revision: number): Promise<void> {
    const signal = AbortSignal.any([this.#stop.signal, AbortSignal.timeout(maxLagMilliseconds)]);
    await this.#deps.mirror.awaitApplied(revision, signal).catch(() => {
      const detail = `the write is stored, but Weaviate has not accepted it yet, so searches may miss it: ${this.#explainLag()}`;
      throw vectorProblem("index-unavailable", detail, { members: { outcome: "unknown" } });
    });
  }

  requireWritable(uid: string, hidesIds: boolean): void {
    const rejections = this.#deps.mirror.rejected.get(uid);
    if (rejections === undefined || rejections.size < maxRejections) return;
    throw vectorProblem(
      "index-unavailable",
      `the collection accepts no writes, because ${describeRejections(rejections, hidesIds)}`,
    );
  }

  requireAccepted(uid: string, ids: readonly string[]): void {
    const own = [...(this.#deps.mirror.rejected.get(uid) ?? [])].filter(([id]) => ids.includes(id));
    if (own.length === 0) return;
    throw vectorProblem("index-unavailable", `the write is stored, but ${describeRejections(new Map(own))}`);
  }

  search(query: IndexQuery): Promise<JsonParts> {
    return this.#queries.search(query).catch(rethrow);
  }

  list(query: ListQuery, view: DocumentView): Promise<{ documents: JsonParts; last: string | null }> {
    return this.#queries.list(query, view).catch(rethrow);
  }

  listRevisions(query: ListQuery): Promise<Version[]> {
    return this.#queries.listVersions(query).catch(rethrow);
  }

  count(query: CountQuery): Promise<number> {
    return this.#queries.count(query).catch(rethrow);
  }

  getShape(uid: string): GraphShape | null {
    return this.#counts.getShape(uid);
  }

  async countExisting(uid: string, ids: readonly string[]): Promise<number> {
    await this.#counts.refresh(true).catch(rethrow);
    const documents = ids.map((id) => ({ id }));
    return (await readLatest(this.#deps.store, uid, documents)).filter(Boolean).length;
  }

  async stats(exact: boolean): Promise<IndexStats> {
    await this.#counts.refresh(exact).catch(rethrow);
    return { collections: this.#counts.list(), diskBytes: (await this.#local?.measureDiskUsage()) ?? 0, events: [] };
  }

  async repair(acceptPartialData = false): Promise<{ checked: number; repaired: number }> {
    const { revision } = this;
    if (acceptPartialData)
      for (const uid of this.#deps.mirror.incomplete) await this.#deps.reconciler.allowSearches(uid, revision);
    const { loss, ...result } = await this.#deps.reconciler.repairAll(this.#deps.pool.ready, this.#stop.signal);
    if (loss !== undefined) throw loss;
    return result;
  }

  async shards(): Promise<ShardLayout> {
    await this.#counts.refresh(true).catch(rethrow);
    const plan = await this.#deps.topology.inspect().catch(rethrow);
    return describeShards(this.#deps, plan, this.#counts.list()).catch(rethrow);
  }

  async drain(nodeId: string): Promise<void> {
    // Without the records, the member would seem to hold nothing.
    if (!this.#isStarted)
      throw indexUnavailable("this node does not know the replicas yet, because it is still starting");
    await this.#deps.topology.drain(nodeId);
  }

  redundancy(): Redundancy {
    const { mirror } = this.#deps;
    const copies = this.#replicas?.report() ?? { missingCopies: 0 };
    // In the rolling update that enables Weaviate, no leader applies changes until the last member has restarted.
    const isEnabling = mirror.applied.value === 0 && mirror.writeFailure === undefined;
    if (this.isOpen && (mirror.lag < stalledMilliseconds || isEnabling || this.#isStoreFull))
      return { ...copies, acceptsWrites: true };
    return { ...copies, acceptsWrites: false, reason: `Weaviate does not accept writes: ${this.#explainLag()}` };
  }

  limitation(): Limitation | undefined {
    return findLimitation(this.#deps);
  }

  remoteShortage(): Shortage | undefined {
    const { pool, nodeId } = this.#deps;
    const full = pool.expected.find(
      (each) => each.diskFull && each.nodeId !== nodeId && pool.readiness(each.name) !== "down",
    );
    return (
      full && {
        reason: "disk",
        detail: `the data disk of ${full.nodeId} is nearly full; free disk space or grow the volume`,
      }
    );
  }

  checkReplicas(): HealthCheck {
    const { pool, mirror } = this.#deps;
    const down = pool.expected.filter(({ name }) => pool.readiness(name) !== "ready").map(({ nodeId }) => nodeId);
    const name = "vector_replicas";
    if (down.length > 0) return { name, status: "degraded", reason: `Weaviate is not ready on ${down.join(", ")}` };
    const affected = [...mirror.rejected.keys()].flatMap((uid) => mirror.collectionsByUid.get(uid)?.name ?? []);
    if (affected.length > 0) {
      const reason = `Weaviate rejects documents of these collections: ${affected.join(", ")}; searches miss them`;
      return { name, status: "degraded", reason };
    }
    const limitation = this.limitation();
    if (limitation !== undefined) return { name, status: "degraded", reason: limitation.reason };
    if (mirror.pendingMoves > 0) {
      const reason = `${mirror.pendingMoves} replicas still have to be copied, moved or removed`;
      return { name, status: "degraded", reason };
    }
    const targets = pool.expected.filter((each) => each.unrepairedCopies !== undefined).map(({ nodeId }) => nodeId);
    if (targets.length === 0) {
      const behind = pool.expected.filter((each) => !pool.isCurrent(each.name)).map(({ nodeId }) => nodeId);
      if (behind.length > 0)
        return { name, status: "degraded", reason: `the replicas on ${behind.join(", ")} are catching up` };
      for (const collection of mirror.collectionsByUid.values()) {
        const { failure } = mirror.classes.get(collection.uid) ?? {};
        if (failure !== undefined)
          return { name, status: "degraded", reason: `collection ${collection.name} cannot be rebuilt: ${failure}` };
      }
      return { name, status: "healthy" };
    }
    const reason = `replicas were copied to ${targets.join(", ")}, and the leader's repair has not completed`;
    return { name, status: "degraded", reason };
  }

  #explainLag(): string {
    const { mirror, pool } = this.#deps;
    if (!this.isOpen) return this.#local?.obstacle ?? "no instance is ready";
    if (this.#isStoreFull) return "etcd rejects writes";
    const down = pool.expected.filter(({ name }) => !pool.serves(name)).map(({ nodeId }) => nodeId);
    const cause =
      mirror.writeFailure ?? `a change has waited for ${Math.round(mirror.lag / 1_000)} s without a response`;
    return down.length === 0 ? cause : `${cause}; Weaviate is not ready on ${down.join(", ")}`;
  }

  #findObstacle(): string | undefined {
    const { mirror } = this.#deps;
    const obstacle = this.#local?.obstacle ?? (this.isOpen ? undefined : "no member's Weaviate is ready");
    if (obstacle !== undefined || mirror.importer === undefined) return obstacle;
    return `${mirror.importer} is importing the documents into Weaviate${this.#importProgress}`;
  }

  #startLoops(): void {
    const { cluster, settings, log, pool, config, mirror, store } = this.#deps;
    const waitUntil = performance.now() + memberWaitMilliseconds;
    const hasEnoughInstances = (): boolean => {
      const members = 1 + config().cluster.peers.filter(({ role }) => role === "member").length;
      const isNew = mirror.applied.value === 0 && performance.now() < waitUntil;
      return pool.expected.filter(({ name }) => pool.readiness(name) === "ready").length >= (isNew ? members : 1);
    };
    const startLoop = (task: string, round: (signal: AbortSignal) => Promise<number>): void => {
      const onError = (error: unknown): void => {
        log.warn({ reason: (error as Error).message }, `${task} was interrupted, and starts again`);
      };
      this.#loops.push(
        new Loop({ round: (signal) => (hasEnoughInstances() ? round(signal) : Promise.resolve(100)), onError }),
      );
    };
    startLoop("applying changes to Weaviate", async (signal) => {
      if (cluster.isLeader()) await lead(this.#deps, signal);
      return 100;
    });
    // A full etcd keeps the leader from recording its progress, which looks like a failure of Weaviate.
    const checkQuota = async (): Promise<number> => {
      this.#isStoreFull = mirror.lag > stalledMilliseconds / 2 && !(await store.status()).healthy;
      return 1_000;
    };
    this.#loops.push(new Loop({ round: checkQuota, onError: () => undefined }), ...(this.#replicas?.start() ?? []));
    const directory = join(settings().dataDirectory, importDirectory);
    startLoop("the import into Weaviate", async (signal) => {
      if (!existsSync(directory)) return Infinity;
      const { importDocuments } = await import("./importer.ts");
      await importDocuments({
        ...this.#deps,
        directory,
        signal,
        onProgress: (text) => (this.#importProgress = ` (${text})`),
      });
      return Infinity;
    });
  }

  /** Polls, because backups and standby regions start before the workload. */
  async #waitUntil(isMet: () => boolean, limit: number, reason: string): Promise<void> {
    const deadline = performance.now() + limit;
    while (!this.#isStarted || !isMet()) {
      const isStopping = this.#stop.signal.aborted || this.#startup.signal.aborted;
      if (isStopping || performance.now() > deadline) throw new StoreUnavailableError(reason, "not-applied");
      await delay(100);
    }
  }

  async #admit(): Promise<void> {
    const { mirror, settings } = this.#deps;
    const { maxBacklogBytes, offloadAfter } = settings().weaviate;
    const reason =
      "etcd holds too many documents that Weaviate has not stored on a majority of their replicas yet; start, replace or remove the members that are down";
    await this.#waitUntil(() => mirror.backlogBytes < maxBacklogBytes, 2 * offloadAfter + maxLagMilliseconds, reason);
  }

  async #readValues(values: readonly ReferencedValue[]): Promise<(string | undefined)[]> {
    await this.#waitUntil(() => true, 10 * 60_000, "Weaviate has not started yet");
    const wanted = values.map((value) => ({ ...value, ...parseDocumentKey(value.key) }));
    const found = new Map<string, string | undefined>();
    for (const [uid, group] of Map.groupBy(wanted, (each) => each.uid)) {
      const read = await this.#deps.objects.read(uid, group).catch((error: unknown) => {
        throw new StoreUnavailableError(`cannot read from Weaviate: ${(error as Error).message}`, "not-applied");
      });
      for (const [at, { key }] of group.entries()) found.set(key, read[at]);
    }
    return values.map(({ key }) => found.get(key));
  }
}

function rethrow(error: unknown): never {
  if (error instanceof ApiProblem) throw error;
  if (error instanceof GrpcError && error.code === status.DEADLINE_EXCEEDED) throw searchTimedOut();
  if (error instanceof GrpcError && error.code === status.RESOURCE_EXHAUSTED) {
    throw new ApiProblem("invalid-request", "the response would exceed 64 MiB; request fewer documents");
  }
  throw indexUnavailable((error as Error).message);
}
