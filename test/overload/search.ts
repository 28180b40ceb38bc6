/** Searches for the most expensive requests of a system, on a node whose memory is limited to 1 GiB. */
import { globSync, readFileSync, writeFileSync } from "node:fs";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { limitMemory } from "../support/cgroup.ts";
import { Random } from "../support/random.ts";
import { createNodeSetup, launch, type NodeSetup } from "../support/running-cluster.ts";
import type { Case, HttpRequest } from "./generator.ts";
import { prepareKnownCases } from "./known-cases.ts";
import { configure, createSend, findFault, listCases, mebibyte, send, type System } from "./systems.ts";

export interface Cost {
  name: string;
  bytes: number;
  status: number;
  /** Of the busiest thread. */
  cpuMilliseconds: number;
  /** The slowest of the short requests that ran at the same time. */
  stallMilliseconds: number;
  /** The peak of the resident memory, above that before the request. */
  megabytes: number;
  fault: string | undefined;
}

const timeoutMilliseconds = 120_000;

/** A node that is restarted if a request kills or hangs it. */
class LimitedNode {
  readonly #setup: NodeSetup;
  readonly #probe: HttpRequest;
  #node: ReturnType<typeof launch> | undefined;
  #limit: Disposable | undefined;

  constructor(setup: NodeSetup, system: System) {
    this.#setup = setup;
    // Grape's lists also need the thread of the index.
    this.#probe = {
      method: "GET",
      path: system === "grape" ? "/api/v1/documents?collection=read" : "/api/v1/kv/probe",
    };
  }

  async restart(): Promise<void> {
    await this.stop();
    this.#node = launch(this.#setup);
    this.#limit = limitMemory([this.#node.process.pid ?? NaN], 1024 * mebibyte);
    await this.#node.logged("ready");
    // Until the startup work has ended.
    for (let busy = Infinity; busy > 30;) {
      const readCpu = this.#startCpuClock();
      await delay(300);
      busy = readCpu();
    }
  }

  async stop(): Promise<void> {
    const node = this.#node;
    node?.process.kill("SIGTERM");
    const timer = setTimeout(() => node?.process.kill("SIGKILL"), 5_000);
    await node?.ended;
    clearTimeout(timer);
    this.#limit?.[Symbol.dispose]();
    this.#limit = undefined;
  }

  async measure(name: string, built: HttpRequest): Promise<Cost> {
    const request = { ...built, body: built.body && Buffer.from(built.body) };
    const directory = `/proc/${this.#node?.process.pid}`;
    const readPeak = (): number => Number(/VmHWM:\s+(\d+)/.exec(readIfExists(`${directory}/status`))?.[1] ?? 0) * 1024;
    writeFileSync(`${directory}/clear_refs`, "5");
    const before = readPeak();
    const readCpu = this.#startCpuClock();
    const cost = { cpuMilliseconds: 0, stallMilliseconds: 0, megabytes: 0 };
    const sample = (): void => {
      cost.cpuMilliseconds = Math.max(cost.cpuMilliseconds, readCpu());
      cost.megabytes = Math.max(cost.megabytes, Math.round((readPeak() - before) / 1e6));
    };
    const sampler = setInterval(sample, 100);
    const timeout = setTimeout(() => this.#node?.process.kill("SIGKILL"), timeoutMilliseconds);
    const pending = send(this.#setup.url, request);
    let isAlive = true;
    for (let isDone = false; !isDone;) {
      isDone = await Promise.race([pending.then(() => true), delay(50, false)]);
      const began = performance.now();
      isAlive = (await send(this.#setup.url, this.#probe)).status !== 0;
      cost.stallMilliseconds = Math.max(cost.stallMilliseconds, Math.round(performance.now() - began));
    }
    clearInterval(sampler);
    clearTimeout(timeout);
    sample();
    if (!isAlive) await this.restart();
    const response = await pending;
    const fault = isAlive ? findFault(response) : "the node died or hung";
    return { name, bytes: request.body?.length ?? 0, status: response.status, ...cost, fault };
  }

  /** Returns a function that reads the CPU time of the busiest thread since this call. */
  #startCpuClock(): () => number {
    const tasks = `/proc/${this.#node?.process.pid}/task`;
    const read = (): [string, number][] =>
      globSync(`${tasks}/*/schedstat`).map((file) => [file, Number.parseInt(readIfExists(file) || "0") / 1e6]);
    const before = new Map(read());
    return () => Math.round(Math.max(0, ...read().map(([file, time]) => time - (before.get(file) ?? 0))));
  }
}

function readIfExists(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}

/** 1 is the target for either resource. */
export function weigh({ cpuMilliseconds, megabytes }: Cost): number {
  return Math.max(cpuMilliseconds / 1_000, megabytes / 200);
}

/** Each operation gets cases until their largest sizes add up to this. */
const mebibytesPerOperation = { coordinator: 8, ollamamax: 64, grape: 400, maif: 400 };

interface SearchOptions {
  command: string;
  seed: number;
  /** So many of the costliest cases are measured again, each on a new process, because a grown heap hides memory use. */
  finalists: number;
}

/** Returns the cost of each case at its most expensive size, the costliest first. */
export async function searchCosts(
  t: Pick<TestContext, "after">,
  system: System,
  options: SearchOptions,
): Promise<Cost[]> {
  const setup = { ...(await createNodeSetup(await configure(t, system))), command: options.command };
  const node = new LimitedNode(setup, system);
  const random = new Random(options.seed);
  const results: { subject: Case; size: number; cost: Cost }[] = [];
  const run = async (subject: Case, size: number): Promise<Cost> => {
    const cost = await node.measure(subject.name, subject.build(size));
    results.push({ subject, size, cost });
    return cost;
  };
  const rank = (): typeof results => {
    const sorted = results.toSorted(
      ({ cost: left }, { cost: right }) => Number(!left.fault) - Number(!right.fault) || weigh(right) - weigh(left),
    );
    return [...Map.groupBy(sorted, ({ subject }) => subject).values()].flatMap((sizes) => sizes.slice(0, 1));
  };
  try {
    await node.restart();
    for (const cases of await listCases(system, setup.url, random)) {
      let budget = mebibytesPerOperation[system] * mebibyte;
      for (const subject of cases) {
        if (budget <= 0) break;
        budget -= subject.maxBytes;
        for (let size = subject.maxBytes; size > 4_000; size /= 4) {
          if (![0, 400, 413].includes((await run(subject, size)).status)) break;
        }
      }
    }
    const finalists = rank().slice(0, options.finalists);
    const known = await prepareKnownCases[system](createSend(setup.url), random);
    for (const { subject, size } of [...finalists, ...known.map((each) => ({ subject: each, size: 0 }))]) {
      if (options.finalists > 0) await node.restart();
      await run(subject, size);
    }
    return rank().map(({ cost }) => cost);
  } finally {
    await node.stop();
    await setup.remove();
  }
}
