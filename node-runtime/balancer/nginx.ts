/** nginx as a child: its files, its test of them, and its process. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Logger } from "pino";
import { listenHost } from "../common/networks.ts";
import { reasonOf } from "../config/file.ts";

/** A line of its error log that was understood as far as it goes. */
interface ErrorRecord {
  level: "info" | "warn" | "error" | "fatal";
  message: string;
}

const levels: Readonly<Record<string, ErrorRecord["level"]>> = {
  debug: "info",
  info: "info",
  notice: "info",
  warn: "warn",
  error: "error",
  crit: "error",
  alert: "error",
  emerg: "fatal",
};

/** Reads a line. Queries are taken out: nginx writes the whole first line of a request that failed. */
export function readErrorLine(line: string): ErrorRecord {
  const words = /^(?:\S+ \S+ |nginx: )\[(\w+)\] (?:\d+#\d+: )?(.*)$/s.exec(line);
  const [, level = "", message = line] = words ?? [];
  return { level: levels[level] ?? "error", message: withoutQueries(message) };
}

function withoutQueries(message: string): string {
  return message.replace(/\?[^\s"]*/g, "?…").replace(/, referrer: "[^"]*"/g, "");
}

/** nginx.conf as this machine needs it: on IPv6, too, where others have nothing else to reach it by. */
export function listenEverywhere(main: string, everywhere = listenHost("0.0.0.0")): string {
  return everywhere === "::" ? main.replaceAll(/listen 0\.0\.0\.0(:.*;)/g, "$& listen [::]$1") : main;
}

/** What nginx reads. */
export interface NginxFiles {
  /** nginx.conf: everything that stays as the nodes come and go. */
  main: string;
  /** upstreams.conf, which it includes. */
  upstreams: string;
}

/** Where it runs. */
interface NginxPlace {
  program: string;
  runDirectory: string;
}

/** nginx doesn't take its files. */
export class NginxRefusedError extends Error {
  override readonly name = "NginxRefusedError";
}

export class Nginx {
  readonly #place: NginxPlace;
  readonly #log: Logger;
  #applied: NginxFiles | undefined;
  #child: ChildProcess | undefined;
  #ended: Promise<string> | undefined;

  constructor(place: NginxPlace, log: Logger) {
    this.#place = place;
    this.#log = log;
  }

  /** Whether these are the files that it has. */
  has(files: NginxFiles): boolean {
    return this.#applied?.main === files.main && this.#applied.upstreams === files.upstreams;
  }

  /** Resolves with how it ended. */
  get ended(): Promise<string> {
    return this.#ended ?? Promise.reject(new Error("nginx was not started"));
  }

  /** @throws NginxRefusedError */
  async start(files: NginxFiles): Promise<void> {
    await this.#put(files);
    const child = this.#spawn([]);
    this.#child = child;
    createInterface(child.stderr as NonNullable<typeof child.stderr>).on("line", (line) => {
      const { level, message } = readErrorLine(line);
      this.#log[level]({ program: "nginx" }, message);
    });
    this.#ended = new Promise((resolve) => {
      child.once("exit", (code, signal) => {
        endRemains(child);
        resolve(code === null ? `by ${signal ?? "a signal"}` : `with code ${code}`);
      });
    });
    await once(child, "spawn");
  }

  /**
   * Gives it other files, or the same ones again where certificates beside them have changed. Requests that it is
   * answering are finished as they began.
   * @throws NginxRefusedError; then it goes on with what it has
   */
  async reload(files: NginxFiles): Promise<void> {
    await this.#put(files);
    this.#child?.kill("SIGHUP");
  }

  /** Lets it finish what it is answering, up to a limit in ms. */
  async stop(limit: number): Promise<void> {
    if (this.#child === undefined) return;
    this.#child.kill("SIGQUIT");
    const timer = setTimeout(() => this.#child?.kill("SIGTERM"), limit);
    await this.ended;
    clearTimeout(timer);
  }

  /** Writes the files and has them tested; where they are refused, those before are put back. */
  async #put(files: NginxFiles): Promise<void> {
    const before = this.#applied;
    await this.#write(files);
    const refusal = await this.#test();
    if (refusal === undefined) {
      this.#applied = files;
      return;
    }
    if (before !== undefined) await this.#write(before);
    throw new NginxRefusedError(refusal);
  }

  async #write({ main, upstreams }: NginxFiles): Promise<void> {
    await this.#replace("upstreams.conf", upstreams);
    await this.#replace("nginx.conf", main);
  }

  async #replace(name: string, text: string): Promise<void> {
    const path = join(this.#place.runDirectory, name);
    await writeFile(`${path}.new`, text);
    await rename(`${path}.new`, path);
  }

  /** What is wrong with the files, in nginx's words; undefined where nothing is. */
  async #test(): Promise<string | undefined> {
    const child = this.#spawn(["-t", "-q"]);
    let text = "";
    child.stderr?.on("data", (chunk: Buffer) => {
      text += chunk.toString();
    });
    const code = await new Promise((resolve, reject) => {
      child.once("error", (error) => {
        reject(new Error(`${this.#place.program} can't be started: ${reasonOf(error)}`, { cause: error }));
      });
      child.once("close", resolve);
    });
    if (code === 0) return undefined;
    const lines = text.split("\n").filter((line) => /\[(?:emerg|alert|crit|error)\]/.test(line));
    return (lines.length > 0 ? lines : text.split("\n")).map((line) => readErrorLine(line).message).join("\n");
  }

  #spawn(args: readonly string[]): ChildProcess {
    const { program, runDirectory } = this.#place;
    // It writes the access log to the standard output that it shares with the balancer.
    return spawn(program, ["-e", "stderr", "-p", runDirectory, "-c", join(runDirectory, "nginx.conf"), ...args], {
      cwd: runDirectory,
      env: { PATH: process.env["PATH"] ?? "" },
      stdio: ["ignore", "inherit", "pipe"],
      // A group of its own: a terminal's Ctrl+C is for the balancer, which then stops nginx as it should be.
      detached: true,
    });
  }
}

/** Workers whose master was killed would go on for ever, and keep the ports. */
function endRemains({ pid }: ChildProcess): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, "SIGKILL");
  } catch {
    // Nobody of the group is left: that is how it should be.
  }
}
