/** Runs a workload's declared engine as a child process that serves HTTP on a port. */
import { randomUUID } from "node:crypto";
import { mkdir, realpath, rm } from "node:fs/promises";
import { get } from "node:http";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type NodeConfig, parseDuration } from "@quorumkit/schema";
import {
  type EngineProgram,
  type EngineSpec,
  engineTitle,
  engineUrl,
  engineVariable,
  volumePath,
} from "@quorumkit/schema/internal/workloads.ts";
import type { Logger } from "pino";
import { type Environment, locateProgram } from "../common/programs.ts";
import {
  type ChildProcess,
  maxLineLength,
  type BackoffLimits,
  type ProcessExit,
  startProcess,
} from "./child-process.ts";
import { terminateProcess, readPidFile, writePidFile } from "./process-identity.ts";
import { ProcessSupervisor } from "./supervisor.ts";
import { killWorkers, runVariable } from "./workers.ts";

/** An engine whose arguments and environment are computed before each start. */
type SupervisedProgram = EngineProgram &
  Pick<EngineSpec, "volumes"> & {
    /** `host` is the address of its HTTP server, if that is not the suggested one. */
    command: (...args: Parameters<EngineSpec["command"]>) => Command | Promise<Command>;
  };
type Command = ReturnType<EngineSpec["command"]> & { host?: string };

interface EngineOptions {
  engine: SupervisedProgram;
  /** Read before every start, so that a restart applies config changes. */
  config: () => NodeConfig;
  /** The node's environment. */
  environment: Environment;
  log: Logger;
  /** Default: 500 ms to 30 s. */
  backoff?: BackoffLimits;
  /** The time between SIGTERM and SIGKILL. Default: 10,000. */
  stopMilliseconds?: number;
  /** Called after the engine has exited with code 0. It must not reject. */
  onCleanExit?: () => Promise<void>;
}

export interface EngineCrash {
  /** The engine's own words. It may contain paths and addresses. */
  cause: string;
  at: Date;
}

const defaultStopMilliseconds = 10_000;
const probeIntervalMilliseconds = 100;
/** The rest of the node's environment may contain secrets. */
const inheritedVariables = ["PATH", "LD_LIBRARY_PATH", "TZ"];

export class EngineSupervisor extends ProcessSupervisor {
  readonly #options: EngineOptions;
  /** The subject of log messages, with its article. */
  readonly #name: string;
  /** The engine's home and working directory. */
  readonly #home: string;
  readonly #pidFile: string;
  /** The executable and the settings of the current process. */
  #current!: { binary: string; runId: string; host: string; port: number; startTimeout: string };
  #lastCrash: EngineCrash | undefined;

  constructor(options: EngineOptions) {
    const {
      engine,
      log,
      backoff = { initial: 500, max: 30_000 },
      stopMilliseconds = defaultStopMilliseconds,
    } = options;
    const name = `the ${engineTitle(engine)}`;
    super({ name, log, backoff, stopLimitMilliseconds: stopMilliseconds, restartLimitMilliseconds: stopMilliseconds });
    this.#options = options;
    this.#name = name;
    this.#home = join(options.config().storage.dataDir, engine.kind);
    this.#pidFile = join(this.#home, "server.pid");
  }

  /** The latest crash of the engine or of one of its workers, according to its output. */
  get lastCrash(): EngineCrash | undefined {
    return this.#lastCrash;
  }

  /**
   * Does not wait until the engine is ready. Idempotent.
   * @throws if the binary is missing
   */
  start(): void {
    const { engine, config, environment } = this.#options;
    locateEngine(engine, engine.settings(config()).binary, environment);
    this.supervise();
  }

  protected async spawn(): Promise<ChildProcess> {
    const { engine, environment, log } = this.#options;
    const home = this.#home;
    await mkdir(home, { recursive: true, mode: 0o700 });
    await this.#stopOrphans();
    const config = this.#options.config();
    const { binary: configured, port, startTimeout } = engine.settings(config);
    const binary = await realpath(locateEngine(engine, configured, environment));
    const dataDirectory = config.storage.dataDir;
    for (const volume of engine.volumes)
      await mkdir(volumePath(volume, dataDirectory), { recursive: true, mode: 0o750 });
    const context = { host: "127.0.0.1", port, home, dataDirectory };
    const { args, env, host = context.host } = await engine.command(config, context);
    const runId = randomUUID();
    this.#current = { binary, runId, host, port, startTimeout };
    const inherited = Object.entries(environment).filter(([name]) => inheritedVariables.includes(name));
    if (this.isStopping()) throw new Error("the node is stopping");
    return startProcess([binary, ...args], {
      cwd: home,
      // A separate process group makes the workers findable.
      detached: true,
      env: { ...Object.fromEntries(inherited), ...env, [runVariable]: runId },
      onLine: (line) =>
        logEngineLine(engine, line, log, (cause) => {
          this.#lastCrash = { cause, at: new Date() };
        }),
      // Workers would keep the output pipes open.
      afterExit: (pid) => killWorkers(pid, runId),
    });
  }

  protected async probe({ pid }: ChildProcess, exited: AbortSignal): Promise<void> {
    const { probe, options } = this.#options.engine;
    const { binary, runId, host, port, startTimeout } = this.#current;
    const timeout = parseDuration(startTimeout);
    const deadline = performance.now() + timeout;
    this.setState({ phase: "starting", serving: false, pid });
    await writePidFile(this.#pidFile, pid, { binary, run_id: runId }).catch((error: unknown) => {
      this.log.warn({ reason: (error as Error).message }, `cannot record the process ID of ${this.#name}`);
    });
    for (let ready = false; !ready;) {
      ready = await responds(`${engineUrl(port, host)}${probe.path}`, exited);
      if (!ready && performance.now() > deadline) {
        throw new Error(`it did not respond within ${timeout} ms (${options.settings}.start_timeout)`);
      }
      // Also after a success: the response may be from another server on the port, and this process about to exit.
      await delay(probeIntervalMilliseconds, undefined, { signal: exited });
    }
    this.log.info({ pid, port }, `${this.#name} is responding`);
    this.setState({ phase: "running", serving: true, pid });
  }

  protected async diagnose({ code, signal, lastLines }: ProcessExit): Promise<Error> {
    await rm(this.#pidFile, { force: true }).catch(() => undefined);
    if (code === 0) await this.#options.onCleanExit?.();
    const status = signal === null ? `code ${code ?? "?"}` : `signal ${signal}`;
    const message = [`it exited with ${status}`, ...lastLines.slice(-1)].join(": ");
    if (!/address already in use/.test(message)) return new Error(message);
    const { port } = this.#current;
    return new Error(
      `port ${port} is in use; stop the process that listens on it, or set ${this.#options.engine.options.settings}.port`,
    );
  }

  protected toFailure(error: Error): Error {
    return error;
  }

  protected logFailure({ message }: Error, retry: object): void {
    this.log.error({ reason: message, ...retry }, `${this.#name} is not running: ${message}`);
  }

  /** An engine or its workers may have outlived a killed node. They would still use the port and the memory. */
  async #stopOrphans(): Promise<void> {
    const { stopMilliseconds = defaultStopMilliseconds } = this.#options;
    const recorded = await readPidFile(this.#pidFile);
    if (recorded === undefined) return;
    const { pid, run_id: runId, running } = recorded;
    if (running !== undefined) {
      this.log.warn({ pid }, `stopping ${this.#name}, which an earlier run of this node left running`);
      if (!(await terminateProcess(running, stopMilliseconds))) {
        throw new Error(`${this.#name} of an earlier run (process ${pid}) does not exit. Stop it manually`);
      }
    }
    if (runId !== undefined) await killWorkers(pid, runId);
    await rm(this.#pidFile, { force: true });
  }
}

/** Finds the executable: the configured one, else the one in the engine's variable, else the one on the PATH. */
export function locateEngine(engine: EngineProgram, configured: string | undefined, environment: Environment): string {
  const { settings, url } = engine.options;
  const variable = engineVariable(engine);
  const fix =
    `${engine.installHint}, and set ${settings}.binary or ${variable} to its path, or put it on the PATH` +
    (url === undefined
      ? ""
      : `; or set ${settings}.managed: false and list your existing ${engineTitle(engine)}s in ${url}`);
  const refuse = (problem: string): Error => new Error(`${problem}. ${fix}`);
  return locateProgram(engine.binary, {
    configured,
    option: `${settings}.binary`,
    variable,
    environment,
    createError: refuse,
  });
}

/**
 * Logs a line of the engine's output.
 * @returns the line if it may explain an exit
 */
export function logEngineLine(
  engine: EngineProgram,
  line: string,
  log: Logger,
  onCrash?: (cause: string) => void,
): string | undefined {
  const text = line.slice(0, maxLineLength);
  const record = engine.parseLog?.(text);
  const level = record?.level ?? "debug";
  log[level]({ [engine.kind.replaceAll("-", "_")]: text }, `${engineTitle(engine)}: ${record?.message ?? text}`);
  if (record?.isCrashCause === true) onCrash?.(record.message);
  return record?.level === "debug" ? undefined : text;
}

/** Avoids `fetch`, whose code would stay in memory. */
function responds(url: string, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    get(url, { agent: false, signal: AbortSignal.any([signal, AbortSignal.timeout(2_000)]) }, (response) => {
      const { statusCode = 0 } = response;
      response.destroy();
      resolve(statusCode >= 200 && statusCode < 300);
    }).on("error", () => {
      resolve(false);
    });
  });
}
