/** Supervises a workload's engine: a program that serves HTTP on a loopback port. */
import { mkdir, readdir, readFile, realpath, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import type { Environment } from "../common/programs.ts";
import { type ChildProcess, type PauseLimits, type ProcessEnd, startProcess } from "./child-process.ts";
import { endProcess, identify, notedProcess, noteProcess, signalAndWait } from "./process-identity.ts";
import { ProcessSupervisor } from "./supervisor.ts";

/** How one process of the engine is started and probed. */
export interface EngineCommand {
  binary: string;
  args: readonly string[];
  env: Readonly<Record<string, string>>;
  /** Directories to create before the start. */
  directories: readonly string[];
  port: number;
  /** The engine is ready once a GET of this path succeeds. */
  probePath: string;
  startTimeoutMilliseconds: number;
}

export interface EngineOptions {
  /** The subject of log messages, such as "the model server". */
  name: string;
  /** The config section with the options `port` and `start_timeout`, for error messages. */
  section: string;
  /** The engine's HOME and working directory. It also contains the PID file. */
  home: string;
  /** Called before every start, so that a restart applies config changes. Rejects if the binary is missing. */
  command: () => Promise<EngineCommand>;
  /** The node's environment. */
  environment: Environment;
  log: Logger;
  /** Logs a line of the engine's output. @returns the line if it may explain an exit */
  logLine: (line: string) => string | undefined;
  /** The argument that identifies worker processes of the binary. They outlive the engine unless they are killed. */
  workerArgument?: string;
  /** Default: 500 ms to 30 s. */
  backoff?: PauseLimits;
  /** The time between SIGTERM and SIGKILL. Default: 10,000. */
  stopMilliseconds?: number;
}

const defaultStopMilliseconds = 10_000;
const probeIntervalMilliseconds = 100;
/** The rest of the node's environment may contain secrets. */
const inheritedVariables = ["PATH", "LD_LIBRARY_PATH", "TZ"];

export class EngineSupervisor extends ProcessSupervisor {
  readonly #options: EngineOptions;
  readonly #pidFile: string;
  /** The command of the current process. */
  #command!: EngineCommand;

  constructor(options: EngineOptions) {
    const { name, log, backoff = { first: 500, most: 30_000 }, stopMilliseconds = defaultStopMilliseconds } = options;
    super({ name, log, backoff, stopLimitMilliseconds: stopMilliseconds, restartLimitMilliseconds: stopMilliseconds });
    this.#options = options;
    this.#pidFile = join(options.home, "server.pid");
  }

  /** Does not wait until the engine is ready. Idempotent. @throws if the binary is missing */
  async start(): Promise<void> {
    await this.#options.command();
    this.supervise();
  }

  protected async spawn(): Promise<ChildProcess> {
    const { home, command, environment, logLine } = this.#options;
    await mkdir(home, { recursive: true, mode: 0o700 });
    await this.#stopOrphans();
    const next = await command();
    // Workers are started with the resolved path, and are recognized by it.
    const binary = await realpath(next.binary);
    this.#command = { ...next, binary };
    for (const directory of next.directories) await mkdir(directory, { recursive: true, mode: 0o750 });
    const inherited = Object.entries(environment).filter(([name]) => inheritedVariables.includes(name));
    return startProcess([binary, ...next.args], {
      cwd: home,
      // A separate process group makes the workers findable.
      detached: true,
      env: { ...Object.fromEntries(inherited), ...next.env, HOME: home },
      take: logLine,
      // Workers would keep the output pipes open.
      afterExit: (pid) => this.#killWorkers(pid, binary),
    });
  }

  protected async probe({ pid }: ChildProcess, exited: AbortSignal): Promise<void> {
    const { name, section } = this.#options;
    const { binary, port, probePath, startTimeoutMilliseconds: timeout } = this.#command;
    const deadline = performance.now() + timeout;
    this.setState({ phase: "starting", serving: false, pid });
    await noteProcess(this.#pidFile, pid, binary).catch((error: unknown) => {
      this.log.warn({ reason: (error as Error).message }, `the process of ${name} can't be noted`);
    });
    for (let ready = false; !ready;) {
      ready = await responds(`http://127.0.0.1:${port}${probePath}`, exited);
      if (!ready && performance.now() > deadline) {
        throw new Error(`it did not answer within ${timeout} ms (${section}.start_timeout)`);
      }
      // Also after a success: the response may be from another server on the port, and this process about to exit.
      await delay(probeIntervalMilliseconds, undefined, { signal: exited });
    }
    this.log.info({ pid, port }, `${name} answers`);
    this.setState({ phase: "running", serving: true, pid });
  }

  protected async diagnose({ code, signal, lastLines }: ProcessEnd): Promise<Error> {
    await rm(this.#pidFile, { force: true }).catch(() => undefined);
    const status = signal === null ? `code ${code ?? "?"}` : `signal ${signal}`;
    const message = [`it ended with ${status}`, ...lastLines.slice(-1)].join(": ");
    if (!/address already in use/.test(message)) return new Error(message);
    const { port } = this.#command;
    return new Error(`port ${port} is in use; stop what listens there, or set ${this.#options.section}.port`);
  }

  protected toFailure(error: Error): Error {
    return error;
  }

  protected logFailure({ message }: Error, retry: object): void {
    this.log.error({ reason: message, ...retry }, `${this.#options.name} does not run: ${message}`);
  }

  /** An engine or its workers may have outlived a killed node. They would still use the port and the memory. */
  async #stopOrphans(): Promise<void> {
    const { name, stopMilliseconds = defaultStopMilliseconds } = this.#options;
    const noted = await notedProcess(this.#pidFile);
    if (noted?.binary === undefined) return;
    const { pid, binary, running } = noted;
    if (running !== undefined) {
      this.log.warn({ pid }, `${name} of an earlier run of this node is still there and is stopped`);
      if (!(await endProcess(running, stopMilliseconds))) {
        throw new Error(`${name} of an earlier run (process ${pid}) does not end. Stop it`);
      }
    }
    await this.#killWorkers(pid, binary);
    await rm(this.#pidFile, { force: true });
  }

  async #killWorkers(group: number, binary: string): Promise<void> {
    const { workerArgument } = this.#options;
    if (workerArgument === undefined) return;
    for (const pid of await listProcessGroup(group)) {
      const worker = await identify(pid);
      if (worker?.command[0] !== binary || !worker.command.includes(workerArgument)) continue;
      await signalAndWait(worker, "SIGKILL", 5_000);
    }
  }
}

/** Lists a process group without its leader. The list is empty on systems without /proc. */
async function listProcessGroup(group: number): Promise<number[]> {
  const pids = (await readdir("/proc").catch(() => [])).map(Number).filter((pid) => pid > 0 && pid !== group);
  const stats = await Promise.all(pids.map((pid) => readFile(`/proc/${pid}/stat`, "utf8").catch(() => "")));
  // The fields after the name in parentheses are state, parent and group.
  const groups = stats.map((stat) => Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[2]));
  return pids.filter((_, index) => groups[index] === group);
}

async function responds(url: string, signal: AbortSignal): Promise<boolean> {
  try {
    const response = await fetch(url, { signal: AbortSignal.any([signal, AbortSignal.timeout(2_000)]) });
    await response.body?.cancel();
    return response.ok;
  } catch {
    return false;
  }
}
