/** Keeps the node's own Ollama running: a loop of start, watch, wait and start again. */
import { mkdir, realpath, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { type ChildProcess, type PauseLimits, RestartPauses } from "../../../process/child-process.ts";
import { endProcess, notedProcess, noteProcess } from "../../../process/process-identity.ts";
import type { Environment } from "../../../common/programs.ts";
import { managedModelsDirectory, type InferenceSettings } from "../settings.ts";
import { killModels, locateOllama, ModelServerError, type ServerPlan, spawnServer } from "./child.ts";

/** `idle`: not started yet. `starting`: the process runs but doesn't answer yet. */
export type ModelServerPhase = "idle" | "starting" | "running" | "backing-off" | "stopped";

export interface ModelServerState {
  phase: ModelServerPhase;
  /** Null while no process runs. */
  pid: number | null;
  /** Why it is backing off; null otherwise. */
  reason: string | null;
}

interface ModelServerOptions {
  /** Read at each start of the process. */
  settings: () => Pick<InferenceSettings, "modelServer" | "keepAlive">;
  /** `storage.data_dir`. */
  dataDirectory: string;
  /** The node's own. */
  environment: Environment;
  log: Logger;
  /** Told of each start after the first, before it. */
  onRestart: () => void;
  /** Told of each new state; `running` is when its backend should be asked at once. */
  onState: (state: ModelServerState) => void;
  /** Waits before a restart, in milliseconds; default 500 to 30,000. */
  backoff?: PauseLimits;
  /** Until SIGKILL follows SIGTERM; default 10,000. */
  stopMilliseconds?: number;
}

const defaultBackoff = { first: 500, most: 30_000 };
const defaultStopMilliseconds = 10_000;
const askMilliseconds = 100;

export class ModelServer {
  readonly #options: ModelServerOptions;
  readonly #log: Logger;
  readonly #home: string;
  readonly #pauses: RestartPauses;
  readonly #ending = new AbortController();
  #state: ModelServerState = { phase: "idle", pid: null, reason: null };
  #child: ChildProcess | undefined;
  #supervising: Promise<void> | undefined;

  constructor(options: ModelServerOptions) {
    this.#options = options;
    this.#log = options.log;
    this.#home = join(options.dataDirectory, "model-server");
    this.#pauses = new RestartPauses(options.backoff ?? defaultBackoff);
  }

  get state(): ModelServerState {
    return this.#state;
  }

  /**
   * Looks for the program and begins; nobody waits until the server answers.
   * @throws ModelServerError where there is no program
   */
  async start(): Promise<void> {
    await locateOllama(this.#options.settings().modelServer.binary, this.#options.environment);
    this.#supervising = this.#supervise();
  }

  /** Ends its process and waits until the next one answers. @throws the signal's reason */
  async restart(reason: string, signal: AbortSignal): Promise<void> {
    const before = this.#child;
    this.#log.warn({ reason }, "the model server is restarted");
    if (before !== undefined) await this.#endChild(before);
    while (this.#state.phase !== "running" || this.#state.pid === before?.pid) {
      await delay(askMilliseconds, undefined, { signal });
    }
  }

  /** Ends it: SIGTERM, and SIGKILL after the limit. Can be called twice. */
  async stop(): Promise<void> {
    this.#ending.abort();
    if (this.#child !== undefined) await this.#endChild(this.#child);
    await this.#supervising;
    this.#become({ phase: "stopped", pid: null, reason: null });
  }

  #endChild(child: ChildProcess): Promise<void> {
    return child.end(this.#options.stopMilliseconds ?? defaultStopMilliseconds, () => {
      this.#log.warn("the model server did not end in time and is killed");
    });
  }

  async #supervise(): Promise<void> {
    while (!this.#isEnding()) {
      const begin = performance.now();
      const reason = await this.#runOnce();
      if (this.#isEnding()) return;
      const { pause, failures } = this.#pauses.next(performance.now() - begin);
      this.#log.error({ reason, retry_in_ms: pause, failures }, `the model server does not run: ${reason}`);
      this.#become({ phase: "backing-off", pid: null, reason });
      await delay(pause, undefined, { signal: this.#ending.signal }).catch(() => undefined);
      if (!this.#isEnding()) this.#options.onRestart();
    }
  }

  /** One process, from start to end. @returns why it ended */
  async #runOnce(): Promise<string> {
    let child: ChildProcess;
    let plan: ServerPlan;
    try {
      plan = await this.#prepare();
      if (this.#isEnding()) return "it is stopped";
      child = await spawnServer(plan, this.#log, this.#options.environment);
    } catch (error) {
      return (error as Error).message;
    }
    this.#child = child;
    // `stop` may have come while the process was being made.
    if (this.#isEnding()) child.kill();
    this.#become({ phase: "starting", pid: child.pid, reason: null });
    const over = new AbortController();
    const following = this.#follow(child, plan.port, over.signal);
    await noteProcess(processFile(this.#home), child.pid, plan.binary).catch((error: unknown) => {
      this.#log.warn({ reason: (error as Error).message }, "the process of the model server can't be noted");
    });
    const { code, signal, lastLines } = await child.ended;
    over.abort();
    const late = await following;
    this.#child = undefined;
    await rm(processFile(this.#home), { force: true }).catch(() => undefined);
    if (late !== undefined) return late;
    const how = signal === null ? `code ${code ?? "?"}` : `signal ${signal}`;
    const end = [`it ended with ${how}`, ...lastLines.slice(-1)].join(": ");
    return /address already in use/.test(end)
      ? `port ${plan.port} is in use; stop what listens there, or set inference.model_server.port`
      : end;
  }

  async #prepare(): Promise<ServerPlan> {
    const { settings, dataDirectory, environment, log } = this.#options;
    const { modelServer, keepAlive } = settings();
    const modelsDirectory = managedModelsDirectory(dataDirectory);
    await mkdir(modelsDirectory, { recursive: true, mode: 0o750 });
    await mkdir(this.#home, { recursive: true, mode: 0o700 });
    await stopLeftover(this.#home, log, this.#options.stopMilliseconds ?? defaultStopMilliseconds);
    return {
      // Its models' processes are started by this path.
      binary: await realpath(await locateOllama(modelServer.binary, environment)),
      port: modelServer.port,
      modelsDirectory,
      homeDirectory: this.#home,
      keepAlive,
      variables: modelServer.environment,
    };
  }

  /** Waits until it answers, and ends it where it doesn't. @returns what is wrong, where it didn't */
  async #follow({ pid, kill }: ChildProcess, port: number, over: AbortSignal): Promise<string | undefined> {
    const limit = this.#options.settings().modelServer.startTimeout;
    const deadline = performance.now() + limit;
    while (!over.aborted) {
      if (await answers(port, over)) {
        // Another server may listen where this one could not.
        await delay(askMilliseconds, undefined, { signal: over }).catch(() => undefined);
        if (isAborted(over)) return undefined;
        this.#log.info({ pid, port }, "the model server answers");
        this.#become({ phase: "running", pid, reason: null });
        return undefined;
      }
      if (performance.now() > deadline) {
        kill();
        return `it did not answer within ${limit} ms (inference.model_server.start_timeout)`;
      }
      await delay(askMilliseconds, undefined, { signal: over }).catch(() => undefined);
    }
    return undefined;
  }

  #isEnding(): boolean {
    return this.#ending.signal.aborted;
  }

  #become(state: ModelServerState): void {
    this.#state = state;
    this.#options.onState(state);
  }
}

function processFile(directory: string): string {
  return join(directory, "server.pid");
}

/**
 * Ends a model server that outlived its node, and processes of models that outlived their server: they hold the port and
 * the memory.
 * @param limitMilliseconds until SIGKILL follows SIGTERM
 * @throws ModelServerError where it does not end
 */
export async function stopLeftover(directory: string, log: Logger, limitMilliseconds: number): Promise<void> {
  const noted = await notedProcess(processFile(directory));
  if (noted?.binary === undefined) return;
  const { pid, binary, running } = noted;
  if (running !== undefined) {
    log.warn({ pid }, "a model server of an earlier run of this node is still there and is stopped");
    if (!(await endProcess(running, limitMilliseconds))) {
      throw new ModelServerError(`the model server of an earlier run (process ${pid}) does not end. Stop it`);
    }
  }
  await killModels(pid, binary);
  await rm(processFile(directory), { force: true });
}

function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}

async function answers(port: number, signal: AbortSignal): Promise<boolean> {
  try {
    const response = await fetch(`http://127.0.0.1:${port}/api/version`, {
      signal: AbortSignal.any([signal, AbortSignal.timeout(2_000)]),
    });
    await response.body?.cancel();
    return response.ok;
  } catch {
    return false;
  }
}
