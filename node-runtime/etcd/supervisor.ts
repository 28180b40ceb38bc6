/** Keeps one etcd running: a loop of start, watch, wait and start again. */
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { type ChildProcess, type PauseLimits, RestartPauses } from "../process/child-process.ts";
import type { EtcdBinary } from "./binary.ts";
import { spawnEtcd, untilServing, untilTakingPart } from "./child.ts";
import { diagnose, foreignMember, foreignMemberPattern, LogRelay } from "./diagnose.ts";
import { EtcdError } from "./errors.ts";
import { requireWholeLog } from "./log/check.ts";
import { forgetProcess, moveAside, recordProcess } from "./leftover.ts";
import { etcdMetricsText, fetchEtcdMetrics, memberIdIn } from "./metrics.ts";
import type { EtcdPlan } from "./plan.ts";

export interface EtcdState {
  /** `running`: it takes part in raft. `removed` and `stopped` are final. */
  phase: "starting" | "running" | "backing-off" | "removed" | "stopped";
  /** Whether it answers clients, which it does from the first majority on. */
  serving: boolean;
  pid?: number | undefined;
  /** Why it is backing off or removed; while running, what it complains of. */
  reason?: EtcdError | undefined;
  /** While backing off: it was well, and is only to take something over. */
  routine?: boolean;
}

/** The node's own etcd. */
export interface ManagedEtcd {
  readonly plan: EtcdPlan;
  readonly state: EtcdState;
  /** Starts after the first. */
  readonly restarts: number;
  /** Id of the member in hexadecimal, as etcd writes it; undefined until the member has run once. */
  readonly memberId: string | undefined;
  /** Told of each new state. @returns what ends it */
  subscribe: (listener: (state: EtcdState, before: EtcdState) => void) => () => void;
  /** Resolves when it answers clients. Rejects when it is removed or stopped, or when the signal says so. */
  whenServing: (signal?: AbortSignal) => Promise<void>;
  /** For the node's /metrics; never rejects. */
  etcdMetricsText: () => Promise<string>;
  /**
   * Ends the process, by force where it does not end within 1 s, and starts it again without a pause. Resolves when it
   * answers clients; callers that come meanwhile share it. Rejects when it is removed or stopped, or the signal says so.
   * `routine`: it is no failure.
   */
  restart: (reason: string, signal?: AbortSignal, routine?: boolean) => Promise<void>;
  /** SIGTERM, SIGKILL after the limit. Leadership is handed over before, by whoever calls. Can be called twice. */
  stop: () => Promise<void>;
}

interface SupervisorOptions {
  plan: EtcdPlan;
  log: Logger;
  binary: EtcdBinary;
  stopLimitMilliseconds: number;
  backoff: PauseLimits;
  /** Called once at the end of `stop`. */
  release: () => void;
}

/** Failures in a row from which on they are reported as a crash loop. */
const crashLoop = 3;
/**
 * A process that is restarted gets time for the requests that it has begun, and no more: it would wait for watches, which
 * don't end, and answer nothing meanwhile. What it has acknowledged is on the disk.
 */
const restartLimitMilliseconds = 1_000;

export class EtcdSupervisor implements ManagedEtcd {
  readonly plan: EtcdPlan;
  readonly #options: SupervisorOptions;
  readonly #log: Logger;
  readonly #pauses: RestartPauses;
  readonly #listeners = new Set<(state: EtcdState, before: EtcdState) => void>();
  /** Aborted by `stop`. */
  readonly #ending = new AbortController();
  #state: EtcdState = { phase: "starting", serving: false };
  #child: ChildProcess | undefined;
  #supervising: Promise<void> = Promise.resolve();
  #stopping: Promise<void> | undefined;
  #restarts = 0;
  #memberId: string | undefined;
  /** Why the process is being restarted. */
  #asked: { reason: string; routine: boolean } | undefined;
  #restarting: Promise<void> | undefined;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.plan = options.plan;
    this.#log = options.log.child({ component: "etcd" });
    this.#pauses = new RestartPauses(options.backoff);
  }

  get state(): EtcdState {
    return this.#state;
  }

  get restarts(): number {
    return this.#restarts;
  }

  get memberId(): string | undefined {
    return this.#memberId;
  }

  subscribe(listener: (state: EtcdState, before: EtcdState) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves at the first `running` or `removed`. @throws EtcdError where the first start fails; nothing runs then */
  async start(signal?: AbortSignal): Promise<void> {
    const first = this.#until(({ phase, reason }) => {
      // That others don't answer yet passes by itself.
      if (phase === "backing-off" && reason?.code !== "etcd-peers-unreachable") return reason ?? false;
      if (phase === "stopped") return new EtcdError("etcd-failed", "the start was given up");
      return phase === "running" || phase === "removed";
    }, signal);
    if (signal?.aborted !== true) this.#supervising = this.#supervise();
    try {
      await first;
    } catch (error) {
      await this.#end();
      throw error;
    }
  }

  whenServing(signal?: AbortSignal): Promise<void> {
    return this.#until((state) => state.serving || whyOver(state), signal);
  }

  restart(reason: string, signal?: AbortSignal, routine = false): Promise<void> {
    this.#restarting ??= this.#restart({ reason, routine }, signal).finally(() => {
      this.#restarting = undefined;
    });
    return this.#restarting;
  }

  async #restart(asked: { reason: string; routine: boolean }, signal: AbortSignal | undefined): Promise<void> {
    const child = this.#child;
    if (child !== undefined) {
      this.#log.warn({ reason: asked.reason, pid: child.pid }, "etcd is restarted");
      this.#asked = asked;
      await child.end(restartLimitMilliseconds);
    }
    await this.#until((state) => (state.serving && state.pid !== child?.pid) || whyOver(state), signal);
  }

  /** Resolves at the first state, that of now included, that is judged true; rejects with an error that is given for one. */
  async #until(judge: (state: EtcdState) => boolean | Error, signal: AbortSignal | undefined): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<undefined>();
    const look = (state: EtcdState): void => {
      const verdict = judge(state);
      if (verdict === true) resolve(undefined);
      else if (verdict !== false) reject(verdict);
    };
    const giveUp = (): void => {
      reject(signal?.reason);
    };
    const unsubscribe = this.subscribe(look);
    signal?.addEventListener("abort", giveUp, { once: true });
    if (signal?.aborted === true) giveUp();
    else look(this.#state);
    try {
      await promise;
    } finally {
      unsubscribe();
      signal?.removeEventListener("abort", giveUp);
    }
  }

  etcdMetricsText(): Promise<string> {
    const { serving, pid } = this.#state;
    return etcdMetricsText(this.plan, { serving, pid, restarts: this.#restarts });
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#end().finally(this.#options.release);
    return this.#stopping;
  }

  async #end(): Promise<void> {
    this.#ending.abort();
    await this.#child?.end(this.#options.stopLimitMilliseconds, () => {
      this.#log.warn("etcd did not end in time and is killed");
    });
    await this.#supervising;
    this.#become({ phase: "stopped", serving: false, reason: this.#state.reason });
  }

  /** Runs etcd again and again. Ends when it is stopped or removed. */
  async #supervise(): Promise<void> {
    while (!this.#isEnding()) {
      const begin = performance.now();
      const failure = await this.#runOnce();
      if (this.#isEnding()) return;
      if (failure.code === "etcd-member-removed") {
        await this.#leave(failure);
        return;
      }
      if (this.#asked !== undefined) {
        const { reason, routine } = this.#asked;
        const why = new EtcdError("etcd-restarted", `etcd is restarted: ${reason}`);
        this.#asked = undefined;
        this.#pauses.reset();
        this.#become({ phase: "backing-off", serving: false, reason: why, routine });
        this.#restarts += 1;
        continue;
      }
      const { pause, failures } = this.#pauses.next(performance.now() - begin);
      const details = { code: failure.code, retry_in_ms: pause, failures, last_lines: failure.lastLines };
      if (failures < crashLoop) this.#log.warn(details, failure.message);
      else this.#log.error(details, `etcd ended ${failures} times in a row: ${failure.message}`);
      this.#become({ phase: "backing-off", serving: false, reason: failure });
      await delay(pause, undefined, { signal: this.#ending.signal }).catch(() => undefined);
      if (!this.#isEnding()) this.#restarts += 1;
    }
  }

  /** One process, from start to end. @returns why it ended */
  async #runOnce(): Promise<EtcdError> {
    const { plan } = this;
    this.#become({ phase: "starting", serving: false, reason: this.#state.reason });
    const relay = new LogRelay(this.#log);
    let child: ChildProcess;
    try {
      await requireWholeLog(plan);
      child = await spawnEtcd(plan, this.#options.binary, (line, ending) => {
        const kept = relay.take(line, ending);
        if (kept !== undefined && foreignMemberPattern.test(kept)) this.#complain();
        return kept;
      });
    } catch (error) {
      return asEtcdError(error);
    }
    this.#child = child;
    const over = new AbortController();
    // `stop` may have come while the process was being made.
    if (this.#isEnding()) child.kill();
    const following = this.#follow(child, over.signal);
    const failure = await recordProcess(plan, child.pid).then(() => undefined, asEtcdError);
    if (failure !== undefined) child.kill();
    const end = await child.ended;
    over.abort();
    await following;
    this.#child = undefined;
    this.#memberId ??= relay.memberId;
    await forgetProcess(plan).catch(() => undefined);
    return failure ?? diagnose(end, plan);
  }

  /** Says how far a process has come, until it ends. */
  async #follow({ pid }: ChildProcess, over: AbortSignal): Promise<void> {
    try {
      await untilTakingPart(this.plan, pid, over);
      this.#memberId = memberIdIn(await fetchEtcdMetrics(this.plan, pid).catch(() => "")) ?? this.#memberId;
      this.#become({ phase: "running", serving: false, pid });
      await untilServing(this.plan, this.#log, over);
      this.#become({ ...this.#state, phase: "running", serving: true, pid });
      this.#log.info({ pid, restarts: this.#restarts }, "etcd answers");
    } catch (error) {
      if (!over.aborted) this.#log.warn({ reason: (error as Error).message }, "etcd can't be followed");
    }
  }

  /** etcd only warns of a member of another cluster, once for each message. */
  #complain(): void {
    if (this.#state.reason?.code === "foreign-data") return;
    const reason = new EtcdError("foreign-data", foreignMember(this.plan));
    this.#log.error({ code: reason.code }, reason.message);
    this.#become({ ...this.#state, reason });
  }

  async #leave(failure: EtcdError): Promise<void> {
    let reason = failure;
    try {
      const moved = await moveAside(this.plan, this.#memberId);
      this.#log.warn({ code: reason.code, moved_to: moved }, reason.message);
    } catch (error) {
      reason = asEtcdError(error);
      this.#log.error({ code: reason.code }, reason.message);
    }
    this.#become({ phase: "removed", serving: false, reason });
  }

  #isEnding(): boolean {
    return this.#ending.signal.aborted;
  }

  #become(state: EtcdState): void {
    const before = this.#state;
    this.#state = state;
    for (const listener of this.#listeners) listener(state, before);
  }
}

/** Why nothing more comes of an etcd that was removed or stopped; false for any other. */
function whyOver({ phase, reason }: EtcdState): EtcdError | false {
  return (phase === "removed" || phase === "stopped") && (reason ?? new EtcdError("etcd-failed", "etcd was stopped"));
}

function asEtcdError(error: unknown): EtcdError {
  return error instanceof EtcdError ? error : new EtcdError("etcd-failed", (error as Error).message, { cause: error });
}
