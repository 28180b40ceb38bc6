/** Keeps one child process running. A subclass defines how the process is spawned, probed and diagnosed. */
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { type ChildProcess, type BackoffLimits, type ProcessExit, RestartBackoff } from "./child-process.ts";

export interface ProcessState<Failure extends Error = Error> {
  /** `removed` (the process must not run again) and `stopped` are final. */
  phase: "starting" | "running" | "backing-off" | "removed" | "stopped";
  /** Whether the process responds to clients. A running process may still be waiting for its peers. */
  serving: boolean;
  pid?: number | undefined;
  /** Why the previous process exited, or a problem that the running process reports. */
  reason?: Failure | undefined;
  /** While backing off: the process was healthy, and restarts only to apply a change. */
  routine?: boolean;
}

export type StateListener<Failure extends Error> = (
  state: ProcessState<Failure>,
  previous: ProcessState<Failure>,
) => void;

export interface SupervisorOptions {
  /** The subject of log messages, such as "etcd". */
  name: string;
  log: Logger;
  backoff: BackoffLimits;
  /** The time between SIGTERM and SIGKILL, in `stop` and in `restart`. */
  stopLimitMilliseconds: number;
  restartLimitMilliseconds: number;
}

export abstract class ProcessSupervisor<Failure extends Error = Error> {
  protected readonly log: Logger;
  readonly #options: SupervisorOptions;
  readonly #pauses: RestartBackoff;
  readonly #listeners = new Set<StateListener<Failure>>();
  readonly #shutdown = new AbortController();
  #state: ProcessState<Failure> = { phase: "starting", serving: false };
  #child: ChildProcess | undefined;
  #loop: Promise<void> | undefined;
  #restarts = 0;
  #restartRequest: { reason: string; routine: boolean } | undefined;
  #restarting: Promise<void> | undefined;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.log = options.log;
    this.#pauses = new RestartBackoff(options.backoff);
  }

  /** A rejection counts as a failed start. */
  protected abstract spawn(): Promise<ChildProcess>;
  /** Sets the state as the process becomes ready. A rejection before `exited` aborts kills the process. */
  protected abstract probe(child: ChildProcess, exited: AbortSignal): Promise<void>;
  /**
   * Cleans up after an exit. Never rejects.
   * @returns why the process exited
   */
  protected abstract diagnose(end: ProcessExit): Promise<Failure>;
  /** Converts a rejection of `spawn` or `probe`, or one of the supervisor's own errors. */
  protected abstract toFailure(error: Error): Failure;
  protected abstract logFailure(failure: Failure, retry: { retry_in_ms: number; failures: number }): void;
  /**
   * Handles a permanent failure.
   * @returns the reason if the process must not run again
   */
  protected retire?(failure: Failure): Promise<Failure | undefined>;

  get state(): ProcessState<Failure> {
    return this.#state;
  }

  /** The number of starts after the first. */
  get restarts(): number {
    return this.#restarts;
  }

  /** @returns a function that unsubscribes */
  subscribe(listener: StateListener<Failure>): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves when the process responds to clients. Rejects if it is removed or stopped, or if the signal aborts. */
  whenServing(signal?: AbortSignal): Promise<void> {
    return this.waitFor((state) => state.serving || this.#finalFailure(state), signal);
  }

  /**
   * Restarts the process without a backoff, and settles like `whenServing`. Concurrent callers share one restart.
   * @param routine true if the restart is not caused by a failure
   */
  restart(reason: string, signal?: AbortSignal, routine = false): Promise<void> {
    this.#restarting ??= this.#restart(reason, signal, routine).finally(() => {
      this.#restarting = undefined;
    });
    return this.#restarting;
  }

  /** Sends SIGTERM, and SIGKILL after the limit. Idempotent. */
  async stop(): Promise<void> {
    const { name, stopLimitMilliseconds } = this.#options;
    this.#shutdown.abort();
    await this.#child?.end(stopLimitMilliseconds, () => {
      this.log.warn(`${name} did not exit in time; killing it`);
    });
    await this.#loop;
    if (this.#state.phase !== "stopped")
      this.setState({ phase: "stopped", serving: false, reason: this.#state.reason });
  }

  /** Like `stop`, but sends SIGKILL at once. */
  kill(): Promise<void> {
    this.#child?.kill();
    return this.stop();
  }

  /** Starts the restart loop. Idempotent. */
  protected supervise(): void {
    this.#loop ??= this.#run();
  }

  protected setState(state: ProcessState<Failure>): void {
    const previous = this.#state;
    this.#state = state;
    for (const listener of this.#listeners) listener(state, previous);
  }

  /** Tests the current state and every later one. Resolves if `test` returns true, and rejects if it returns an error. */
  protected async waitFor(
    test: (state: ProcessState<Failure>) => boolean | Error,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    signal?.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<undefined>();
    const check = (state: ProcessState<Failure>): void => {
      const result = test(state);
      if (result === true) resolve(undefined);
      else if (result !== false) reject(result);
    };
    const abort = (): void => {
      reject(signal?.reason);
    };
    const unsubscribe = this.subscribe(check);
    signal?.addEventListener("abort", abort, { once: true });
    check(this.#state);
    try {
      await promise;
    } finally {
      unsubscribe();
      signal?.removeEventListener("abort", abort);
    }
  }

  async #restart(reason: string, signal: AbortSignal | undefined, routine: boolean): Promise<void> {
    const child = this.#child;
    if (child !== undefined) {
      this.log.warn({ reason, pid: child.pid }, `restarting ${this.#options.name}`);
      this.#restartRequest = { reason, routine };
      await child.end(this.#options.restartLimitMilliseconds);
    }
    await this.waitFor((state) => (state.serving && state.pid !== child?.pid) || this.#finalFailure(state), signal);
  }

  async #run(): Promise<void> {
    while (!this.isStopping()) {
      const startedAt = performance.now();
      const failure = await this.#runOnce();
      if (this.isStopping()) return;
      const permanent = await this.retire?.(failure);
      if (permanent !== undefined) {
        this.setState({ phase: "removed", serving: false, reason: permanent });
        return;
      }
      const request = this.#restartRequest;
      this.#restartRequest = undefined;
      if (request === undefined) {
        const { pause, failures } = this.#pauses.next(performance.now() - startedAt);
        this.logFailure(failure, { retry_in_ms: pause, failures });
        this.setState({ phase: "backing-off", serving: false, reason: failure });
        await delay(pause, undefined, { signal: this.#shutdown.signal }).catch(() => undefined);
      } else {
        this.#pauses.reset();
        const reason = this.toFailure(new RestartRequested(`${this.#options.name} is restarting: ${request.reason}`));
        this.setState({ phase: "backing-off", serving: false, reason, routine: request.routine });
      }
      if (!this.isStopping()) this.#restarts += 1;
    }
  }

  /** @returns why the process exited or did not start */
  async #runOnce(): Promise<Failure> {
    this.setState({ phase: "starting", serving: false, reason: this.#state.reason });
    let child: ChildProcess;
    try {
      child = await this.spawn();
    } catch (error) {
      return this.toFailure(error as Error);
    }
    this.#child = child;
    // `stop` may have been called during the spawn.
    if (this.isStopping()) child.kill();
    const exited = new AbortController();
    const probing = this.probe(child, exited.signal).then(
      () => undefined,
      (error: unknown) => {
        if (exited.signal.aborted) return undefined;
        child.kill();
        return this.toFailure(error as Error);
      },
    );
    const end = await child.ended;
    exited.abort();
    const probeFailure = await probing;
    this.#child = undefined;
    const failure = await this.diagnose(end);
    return probeFailure ?? failure;
  }

  #finalFailure({ phase, reason }: ProcessState<Failure>): Failure | false {
    if (phase !== "removed" && phase !== "stopped") return false;
    return reason ?? this.toFailure(new Error(`${this.#options.name} was stopped`));
  }

  protected isStopping(): boolean {
    return this.#shutdown.signal.aborted;
  }
}

/** The process exited because `restart` was called. */
export class RestartRequested extends Error {
  override readonly name = "RestartRequested";
}
