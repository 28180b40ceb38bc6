/**
 * Calls one mock model server directly and through nginx, LiteLLM and this gateway, in one run. Measures the added latency,
 * throughput per core, what happens to requests when a model server dies, and memory.
 */
import { execFile } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { startMockProcess, type MockProcess } from "../../support/mock-ollama/process.ts";
import { cpuSeconds, readTreeRss, planPinning, type Pinning } from "../processes.ts";
import type { LoadRequest, LoadResult, Quantiles } from "./load.ts";
import { measurePlacement } from "./placement.ts";
import { startTarget, targetNames, type Target, type TargetName } from "./targets.ts";

/** Targets; the latencies apply at {@link aimedRate}. */
export const aims = { p50: 1, p99: 5, rssMegabytes: 160, nginxRatio: 0.5, litellmRatio: 10, imageRatio: 2 } as const;
export const aimedRate = 1_000;

const rates = [100, 300, 1_000, 2_000] as const;
const streamRates = [10, 100] as const;
/** Request rates of the run in which a model server dies. */
export const failureRates = { whole: 50, streams: 20 } as const;

/** Small chats per second, alongside one chat per second with an image of this size. */
export const imageLoad = { rate: 200, megabytes: 20 } as const;

/** The JIT compiler shares the proxy's core and is busy for about this long. */
const warmSeconds = 30;
/** Rounds for results that have a target. The median counts, since other programs disturb single rounds. */
const rounds = 3;
const clients = 64;
const tokens = 20;
const tokensPerSecond = 50;
/** If fewer than this share of requests succeed, higher rates are skipped. */
const minSuccessShare = 0.9;

/** The result at one rate. `added` is the overhead over direct calls, or null for direct calls. */
export interface RateResult {
  rate: number;
  result: LoadResult;
  added: { latency: Quantiles; firstToken: Quantiles; chunk: Quantiles } | null;
}

export interface TargetReport {
  name: TargetName;
  /** Why the target could not be measured, or null. */
  unavailable: string | null;
  whole: RateResult[];
  streams: RateResult[];
  /** Empty if the target cannot keep up even without images. */
  besidePictures: RateResult[];
  /** A closed loop; null for direct calls. */
  capacity: {
    perSecond: number;
    /** Requests per second of the proxy's CPU time, which is what a dedicated core could serve. */
    perCoreSecond: number;
    /** The proxy's utilization of its core. If well below 1, the load generator limited `perSecond`. */
    busy: number;
  } | null;
  /** The same for streams, whose tokens the model server sends at once. */
  streamCapacity: TargetReport["capacity"];
  /** One of two model servers is killed halfway through. */
  failure: { whole: LoadResult; streams: LoadResult } | null;
  /** Megabytes, including child processes. */
  rss: { start: number; after: number; withP2p: number | null } | null;
}

export interface InferenceReport {
  pinning: string;
  seconds: number;
  aims: typeof aims;
  targets: TargetReport[];
  /** Time of the scheduler alone, in a large fleet. */
  placementMicroseconds: number;
}

const run = promisify(execFile);
const generator = fileURLToPath(new URL("generator.ts", import.meta.url));
const imageGenerator = fileURLToPath(new URL("pictures.ts", import.meta.url));

async function load(pins: Pinning, request: LoadRequest): Promise<LoadResult> {
  const [command, ...args] = [...pins.others, process.execPath, generator, JSON.stringify(request)];
  const { stdout } = await run(command, args, { maxBuffer: 1 << 20 });
  return JSON.parse(stdout) as LoadResult;
}

const mockModel = { models: [{ name: "mock:latest" }], loaded: ["mock:latest"], keep: 0 };

/**
 * Measures every target.
 * @param seconds duration of each measurement
 * @param program the node's bundle
 * @param only the targets to measure
 */
export async function measureInference(
  seconds: number,
  program: string,
  only: readonly TargetName[] = targetNames,
): Promise<InferenceReport> {
  const pins = planPinning();
  const targets: TargetReport[] = [];
  let direct: TargetReport | undefined;
  for (const name of only) {
    const report = await measureTarget(name, { pins, seconds, program, direct });
    if (name === "direct") direct = report;
    targets.push(report);
  }
  return { pinning: pins.description, seconds, aims, targets, placementMicroseconds: await measurePlacement() };
}

interface Conditions {
  pins: Pinning;
  seconds: number;
  program: string;
  direct: TargetReport | undefined;
}

async function measureTarget(name: TargetName, conditions: Conditions): Promise<TargetReport> {
  const { pins, seconds, program, direct } = conditions;
  const report: TargetReport = {
    name,
    unavailable: null,
    whole: [],
    streams: [],
    besidePictures: [],
    capacity: null,
    streamCapacity: null,
    failure: null,
    rss: null,
  };
  const mock = await startMockProcess({ ...mockModel, tokens: 16 }, pins.others);
  try {
    const target = await startTarget(name, [mock.port], { pins, program });
    try {
      const start = await readTargetRss(target);
      await warmUp(pins, target, name === "quorumkit" ? warmSeconds : seconds);
      report.whole = await measureAtRates(rates, direct?.whole, conditions, { target, stream: false });
      for (const stream of [false, true]) {
        report[stream ? "streamCapacity" : "capacity"] = await medianRound(
          () => measureCapacity(conditions, target, stream),
          (capacity) => capacity?.perCoreSecond ?? 0,
        );
      }
      await mock.set({ stamps: true, tokens, tokensPerSecond });
      report.streams = await measureAtRates(streamRates, direct?.streams, conditions, { target, stream: true });
      report.rss = start === null ? null : { start, after: (await readTargetRss(target)) ?? 0, withP2p: null };
      await mock.set({ stamps: false, tokens: 16, tokensPerSecond: 0 });
      if (report.whole.some(({ rate }) => rate === aimedRate))
        report.besidePictures = await measureWithImages(conditions, target);
    } finally {
      await target.stop();
    }
    report.failure = await measureFailover(name, conditions);
    if (name === "quorumkit" && report.rss !== null) report.rss.withP2p = await rssWithP2p(conditions, mock);
  } catch (error) {
    report.unavailable = error instanceof Error ? describeError(error) : String(error);
  } finally {
    await mock.kill();
  }
  return report;
}

function describeError(error: Error): string {
  return error.cause instanceof Error ? `${error.message}: ${error.cause.message}` : error.message;
}

/** Warms up the JIT and opens connections. */
async function warmUp(pins: Pinning, { ports }: Target, seconds: number): Promise<void> {
  const loop = { kind: "closed", clients: 16 } as const;
  await load(pins, { ports, stream: false, seconds: Math.max(3, seconds), warm: 0, loop });
}

async function measureAtRates(
  wanted: readonly number[],
  direct: readonly RateResult[] | undefined,
  { pins, seconds }: Conditions,
  { target, stream }: { target: Target; stream: boolean },
): Promise<RateResult[]> {
  const measured: RateResult[] = [];
  for (const rate of wanted) {
    const round = () => load(pins, { ports: target.ports, stream, seconds, warm: 1, loop: { kind: "open", rate } });
    const result = await (rate === aimedRate || rate === imageLoad.rate
      ? medianRound(round, ({ latency }) => latency.p99)
      : round());
    const baseline = direct?.find((other) => other.rate === rate)?.result;
    measured.push({ rate, result, added: baseline === undefined ? null : computeOverhead(baseline, result) });
    if (result.answered < minSuccessShare * result.sent || result.latency.p50 > 1_000 * seconds) break;
  }
  return measured;
}

async function medianRound<Result>(round: () => Promise<Result>, metric: (result: Result) => number): Promise<Result> {
  const results: Result[] = [];
  while (results.length < rounds) results.push(await round());
  return results.sort((left, right) => metric(left) - metric(right))[rounds >> 1] as Result;
}

async function measureWithImages(conditions: Conditions, target: Target): Promise<RateResult[]> {
  const { pins, seconds, direct } = conditions;
  const imageArgs = [target.ports[0], rounds * (seconds + 2), imageLoad.megabytes].map(String);
  const [command = "", ...args] = [...pins.others, process.execPath, imageGenerator, ...imageArgs];
  const small = measureAtRates([imageLoad.rate], direct?.besidePictures, conditions, { target, stream: false });
  return (await Promise.all([small, run(command, args)]))[0];
}

function computeOverhead(baseline: LoadResult, result: LoadResult): NonNullable<RateResult["added"]> {
  const subtract = (of: (load: LoadResult) => Quantiles): Quantiles => {
    const rest = (quantile: keyof Quantiles): number =>
      Number((of(result)[quantile] - of(baseline)[quantile]).toFixed(3));
    return { p50: rest("p50"), p99: rest("p99"), longest: rest("longest") };
  };
  return {
    latency: subtract(({ latency }) => latency),
    firstToken: subtract(({ firstToken }) => firstToken),
    chunk: subtract(({ chunk }) => chunk),
  };
}

async function measureCapacity(
  { pins, seconds }: Conditions,
  target: Target,
  stream: boolean,
): Promise<TargetReport["capacity"]> {
  const { pid, ports } = target;
  if (pid === undefined) return null;
  const before = await cpuSeconds(pid);
  const began = performance.now();
  const { answered: responded, perSecond } = await load(pins, {
    ports,
    stream,
    seconds,
    warm: 0,
    loop: { kind: "closed", clients },
  });
  const used = (await cpuSeconds(pid)) - before;
  const took = (performance.now() - began) / 1_000;
  return {
    perSecond,
    perCoreSecond: Math.round(responded / Math.max(used, 0.01)),
    // Exclude the generator's startup, during which the proxy is idle.
    busy: Number(Math.min(1, used / Math.min(seconds, took)).toFixed(2)),
  };
}

async function measureFailover(
  name: TargetName,
  { pins, seconds, program }: Conditions,
): Promise<TargetReport["failure"]> {
  const behaviour = { ...mockModel, stamps: true, tokens, tokensPerSecond, firstTokenMilliseconds: 20 };
  const mocks = await Promise.all([startMockProcess(behaviour, pins.others), startMockProcess(behaviour, pins.others)]);
  try {
    const upstreams = mocks.map(({ port }) => port);
    const target = await startTarget(name, upstreams, { pins, program });
    try {
      const half = Math.max(seconds, 3);
      const part = (stream: boolean, rate: number): Promise<LoadResult> =>
        load(pins, { ports: target.ports, stream, seconds: 2 * half, warm: 0, loop: { kind: "open", rate } });
      const [whole, streams] = await Promise.all([
        part(false, failureRates.whole),
        part(true, failureRates.streams),
        delay(half * 1_000).then(() => mocks[1].kill()),
      ]);
      return { whole, streams };
    } finally {
      await target.stop();
    }
  } finally {
    await Promise.all(mocks.map((mock) => mock.kill()));
  }
}

async function rssWithP2p({ pins, seconds, program }: Conditions, mock: MockProcess): Promise<number | null> {
  await mock.set({ stamps: false, tokens: 16, tokensPerSecond: 0 });
  const target = await startTarget("quorumkit", [mock.port], { pins, program, p2p: true });
  try {
    await warmUp(pins, target, seconds);
    return await readTargetRss(target);
  } finally {
    await target.stop();
  }
}

async function readTargetRss({ pid }: Target): Promise<number | null> {
  return pid === undefined ? null : readTreeRss(pid);
}
