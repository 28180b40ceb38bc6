/** Starts the nodes of a recorded run, loads them, injects faults and reads their signals. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdir, rmdir, writeFile } from "node:fs/promises";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { Agent } from "node:http";
import { requestJson } from "../support/json-request.ts";
import { Random } from "../support/random.ts";
import { type NodeSetup, nodeEnvironment } from "../support/running-cluster.ts";
import type { RecordedSample } from "./recording.ts";
import type { FaultCommand, NodeReport } from "./recorded-node.ts";

const program = fileURLToPath(new URL("recorded-node.ts", import.meta.url));

export class RecordedNode {
  readonly place: NodeSetup;
  readonly process: ChildProcess;
  readonly moments: RecordedSample[] = [];
  told: NodeReport | undefined;
  /** When the recording began, by this process's clock. */
  #begin = 0;
  #first: number | undefined;

  constructor(location: NodeSetup) {
    this.place = location;
    this.process = fork(program, [location.file], {
      cwd: location.directory,
      env: nodeEnvironment(),
      stdio: ["ignore", "ignore", "inherit", "ipc"],
    });
    this.process.on("message", (reported: NodeReport) => {
      this.told = reported;
      if (this.#begin === 0) return;
      this.#first ??= reported.sample.elapsed;
      this.moments.push({ time: (reported.sample.elapsed - this.#first) / 1000, values: reported.sample.values });
    });
  }

  get pid(): number {
    return this.process.pid ?? 0;
  }

  get enginePid(): number {
    return this.told?.enginePid ?? 0;
  }

  /** Seconds since the recording began; 0 before it does. */
  get time(): number {
    return this.#begin === 0 ? 0 : (performance.now() - this.#begin) / 1000;
  }

  /** Resolves with the first sample, which means that the node is serving. */
  async ready(): Promise<void> {
    if (this.told !== undefined) return;
    const ended = once(this.process, "exit").then(([code]) => {
      throw new Error(`the node ended with ${String(code)} before it was ready`);
    });
    await Promise.race([once(this.process, "message"), ended]);
    ended.catch(() => undefined);
  }

  record(): void {
    this.#begin = performance.now();
  }

  inject(command: FaultCommand): void {
    this.process.send(command);
  }

  async stop(): Promise<void> {
    const { enginePid } = this;
    if (this.process.exitCode === null) {
      const ended = once(this.process, "exit");
      this.process.kill("SIGKILL");
      await ended;
    }
    if (enginePid !== 0) signal(enginePid, "SIGKILL");
  }
}

/** Signals a process that may have exited. */
export function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // It has already exited.
  }
}

/** Paced reads and writes. Failures are ignored here, because the node counts them. */
export class PacedLoad {
  readonly #url: string;
  readonly #random: Random;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 64 });
  readonly #timer: NodeJS.Timeout;
  #owed = 0;
  #inFlight = 0;
  #written = 0;
  /** Requests per second. */
  rate: number;
  valueBytes = 100;
  /** Share of requests that are writes. */
  writes = 0.5;

  constructor(url: string, rate: number, random: Random) {
    this.#url = url;
    this.rate = rate;
    this.#random = random;
    this.#timer = setInterval(() => {
      this.#owed = Math.min(this.#owed + this.rate / 20, this.rate);
      for (; this.#owed >= 1; this.#owed -= 1) this.#sendRequest();
    }, 50);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#agent.destroy();
  }

  #sendRequest(): void {
    // Like a fixed pool of clients: a client that waits for a response sends nothing else.
    if (this.#inFlight >= 200) return;
    this.#inFlight += 1;
    const write = this.#random.number() < this.writes;
    this.#written += write ? 1 : 0;
    const key = `run/${write && this.valueBytes > 1_000 ? this.#written : this.#random.below(500)}`;
    const options = write ? { method: "PUT", body: { text: "x".repeat(this.valueBytes) } } : {};
    requestJson(`${this.#url}/api/v1/kv/${key}`, { ...options, agent: this.#agent, timeout: 8_000 })
      .catch(() => undefined)
      .finally(() => {
        this.#inFlight -= 1;
      });
  }
}

/** A cgroup (v1) that limits a process's memory or CPU time. */
export class Cgroup {
  readonly #directory: string;
  readonly #outer: string;

  private constructor(outer: string, directory: string) {
    this.#outer = outer;
    this.#directory = directory;
  }

  static async create(kind: "memory" | "cpu", name: string): Promise<Cgroup> {
    const own = new RegExp(`^\\d+:${kind}:(.*)$`, "m").exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1] ?? "/";
    const outer = `/sys/fs/cgroup/${kind}${own}`;
    const directory = `${outer}/quorumkit-${name}-${process.pid}`;
    await mkdir(directory);
    return new Cgroup(outer, directory);
  }

  async set(file: string, value: number): Promise<void> {
    await writeFile(`${this.#directory}/${file}`, String(value));
  }

  async remove(): Promise<void> {
    // Only an empty cgroup can be removed.
    const inside = readFileSync(`${this.#directory}/cgroup.procs`, "utf8").split("\n").filter(Boolean);
    for (const pid of inside) await writeFile(`${this.#outer}/cgroup.procs`, pid).catch(() => undefined);
    await rmdir(this.#directory).catch(() => undefined);
  }
}
