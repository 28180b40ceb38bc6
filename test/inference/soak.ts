/**
 * Sends hours' worth of traffic in minutes through a single node in front of two mock model servers. The mix is constant:
 * streams, non-streaming requests, embeddings, invalid requests, client disconnects and model server failures. Compares the
 * node's resource usage at the end of the first fifth of the run with that at the end of the last. Run with `npm run bench
 * -- --only inference-soak`.
 */
import { readdir } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";
import { readRssMegabytes } from "../bench/measure.ts";
import { startMockProcess, type MockProcess } from "../support/mock-ollama/process.ts";
import { until } from "../support/until.ts";

/** Maximum growth of each resource, as a fraction. */
const allowedGrowth = 0.1;

/** Requests per second. 15 minutes at this rate equal eight hours at five per second. */
const defaultRate = 160;
const samplesPerFifth = 40;
/** Only samples from this final fraction of a fifth count. */
const windowFraction = 0.5;

export interface SoakOptions {
  seconds: number;
  /** Requests per second. */
  rate?: number;
}

export interface ResourceUsage {
  /** The minimum of the samples, which reflects usage right after garbage collection. */
  rssMegabytes: number;
  heapMegabytes: number;
  /** Open files and sockets of the process; the median of the samples. */
  handles: number;
}

export interface SoakReport {
  seconds: number;
  rate: number;
  requests: number;
  /** Request counts by kind and outcome. */
  endings: Record<string, number>;
  first: ResourceUsage;
  last: ResourceUsage;
  /** Fractions: 0.05 means 5 % more. */
  growth: { rss: number; heap: number; handles: number };
  /** Empty if the run passed. */
  problems: string[];
}

interface Sample {
  at: number;
  rss: number;
  heap: number;
  handles: number;
}

/** The request mix, repeated every 20 requests. */
const kinds = [
  ...Array.from({ length: 8 }, () => "stream" as const),
  ...Array.from({ length: 6 }, () => "whole" as const),
  ...Array.from({ length: 2 }, () => "embed" as const),
  "hang-up",
  "hang-up",
  "unknown-model",
  "malformed",
] as const;
type Kind = (typeof kinds)[number];

/**
 * Runs the traffic.
 * @throws if the node exits
 */
export async function soak({ seconds, rate = defaultRate }: SoakOptions): Promise<SoakReport> {
  const behaviour = {
    models: [{ name: "tiny:latest" }],
    tokens: 12,
    tokensPerSecond: 200,
    firstTokenMilliseconds: 5,
    keep: 0,
    faults: [
      { kind: "error", status: 503, share: 0.01 },
      { kind: "error", share: 0.002 },
      { kind: "drop", afterTokens: 3, share: 0.005 },
    ] as const,
  };
  const mocks = await Promise.all([
    startMockProcess({ ...behaviour, seed: 1 }),
    startMockProcess({ ...behaviour, seed: 2 }),
  ]);
  const location = await createNodeSetup({
    system: "ollamamax",
    fault_tolerance: { redundancy: { enabled: false } },
    inference: {
      backends: mocks.map(({ url }, index) => ({ name: `mock-${index + 1}`, url, max_concurrent: 500 })),
      breaker: { open_for: "200ms", slow_start: "1s" },
    },
  });
  try {
    const node = await spawnNode(location);
    let ended: number | string | undefined;
    void node.ended.then((code) => {
      ended = code;
    });
    try {
      await until(
        "the node answers",
        90_000,
        async () => (await sendRequest(location.url, "whole", 0)) === "200" || undefined,
      );
      const { pid = 0 } = node.process;
      const traffic = sendTraffic(location.url, seconds, rate);
      const samples = await takeSamples({ pid, metricsUrl: location.metricsUrl, seconds });
      const outcomes = await traffic;
      if (ended !== undefined) throw new Error(`the node ended with ${ended}: ${node.errors()}`);
      return buildReport({ seconds, rate, endings: outcomes, samples, left: await countOrphanedRequests(mocks) });
    } finally {
      node.process.kill("SIGTERM");
      await node.ended;
    }
  } finally {
    await Promise.all(mocks.map((mock) => mock.kill()));
    await location.remove();
  }
}

async function sendTraffic(url: string, seconds: number, rate: number): Promise<Record<string, number>> {
  const outcomes: Record<string, number> = {};
  const open = new Set<Promise<void>>();
  const begin = performance.now();
  for (let next = 0; ;) {
    const due = Math.min(((performance.now() - begin) * rate) / 1_000, seconds * rate);
    for (; next < due; next += 1) {
      const kind = kinds[next % kinds.length] ?? "whole";
      const request = sendRequest(url, kind, next).then((outcome) => {
        const name = `${kind}: ${outcome}`;
        outcomes[name] = (outcomes[name] ?? 0) + 1;
        open.delete(request);
      });
      open.add(request);
    }
    if (next >= seconds * rate) break;
    await delay(5);
  }
  await Promise.all(open);
  return outcomes;
}

/**
 * Sends one request.
 * @returns its status or outcome
 */
async function sendRequest(url: string, kind: Kind, number: number): Promise<string> {
  const abort = new AbortController();
  const messages = [{ role: "user", content: `question ${number % 5_000}` }];
  const requests: Readonly<Record<Kind, [path: string, body: unknown]>> = {
    stream: number % 2 === 0 ? ["/api/chat", { model: "tiny", messages }] : openAiStream(messages),
    whole: ["/api/generate", { model: "tiny", prompt: `question ${number}`, stream: false }],
    embed: ["/api/embed", { model: "tiny", input: `text ${number}` }],
    "hang-up": ["/api/chat", { model: "tiny", messages }],
    "unknown-model": ["/api/generate", { model: `model-${number}`, prompt: "hello" }],
    malformed: ["/v1/chat/completions", '{"model": '],
  };
  const [path, body] = requests[kind];
  try {
    const response = await fetch(`${url}${path}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: typeof body === "string" ? body : JSON.stringify(body),
      signal: abort.signal,
    });
    if (kind === "hang-up" && response.ok) {
      await response.body?.getReader().read();
      abort.abort();
      return "hung up";
    }
    const text = await response.text();
    return response.ok && /^(?:data: )?\{"error":/m.test(text) ? "error record" : String(response.status);
  } catch {
    return "broken";
  }
}

function openAiStream(messages: unknown): [string, unknown] {
  return ["/v1/chat/completions", { model: "tiny", messages, stream: true }];
}

async function takeSamples(parts: { pid: number; metricsUrl: string; seconds: number }): Promise<Sample[]> {
  const samples: Sample[] = [];
  const count = samplesPerFifth * 5;
  const begin = performance.now();
  for (let number = 1; number <= count; number += 1) {
    await delay(Math.max(0, begin + (number * parts.seconds * 1_000) / count - performance.now()));
    samples.push(await sample(parts, number / count));
  }
  return samples;
}

async function sample({ pid, metricsUrl }: { pid: number; metricsUrl: string }, at: number): Promise<Sample> {
  const text = await (await fetch(`${metricsUrl}/metrics`)).text();
  const heap = Number(/^\S*nodejs_heap_size_used_bytes(?:\{\S*\})? (\S+)$/m.exec(text)?.[1] ?? Number.NaN) / 2 ** 20;
  const [rss, handles] = await Promise.all([readRssMegabytes(pid), readdir(`/proc/${pid}/fd`)]);
  return { at, rss, heap, handles: handles.length };
}

/** Counts the requests still running on model servers after all clients left. Must be 0: abandoned work is cancelled. */
async function countOrphanedRequests(mocks: readonly MockProcess[]): Promise<number> {
  try {
    return await until("model servers have ended what nobody waits for", 60_000, async () => {
      const counts = await Promise.all(mocks.map((mock) => mock.counts()));
      return counts.every(({ active }) => active === 0) ? 0 : undefined;
    });
  } catch {
    const counts = await Promise.all(mocks.map((mock) => mock.counts()));
    return counts.reduce((sum, { active }) => sum + active, 0);
  }
}

/** Returns the usage at the end of a fifth, counted from 1. */
function usageAtEndOf(fifth: number, samples: readonly Sample[]): ResourceUsage {
  const end = fifth / 5;
  const window = samples.filter(({ at }) => at <= end + 1e-9 && at > end - windowFraction / 5);
  const minimum = (values: number[]): number => Math.round(Math.min(...values) * 10) / 10;
  const handles = window.map((one) => one.handles).sort((a, b) => a - b);
  return {
    rssMegabytes: minimum(window.map(({ rss }) => rss)),
    heapMegabytes: minimum(window.map(({ heap }) => heap)),
    handles: handles[handles.length >> 1] ?? 0,
  };
}

function buildReport(parts: {
  seconds: number;
  rate: number;
  endings: Record<string, number>;
  samples: readonly Sample[];
  left: number;
}): SoakReport {
  const { seconds, rate, endings: outcomes, samples, left } = parts;
  const first = usageAtEndOf(1, samples);
  const last = usageAtEndOf(5, samples);
  const share = (of: (usage: ResourceUsage) => number): number => Number((of(last) / of(first) - 1).toFixed(3));
  const growth = {
    rss: share(({ rssMegabytes }) => rssMegabytes),
    heap: share(({ heapMegabytes }) => heapMegabytes),
    handles: share(({ handles }) => handles),
  };
  const problems = [
    ...Object.entries(growth)
      .filter(([, value]) => !(value <= allowedGrowth))
      .map(([name, value]) => `${name} grew by ${(value * 100).toFixed(1)} %`),
    ...findUnexpectedOutcomes(outcomes, seconds * rate),
    ...(left === 0 ? [] : [`model servers still worked on ${left} requests that nobody waited for`]),
  ];
  const requests = Object.values(outcomes).reduce((sum, count) => sum + count, 0);
  return { seconds, rate, requests, endings: outcomes, first, last, growth, problems };
}

const expectedOutcome =
  /^(?:(?:stream|whole|embed): 200|stream: error record|hang-up: hung up|unknown-model: 404|malformed: 400)$/;

/** Occurs if a model fails, or if both model servers fail in a row. */
const toleratedFailure = /^(?:stream|whole|embed|hang-up): (?:50[0234]|broken)$/;
const maxFailureRatio = 0.01;

function findUnexpectedOutcomes(outcomes: Readonly<Record<string, number>>, requests: number): string[] {
  const entries = Object.entries(outcomes).filter(([name]) => !expectedOutcome.test(name));
  const tolerated = entries.filter(([name]) => toleratedFailure.test(name));
  const share = tolerated.reduce((sum, [, count]) => sum + count, 0) / requests;
  return [
    ...entries.filter((entry) => !tolerated.includes(entry)).map(([name, count]) => `${count} of ${name}`),
    ...(share <= maxFailureRatio ? [] : [`${(share * 100).toFixed(2)} % failed though another model server was there`]),
  ];
}

export function describeSoak(report: SoakReport): string {
  const { first, last, growth, problems } = report;
  const line = (name: string, before: number, after: number, grown: number): string =>
    `${name}: ${before} at the end of the first fifth, ${after} at the end of the last (${(grown * 100).toFixed(1)} %)`;
  return [
    `${report.requests} requests in ${report.seconds} s (${report.rate}/s):`,
    ...Object.entries(report.endings)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, count]) => `  ${name}: ${count}`),
    line("resident memory, MB", first.rssMegabytes, last.rssMegabytes, growth.rss),
    line("heap, MB", first.heapMegabytes, last.heapMegabytes, growth.heap),
    line("open files and sockets", first.handles, last.handles, growth.handles),
    ...(problems.length === 0 ? ["no growth beyond 10 %"] : problems.map((problem) => `NOT RIGHT: ${problem}`)),
  ].join("\n");
}
