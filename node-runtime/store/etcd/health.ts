/** Tracks whether the store is writable and readable, based on the member monitor and on failed calls. */
import type { StoreError } from "../errors.ts";
import { LatencyRecorder } from "../latency.ts";
import type { StoreFailure } from "../store.ts";
import type { EtcdClient } from "./client.ts";
import { hasAlarm } from "./alarms.ts";
import {
  createCorruptAlarmError,
  getFailureCode,
  createUnresponsiveError,
  createNoQuorumError,
  toStoreError,
  createUnavailableError,
} from "./failures.ts";
import type { MemberMonitor, MemberView } from "./monitor.ts";
import { createSizeLimitError, isAtSizeLimit } from "./size-limit.ts";

interface LeadershipListener {
  /** A new leader was elected, or there is a leader again. */
  changed?(): void;
  /** The leader was lost, or the member is unresponsive. */
  lost?(): void;
}

function getMemberError(view: MemberView | undefined): StoreError | undefined {
  if (view === undefined) return createUnresponsiveError();
  if (view.leaderId === null) return createNoQuorumError();
  if (view.learner) {
    const why = "it replicates data, but serves no requests until it is promoted";
    return createUnavailableError(`this node's etcd member is a learner: ${why}`, "not-applied");
  }
  return undefined;
}

/** Above this fraction of the quota, every write must be counted against it. */
const nearlyFullShare = 0.9;

/** Whether the member can serve writes and linearizable reads, according to the monitor. */
export class Leadership {
  readonly #monitor: MemberMonitor;

  constructor(monitor: MemberMonitor) {
    this.#monitor = monitor;
  }

  /** Returns the reason why requests cannot be served now, or undefined if they can. */
  getError(): StoreError | undefined {
    return getMemberError(this.#monitor.current);
  }

  /** @throws the error from `getError`, if any */
  assertAvailable(): void {
    const problem = this.getError();
    if (problem !== undefined) throw problem;
  }

  /** The quota is exhausted, so etcd rejects writes that add data before proposing them. */
  get isFull(): boolean {
    return hasAlarm(this.#monitor.current?.errors ?? [], "NOSPACE");
  }

  /** The quota is exhausted or nearly so. */
  get isNearlyFull(): boolean {
    const { sizeBytes = 0, quotaBytes = 0 } = this.#monitor.current ?? {};
    return this.isFull || (quotaBytes > 0 && sizeBytes > quotaBytes * nearlyFullShare);
  }

  async refresh(): Promise<void> {
    await this.#monitor.poll();
  }

  subscribe(listener: LeadershipListener): () => void {
    return this.#monitor.subscribe((view, before) => {
      const problem = getMemberError(view);
      if (problem !== undefined) listener.lost?.();
      else if (
        view?.leaderId !== before?.leaderId ||
        view?.term !== before?.term ||
        getMemberError(before) !== undefined
      ) {
        listener.changed?.();
      }
    });
  }
}

/** What the components of the store need to call etcd. */
export interface EtcdContext {
  readonly client: EtcdClient;
  readonly leadership: Leadership;
  readonly requestTimeoutMilliseconds: number;
  /** Called for each failure that was not caused by a single request. */
  readonly failed: (error: unknown) => void;
}

interface StoreHealthOptions {
  readonly monitor: MemberMonitor;
  readonly leadership: Leadership;
  readonly onHealthChange?: ((healthy: boolean, error: StoreFailure | null) => void) | undefined;
}

export class StoreHealth {
  readonly latency = new LatencyRecorder();
  /** The latest revision acknowledged to a writer. */
  acknowledged = 0;
  readonly #options: StoreHealthOptions;
  #lastError: StoreFailure | null = null;
  #healthy: boolean;
  readonly #unsubscribe: () => void;

  constructor(options: StoreHealthOptions) {
    this.#options = options;
    const problem = this.#findProblem();
    this.#healthy = problem === undefined;
    if (problem?.code !== undefined) this.#recordError(problem.error, problem.code);
    this.#unsubscribe = options.monitor.subscribe(() => {
      this.#evaluate();
    });
  }

  get healthy(): boolean {
    return this.#findProblem() === undefined;
  }

  get lastError(): StoreFailure | null {
    return this.#lastError;
  }

  readonly committed = (revision: number, milliseconds: number): void => {
    this.acknowledged = Math.max(this.acknowledged, revision);
    this.latency.record(milliseconds);
  };

  /** Records a failed call and polls the member. */
  readonly failed = (error: unknown): void => {
    // Readiness depends on the code, so an unrelated failure must not hide why the store is unhealthy.
    const problem = this.#findProblem();
    if (problem?.code === undefined) this.#recordError(toStoreError(error));
    else this.#recordError(problem.error, problem.code);
    void this.#options.leadership.refresh();
  };

  close(): void {
    this.#unsubscribe();
  }

  #evaluate(): void {
    const problem = this.#findProblem();
    const healthy = problem === undefined;
    if (problem !== undefined) this.#recordError(problem.error, problem.code);
    if (healthy === this.#healthy) return;
    this.#healthy = healthy;
    this.#options.onHealthChange?.(healthy, healthy ? null : this.#lastError);
  }

  #recordError(error: StoreError, code = getFailureCode(error)): void {
    this.#lastError = { code, message: error.message, at: new Date() };
  }

  #findProblem(): { error: StoreError; code?: string } | undefined {
    const { leadership, monitor } = this.#options;
    const error = leadership.getError();
    if (error !== undefined) return { error };
    if (hasAlarm(monitor.current?.errors ?? [], "CORRUPT"))
      return { error: createCorruptAlarmError(), code: "corrupt_alarm" };
    if (leadership.isFull)
      return { error: createUnavailableError("etcd's space quota is exhausted", "not-applied"), code: "no_space" };
    const view = monitor.current;
    return view && isAtSizeLimit(view) ? { error: createSizeLimitError(view), code: "size_limit" } : undefined;
  }
}
