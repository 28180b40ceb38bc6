/** An in-memory cluster whose nodes meet every delay and failure that the `Store` interface allows. It has no leases. */
import { EventEmitter, once } from "node:events";
import type { Simulation } from "../../common/testing/simulation.ts";
import { NoQuorumError, RevisionCompactedError, StoreUnavailableError } from "../errors.ts";
import type {
  ReadOptions,
  Store,
  StoreStatus,
  TxnRequest,
  TxnResult,
  WatchBatch,
  WatchEvent,
  WatchOptions,
} from "../store.ts";
import { checkTransaction, storeLimits } from "../validate.ts";
import { getEventKey, Watcher } from "../watcher.ts";
import { KeySpace } from "./key-space.ts";

export class SimulatedCluster extends EventEmitter<{ commit: [WatchBatch] }> {
  readonly simulation: Simulation;
  readonly data = new KeySpace();
  /** The probability of each kind of fault, for each request. */
  faultRate = 0;
  term = 1;
  #electedAt = 0;

  constructor(simulation: Simulation) {
    super();
    this.setMaxListeners(0);
    this.simulation = simulation;
  }

  get hasQuorum(): boolean {
    return this.simulation.now >= this.#electedAt;
  }

  changeLeader(electionMilliseconds: number): void {
    this.term += 1;
    this.#electedAt = this.simulation.now + electionMilliseconds;
  }

  commit(request: TxnRequest): TxnResult {
    const { length } = this.data.batches;
    const result = this.data.txn(request);
    for (const batch of this.data.batches.slice(length)) this.emit("commit", batch);
    return result;
  }

  hasFault(): boolean {
    return this.simulation.chance(this.faultRate);
  }

  /** Waits for one message between a node and the leader. */
  transmit(): Promise<void> {
    return this.simulation.sleep(this.simulation.random.number() * (this.hasFault() ? 1_500 : 10));
  }
}

class SimulatedWatcher extends Watcher {
  consume({ revision, events }: WatchBatch): void {
    this.dispatch(revision, events, getEventKey, (event, _revision, withPrevious): WatchEvent =>
      withPrevious ? event : { ...event, previous: null },
    );
  }
}

const forever = (): Promise<never> => new Promise(() => undefined);

function unsupported(): never {
  throw new Error("the simulated store does not implement this method");
}

/** One node's connection. Its stale reads lag as far as they may: it applies only what it has been told. */
export class SimulatedStore implements Store {
  readonly limits = storeLimits;
  readonly grantLease = unsupported;
  readonly keepAliveLease = unsupported;
  readonly revokeLease = unsupported;
  readonly compact = unsupported;
  readonly checksum = unsupported;
  readonly close = unsupported;
  readonly #cluster: SimulatedCluster;
  readonly #replica = new KeySpace();
  #hasCrashed = false;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
    this.#replica.catchUp(cluster.data);
  }

  /** The node sends and receives nothing more. What it has sent may still commit. */
  crash(): void {
    this.#hasCrashed = true;
  }

  get: Store["get"] = (key, options = {}) => this.#read(options, (data) => data.get(key));

  range: Store["range"] = (options) => this.#read(options, (data) => data.range(options));

  async txn(request: TxnRequest): Promise<TxnResult> {
    const cluster = this.#cluster;
    checkTransaction(request);
    await this.#send();
    if (cluster.hasFault()) throw new StoreUnavailableError("the commit was rejected", "not-applied");
    if (cluster.hasFault()) {
      // A proposal can outlive its request.
      const delay = cluster.simulation.random.below(2_000);
      if (cluster.simulation.chance(0.5)) void cluster.simulation.sleep(delay).then(() => cluster.commit(request));
      throw new StoreUnavailableError("the commit timed out", "unknown");
    }
    const { term } = cluster;
    const result = cluster.commit(request);
    await this.#receive();
    if (cluster.hasFault() || term !== cluster.term)
      throw new StoreUnavailableError("the response was lost", "unknown");
    this.#replica.catchUp(cluster.data, result.revision);
    return result;
  }

  async *watch(options: WatchOptions): AsyncGenerator<WatchBatch> {
    const cluster = this.#cluster;
    const { signal } = options;
    const watcher = new SimulatedWatcher(options);
    watcher.begin(options.fromRevision ?? this.#replica.revision + 1);
    yield { revision: watcher.reported, events: [] };
    for (;;) {
      if (watcher.cursor > cluster.data.revision) await once(cluster, "commit", { signal }).catch(() => undefined);
      await this.#receive();
      if (signal?.aborted === true) return;
      if (cluster.hasFault()) throw new RevisionCompactedError(watcher.cursor, null);
      this.#replica.catchUp(cluster.data);
      const unseen = cluster.data.batches.filter(({ revision }) => revision >= watcher.cursor);
      for (const batch of unseen) watcher.consume(batch);
      watcher.reportProgress(cluster.data.revision);
      for (let batch = watcher.take(); batch !== undefined; batch = watcher.take()) yield batch;
    }
  }

  status(): Promise<StoreStatus> {
    const commitLatency = {
      count: 0,
      meanMilliseconds: 0,
      p50Milliseconds: 0,
      p99Milliseconds: 0,
      maximumMilliseconds: 0,
    };
    return this.#read({ consistency: "stale" }, (data) => ({
      engine: "etcd",
      revision: data.revision,
      compactRevision: 0,
      keys: data.range({ prefix: "" }).entries.length,
      sizeBytes: null,
      walBytes: null,
      healthy: this.#cluster.hasQuorum,
      lastError: null,
      commitLatency,
    }));
  }

  async #read<Result>({ consistency }: ReadOptions, read: (data: KeySpace) => Result): Promise<Result> {
    if (consistency === "stale") return this.#hasCrashed ? forever() : read(this.#replica);
    await this.#send();
    if (this.#cluster.hasFault()) throw new StoreUnavailableError("the read timed out", "not-applied");
    this.#replica.catchUp(this.#cluster.data);
    const result = read(this.#replica);
    await this.#receive();
    return result;
  }

  async #send(): Promise<void> {
    if (this.#hasCrashed) await forever();
    await this.#cluster.transmit();
    if (!this.#cluster.hasQuorum) throw new NoQuorumError("the cluster has no leader");
  }

  async #receive(): Promise<void> {
    await this.#cluster.transmit();
    if (this.#hasCrashed) await forever();
  }
}
