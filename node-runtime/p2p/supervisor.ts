/** Keeps a worker thread running, and restarts it with exponential backoff after any exit. */
import { Worker, type WorkerOptions } from "node:worker_threads";
import { ExponentialBackoff, type IBackoff } from "cockatiel";
import type { Logger } from "pino";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { WorkerClient } from "../common/worker-rpc.ts";
import type { P2pApi } from "./worker/worker.ts";
import type { WorkerSettings } from "./settings.ts";
import { P2pError, type P2pErrorCode } from "./errors.ts";
import type { FromWorker } from "./protocol.ts";

/** The thread's heap limits. Transfer buffers are off-heap and bounded by their own windows. */
export interface MemoryLimits {
  maxOldGenerationSizeMb: number;
  maxYoungGenerationSizeMb: number;
}

/** A worker that does not stop within this time is terminated. */
const stopTimeoutMilliseconds = 3_000;

/** Creates the thread. Replaced in tests. */
export type Spawn = (file: URL, options: WorkerOptions) => Worker;

const newWorker: Spawn = (file, options) => new Worker(file, options);

/** `waiting`: the worker has failed and will restart at `nextStartAt`. */
type WorkerPhase = "starting" | "running" | "waiting" | "stopped";

export interface WorkerStatus {
  phase: WorkerPhase;
  restarts: number;
  lastFailure: { code: P2pErrorCode | "worker-died"; message: string; at: number } | null;
  /** Milliseconds since the epoch. */
  nextStartAt: number | null;
}

interface WorkerSupervisorOptions {
  file: URL;
  memory: MemoryLimits;
  /** Returns the settings for the next worker. */
  settings: () => Promise<WorkerSettings> | WorkerSettings;
  onMessage: (message: FromWorker) => void;
  /** Called on a phase change. Messages sent to the worker before it are lost. */
  onPhase: (status: WorkerStatus) => void;
  log: Logger;
  firstPauseMilliseconds?: number | undefined;
  spawn?: Spawn | undefined;
}

export class WorkerSupervisor {
  readonly #options: WorkerSupervisorOptions;
  readonly #backoffs: ExponentialBackoff<unknown>;
  #backoff: IBackoff<unknown>;
  #worker: WorkerClient<P2pApi, FromWorker> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #stableTimer: NodeJS.Timeout | undefined;
  #stopping = false;
  #status: WorkerStatus = { phase: "stopped", restarts: 0, lastFailure: null, nextStartAt: null };

  constructor(options: WorkerSupervisorOptions) {
    this.#options = options;
    this.#backoffs = new ExponentialBackoff({
      initialDelay: options.firstPauseMilliseconds ?? 500,
      maxDelay: 30_000,
    });
    this.#backoff = this.#backoffs.next();
  }

  get status(): WorkerStatus {
    return this.#status;
  }

  /** Does not wait for the worker. */
  start(): void {
    this.#stopping = false;
    void this.#spawn();
  }

  /** Undefined between an exit and the restart. */
  get worker(): WorkerClient<P2pApi, FromWorker> | undefined {
    return this.#worker;
  }

  /** Calls the worker, if there is one, without waiting. A worker that fails to apply an update is restarted. */
  notify<Name extends keyof P2pApi>(method: Name, ...args: Parameters<P2pApi[Name]>): void {
    const worker = this.#worker;
    worker?.call(method, ...args).catch((error: unknown) => {
      if (worker.exited.aborted) return;
      this.#options.log.warn(`the libp2p worker crashed: ${getErrorMessage(error)}`);
      void worker.terminate();
    });
  }

  /** Terminates the worker, which then restarts as after any other exit. */
  restart(): void {
    void this.#worker?.terminate();
  }

  /** Lets the worker close its connections, and terminates it on timeout. */
  async stop(): Promise<void> {
    this.#stopping = true;
    clearTimeout(this.#timer);
    const worker = this.#worker;
    if (worker !== undefined) {
      const timer = setTimeout(() => void worker.terminate(), stopTimeoutMilliseconds);
      // The thread exits instead of replying.
      await worker.call("stop").catch(() => worker.terminate());
      clearTimeout(timer);
    }
    this.#setStatus({ phase: "stopped", nextStartAt: null });
  }

  async #spawn(): Promise<void> {
    this.#setStatus({ phase: "starting", nextStartAt: null });
    try {
      const { file, memory, settings, spawn = newWorker } = this.#options;
      const workerData = await settings();
      if (this.#stopping) return;
      this.#watch(spawn(file, { name: "p2p", workerData, resourceLimits: { ...memory } }));
    } catch (error) {
      this.#failed("p2p-start-failed", getErrorMessage(error));
    }
  }

  #watch(worker: Worker): void {
    let failure: { code: P2pErrorCode | "worker-died"; message: string } | undefined;
    const onEvent = (message: FromWorker): void => {
      if (message.kind === "refused") failure = { code: message.code, message: message.message };
      if (message.kind === "started") this.#started();
      this.#options.onMessage(message);
    };
    this.#worker = new WorkerClient(worker, { errorClasses: { P2pError }, onEvent });
    worker.on("error", (error: unknown) => {
      failure ??= { code: "worker-died", message: `the libp2p worker crashed: ${getErrorMessage(error)}` };
    });
    worker.once("exit", (code) => {
      this.#worker = undefined;
      clearTimeout(this.#stableTimer);
      failure ??= { code: "worker-died", message: `the libp2p worker exited with code ${code}` };
      this.#failed(failure.code, failure.message);
    });
  }

  #started(): void {
    this.#setStatus({ phase: "running" });
    // The backoff resets after a worker has run for this long.
    this.#stableTimer = setTimeout(() => {
      this.#backoff = this.#backoffs.next();
    }, 60_000).unref();
  }

  #failed(code: P2pErrorCode | "worker-died", message: string): void {
    if (this.#stopping) return;
    const pause = this.#backoff.duration;
    this.#backoff = this.#backoff.next(undefined);
    const now = Date.now();
    this.#options.log.warn({ code, retry_ms: Math.round(pause) }, message);
    this.#timer = setTimeout(() => {
      this.#status = { ...this.#status, restarts: this.#status.restarts + 1 };
      void this.#spawn();
    }, pause);
    this.#setStatus({ phase: "waiting", lastFailure: { code, message, at: now }, nextStartAt: now + pause });
  }

  #setStatus(change: Partial<WorkerStatus>): void {
    this.#status = { ...this.#status, ...change };
    this.#options.onPhase(this.#status);
  }
}
