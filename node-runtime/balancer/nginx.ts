/** Runs nginx as a child process and manages and validates its config files. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface, type Interface } from "node:readline";
import type { Logger } from "pino";
import { resolveListenHost } from "../common/networks.ts";
import { describeError } from "../config/file.ts";
import type { BalancerConfig } from "./config.ts";
import { OldWorkers } from "./old-workers.ts";

interface ErrorRecord {
  level: "debug" | "warn" | "error" | "fatal";
  message: string;
}

const levels: Readonly<Record<string, ErrorRecord["level"]>> = {
  debug: "debug",
  info: "debug",
  notice: "debug",
  warn: "warn",
  error: "error",
  crit: "error",
  alert: "error",
  emerg: "fatal",
};

/** Removes query strings, because nginx logs the full request line of a failed request. */
export function parseErrorLine(line: string): ErrorRecord {
  const match = /^(?:\S+ \S+ |nginx: )\[(\w+)\] (?:\d+#\d+: )?(.*)$/s.exec(line);
  const [, level = "", message = line] = match ?? [];
  // The config also serves nginx 1.22, which has no other syntax.
  if (message.startsWith('the "listen ... http2" directive is deprecated')) return { level: "debug", message };
  return { level: levels[level] ?? "error", message: withoutQueries(message) };
}

function withoutQueries(message: string): string {
  return message.replace(/\?[^\s"]*/g, "?…").replace(/, referrer: "[^"]*"/g, "");
}

/** Adds IPv6 listeners to nginx.conf if this host is reachable only over IPv6. */
export function addIpv6Listeners(main: string, wildcard = resolveListenHost("0.0.0.0")): string {
  return wildcard === "::" ? main.replaceAll(/listen 0\.0\.0\.0(:.*;)/g, "$& listen [::]$1") : main;
}

/** nginx reports that it has loaded a config only at level `notice`. An edited nginx.conf may lack the generated directive. */
function enableNotices(main: string): string {
  const generated = /^error_log stderr \w+;/m;
  const directive = "error_log stderr notice;";
  return generated.test(main) ? main.replace(generated, directive) : `${main}\n${directive}\n`;
}

/** Waits until nginx has loaded its config or has exited. Resolves with nginx's errors if it gave up on the config. */
function waitForLoad(errorLog: Interface): Promise<string | undefined> {
  return new Promise((resolve) => {
    const errors = new Set<string>();
    const finish = (error?: string): void => {
      errorLog.off("line", onLine).off("close", finish);
      resolve(error);
    };
    const onLine = (line: string): void => {
      const { level, message } = parseErrorLine(line);
      if (message === "start worker processes") finish();
      if (level !== "fatal") return;
      errors.add(message);
      // nginx retries an address that is in use, and logs another error when it gives up.
      if (!message.endsWith("in use)")) finish([...errors].join("\n"));
    };
    errorLog.on("line", onLine).once("close", finish);
  });
}

export interface NginxFiles {
  /** nginx.conf: everything that does not change when nodes join or leave. */
  main: string;
  /** upstreams.conf, which nginx.conf includes. */
  upstreams: string;
}

type NginxOptions = Pick<BalancerConfig["nginx"], "program" | "runDirectory">;

/** nginx rejected its config. */
export class NginxRefusedError extends Error {
  override readonly name = "NginxRefusedError";
}

export class Nginx {
  readonly #options: NginxOptions;
  readonly #log: Logger;
  readonly #onShed: (() => void) | undefined;
  #applied: NginxFiles | undefined;
  #child: ChildProcess | undefined;
  /** Undefined once nginx has exited. */
  #errorLog: Interface | undefined;
  #exit: Promise<string> | undefined;

  /** @param onShed called for each request for which no node has capacity */
  constructor(options: NginxOptions, log: Logger, onShed?: () => void) {
    this.#onShed = onShed;
    this.#options = options;
    this.#log = log;
  }

  isApplied(files: NginxFiles): boolean {
    return this.#applied?.main === files.main && this.#applied.upstreams === files.upstreams;
  }

  /** Resolves with a description of how nginx exited. */
  get exited(): Promise<string> {
    return this.#exit ?? Promise.reject(new Error("nginx was not started"));
  }

  /** @throws NginxRefusedError */
  async start(files: NginxFiles): Promise<void> {
    await this.#install(files);
    this.#applied = files;
    const child = this.#spawn([]);
    this.#child = child;
    const errorLog = createInterface(child.stderr as NonNullable<typeof child.stderr>);
    this.#errorLog = errorLog;
    errorLog.once("close", () => (this.#errorLog = undefined));
    const oldWorkers = new OldWorkers();
    errorLog.on("line", (line) => {
      // nginx logs this for every request that it sheds. The access log has them too.
      if (line.includes(" no live upstreams while ")) {
        this.#onShed?.();
        return;
      }
      const { level, message } = parseErrorLine(line);
      this.#log[level]({ program: "nginx" }, message);
      for (const pid of oldWorkers.observe(message)) {
        this.#log.warn({ worker: pid }, "too many workers remain from earlier reloads; stopping the least active one");
        signalIfRunning(pid, "SIGTERM");
      }
    });
    this.#exit = new Promise((resolve) => {
      child.once("exit", (code, signal) => {
        // Workers whose master was killed would otherwise run forever and hold the ports.
        if (child.pid !== undefined) signalIfRunning(-child.pid, "SIGKILL");
        resolve(code === null ? `on ${signal ?? "a signal"}` : `with code ${code}`);
      });
    });
    // If this load fails, nginx exits, which `exited` reports.
    await Promise.all([once(child, "spawn"), waitForLoad(errorLog)]);
  }

  /**
   * Reloads nginx with these files, which may be unchanged if only certificates have changed. In-flight requests finish with
   * the old config.
   * @throws NginxRefusedError, in which case nginx keeps its current config
   */
  async reload(files: NginxFiles): Promise<void> {
    await this.#install(files);
    this.#child?.kill("SIGHUP");
    // `nginx -t` misses errors that depend on the running state, such as an address that is in use.
    const error = this.#errorLog && (await waitForLoad(this.#errorLog));
    if (error !== undefined) await this.#reject(error);
    this.#applied = files;
  }

  /** Stops nginx after in-flight requests have finished, or after `limit` ms. */
  async stop(limit: number): Promise<void> {
    if (this.#child === undefined) return;
    this.#child.kill("SIGQUIT");
    const timer = setTimeout(() => this.#child?.kill("SIGTERM"), limit);
    await this.exited;
    clearTimeout(timer);
  }

  /** Writes and validates the files. If nginx rejects them, restores the previous ones. */
  async #install(files: NginxFiles): Promise<void> {
    await this.#write(files);
    const error = await this.#test();
    if (error !== undefined) await this.#reject(error);
  }

  async #reject(error: string): Promise<never> {
    if (this.#applied !== undefined) await this.#write(this.#applied);
    throw new NginxRefusedError(error);
  }

  async #write({ main, upstreams }: NginxFiles): Promise<void> {
    await this.#replace("upstreams.conf", upstreams);
    await this.#replace("nginx.conf", enableNotices(main));
  }

  async #replace(name: string, text: string): Promise<void> {
    const path = join(this.#options.runDirectory, name);
    await writeFile(`${path}.new`, text);
    await rename(`${path}.new`, path);
  }

  /** Returns nginx's error message, or undefined if the files are valid. */
  async #test(): Promise<string | undefined> {
    const child = this.#spawn(["-t", "-q"]);
    let text = "";
    child.stderr?.on("data", (chunk: Buffer) => {
      text += chunk.toString();
    });
    const code = await new Promise((resolve, reject) => {
      child.once("error", (error) => {
        reject(new Error(`cannot start ${this.#options.program}: ${describeError(error)}`, { cause: error }));
      });
      child.once("close", resolve);
    });
    if (code === 0) return undefined;
    const lines = text.split("\n").filter((line) => /\[(?:emerg|alert|crit|error)\]/.test(line));
    return (lines.length > 0 ? lines : text.split("\n")).map((line) => parseErrorLine(line).message).join("\n");
  }

  #spawn(args: readonly string[]): ChildProcess {
    const { program, runDirectory } = this.#options;
    // nginx writes the access log to the balancer's standard output.
    return spawn(program, ["-e", "stderr", "-p", runDirectory, "-c", join(runDirectory, "nginx.conf"), ...args], {
      cwd: runDirectory,
      env: { PATH: process.env["PATH"] ?? "" },
      stdio: ["ignore", "inherit", "pipe"],
      // A separate process group, so that Ctrl+C reaches only the balancer, which then stops nginx gracefully.
      detached: true,
    });
  }
}

function signalIfRunning(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // It has already exited.
  }
}
