/** A program that the node runs beside itself: one process of it, what that writes, and the pause before the next one. */
import { spawn, type SpawnOptions } from "node:child_process";
import { once } from "node:events";
import { ExponentialBackoff, type IBackoff } from "cockatiel";

const keptLines = 20;
/** What is kept of a line, and of one that is logged as it came. */
export const longestLine = 500;

/** Cuts what a process writes into lines, and keeps the last ones for the report of its end. */
export class ProcessOutput {
  /** Oldest first. */
  readonly lastLines: string[] = [];
  readonly #take: (line: string) => string | undefined;
  #rest = "";

  /** @param take puts a line into the node's log. @returns what is to be kept of it */
  constructor(take: (line: string) => string | undefined) {
    this.#take = take;
  }

  write(chunk: string): void {
    const lines = (this.#rest + chunk).split("\n");
    this.#rest = lines.pop() ?? "";
    for (const line of lines) {
      const kept = line.trim() === "" ? undefined : this.#take(line.trim());
      if (kept === undefined) continue;
      this.lastLines.push(kept.slice(0, longestLine));
      if (this.lastLines.length > keptLines) this.lastLines.shift();
    }
  }

  /** The stream has ended. */
  end(): void {
    this.write("\n");
  }
}

/** How a process ended. */
export interface ProcessEnd {
  code: number | null;
  signal: NodeJS.Signals | null;
  /** What it wrote last. */
  lastLines: readonly string[];
}

export interface ChildProcess {
  readonly pid: number;
  /** Never rejects. */
  readonly ended: Promise<ProcessEnd>;
  /** SIGTERM, and SIGKILL after the limit; `onLate` is told of that. Resolves when it has ended. */
  readonly end: (limitMilliseconds: number, onLate?: () => void) => Promise<void>;
  readonly kill: () => void;
}

interface ChildOptions extends Pick<SpawnOptions, "cwd" | "env" | "detached"> {
  /** As {@link ProcessOutput} has it; `ending`: what it says now comes of being told to end. */
  take: (line: string, ending: boolean) => string | undefined;
  /** What is left to do once it has ended, before its output has: others may hold that open. */
  afterExit?: (pid: number) => Promise<void>;
}

/** Starts a process by a program and its arguments. @throws Error where that can't be done */
export async function startProcess(
  [program = "", ...parameters]: readonly string[],
  { take, afterExit, ...options }: ChildOptions,
): Promise<ChildProcess> {
  const child = spawn(program, parameters, { ...options, stdio: ["ignore", "pipe", "pipe"] });
  let ending = false;
  const output = new ProcessOutput((line) => take(line, ending));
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
  const ended = (async (): Promise<ProcessEnd> => {
    await exited;
    await afterExit?.(pid);
    await closed;
    output.end();
    return { code: child.exitCode, signal: child.signalCode, lastLines: output.lastLines };
  })();
  const kill = (): void => {
    ending = true;
    child.kill("SIGKILL");
  };
  return {
    ...{ pid, ended, kill },
    end: async (limitMilliseconds, onLate) => {
      ending = true;
      child.kill("SIGTERM");
      const timer = setTimeout(() => {
        onLate?.();
        kill();
      }, limitMilliseconds);
      await ended;
      clearTimeout(timer);
    },
  };
}

/** A process that ran this long was well: the next pause is a short one again. */
const wellMilliseconds = 30_000;

/** First and longest pause, in milliseconds. */
export interface PauseLimits {
  first: number;
  most: number;
}

/** The pauses between a program's end and its next start: they grow, with jitter, while it fails. */
export class RestartPauses {
  readonly #backoff: ExponentialBackoff<unknown>;
  #latest: IBackoff<unknown> | undefined;
  #failures = 0;

  constructor({ first, most }: PauseLimits) {
    this.#backoff = new ExponentialBackoff({ initialDelay: first, maxDelay: most });
  }

  /** @returns milliseconds to wait now, and how many failures in a row this one makes */
  next(ranMilliseconds: number): { pause: number; failures: number } {
    if (ranMilliseconds > wellMilliseconds) this.reset();
    this.#failures += 1;
    this.#latest = this.#latest?.next(undefined) ?? this.#backoff.next();
    return { pause: Math.round(this.#latest.duration), failures: this.#failures };
  }

  reset(): void {
    this.#latest = undefined;
    this.#failures = 0;
  }
}
