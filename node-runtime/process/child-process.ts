/** Child processes of the node: spawning, output capture and restart backoff. */
import { spawn, type SpawnOptions } from "node:child_process";
import { once } from "node:events";
import { ExponentialBackoff, type IBackoff } from "cockatiel";

const maxRetainedLines = 20;
/** Retained lines, and lines that are logged verbatim, are truncated to this length. */
export const maxLineLength = 500;

/** Splits a process's output into lines and retains the last ones for the exit report. */
export class ProcessOutput {
  /** Oldest first. */
  readonly lastLines: string[] = [];
  readonly #onLine: (line: string) => string | undefined;
  #partialLine = "";

  /** @param onLine writes a line to the node's log and returns the text to retain */
  constructor(onLine: (line: string) => string | undefined) {
    this.#onLine = onLine;
  }

  write(chunk: string): void {
    const lines = (this.#partialLine + chunk).split("\n");
    this.#partialLine = lines.pop() ?? "";
    for (const line of lines) {
      const kept = line.trim() === "" ? undefined : this.#onLine(line.trim());
      if (kept === undefined) continue;
      this.lastLines.push(kept.slice(0, maxLineLength));
      if (this.lastLines.length > maxRetainedLines) this.lastLines.shift();
    }
  }

  /** Flushes the last line after the stream has ended. */
  end(): void {
    this.write("\n");
  }
}

export interface ProcessExit {
  code: number | null;
  signal: NodeJS.Signals | null;
  /** The last lines of output. */
  lastLines: readonly string[];
}

export interface ChildProcess {
  readonly pid: number;
  /** Never rejects. */
  readonly ended: Promise<ProcessExit>;
  /** Sends SIGTERM. After the limit, calls `onTimeout` and sends SIGKILL. Resolves when the process has exited. */
  readonly end: (limitMilliseconds: number, onTimeout?: () => void) => Promise<void>;
  readonly kill: () => void;
}

interface ChildOptions extends Pick<SpawnOptions, "cwd" | "env" | "detached"> {
  /** See {@link ProcessOutput}. `stopping` is true once the process has been signalled to stop. */
  onLine: (line: string, stopping: boolean) => string | undefined;
  /** Cleanup that runs after exit but before the output closes, because other processes may hold the pipes open. */
  afterExit?: (pid: number) => Promise<void>;
}

/**
 * Spawns a program with its arguments.
 * @throws Error if it cannot be started
 */
export async function startProcess(
  [program = "", ...parameters]: readonly string[],
  { onLine, afterExit, ...options }: ChildOptions,
): Promise<ChildProcess> {
  const child = spawn(program, parameters, { ...options, stdio: ["ignore", "pipe", "pipe"] });
  let stopping = false;
  const output = new ProcessOutput((line) => onLine(line, stopping));
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (chunk: string) => {
      output.write(chunk);
    });
  }
  const exited = once(child, "exit").catch(() => undefined);
  const closed = once(child, "close").catch(() => undefined);
  await once(child, "spawn").catch((error: unknown) => {
    throw new Error(`${program} could not be started: ${(error as Error).message}`, { cause: error });
  });
  const { pid = 0 } = child;
  const ended = (async (): Promise<ProcessExit> => {
    await exited;
    await afterExit?.(pid);
    await closed;
    output.end();
    return { code: child.exitCode, signal: child.signalCode, lastLines: output.lastLines };
  })();
  const kill = (): void => {
    stopping = true;
    child.kill("SIGKILL");
  };
  return {
    pid,
    ended,
    kill,
    end: async (limitMilliseconds, onTimeout) => {
      stopping = true;
      child.kill("SIGTERM");
      const timer = setTimeout(() => {
        onTimeout?.();
        kill();
      }, limitMilliseconds);
      await ended;
      clearTimeout(timer);
    },
  };
}

/** A process that ran this long counts as healthy, which resets the backoff. */
const stableRunMilliseconds = 30_000;

/** Initial and maximum delay, in milliseconds. */
export interface BackoffLimits {
  initial: number;
  max: number;
}

/** Exponential backoff with jitter between restarts of a failing program. */
export class RestartBackoff {
  readonly #backoff: ExponentialBackoff<unknown>;
  #latest: IBackoff<unknown> | undefined;
  #failures = 0;

  constructor({ initial, max }: BackoffLimits) {
    this.#backoff = new ExponentialBackoff({ initialDelay: initial, maxDelay: max });
  }

  /** @returns the delay in milliseconds and the number of consecutive failures, including this one */
  next(ranMilliseconds: number): { pause: number; failures: number } {
    if (ranMilliseconds > stableRunMilliseconds) this.reset();
    this.#failures += 1;
    this.#latest = this.#latest?.next(undefined) ?? this.#backoff.next();
    return { pause: Math.round(this.#latest.duration), failures: this.#failures };
  }

  reset(): void {
    this.#latest = undefined;
    this.#failures = 0;
  }
}
