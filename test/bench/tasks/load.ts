/** `node FILE <LoadRequest as JSON>`: submits, claims and completes tasks, and prints a {@link Measurement}. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { type Measurement, percentile } from "../measure.ts";
import { sumCpuSeconds } from "../rounds.ts";
import type { ClientOptions, QueueClient } from "./queue-client.ts";
import type { QueueServer } from "./servers.ts";

export interface LoadRequest extends Pick<ClientOptions, "workers" | "batchSize" | "isChained" | "isIdle"> {
  server: QueueServer;
  seconds: number;
}

const { server, seconds, ...shape } = JSON.parse(process.argv[2] ?? "") as LoadRequest;
const { workers, batchSize, isIdle } = shape;
/** With the other fields, a payload has about 100 bytes. */
const text = "x".repeat(72);
/** Submitting is cheaper than working, so the backlog is bounded. Under load it is large enough that no worker starves. */
const maxUnfinished = isIdle ? 1 : 4 * workers * batchSize;
/** Lets the worker start waiting again. */
const idleMilliseconds = 5;
const warmUpSeconds = 1;

/** Submission times of the unfinished tasks, by sequence number. */
const unfinished = new Map<number, number>();
/** Producers that wait for the backlog to shrink. */
const blocked: (() => void)[] = [];
let latencies: number[] = [];
let submitted = 0;
let onDrained: (() => void) | undefined;

const options: ClientOptions = {
  ...shape,
  addresses: server.addresses,
  onClaimed: ({ sequence }) => latencies.push(performance.now() - (unfinished.get(sequence) ?? Number.NaN)),
  onCompleted: ({ sequence }) => {
    assert.ok(unfinished.delete(sequence), "a task was completed twice");
    if (unfinished.size + batchSize <= maxUnfinished) blocked.shift()?.();
    if (unfinished.size === 0) onDrained?.();
  },
};

/** Loads only the client that is measured. */
async function connect(): Promise<QueueClient> {
  if (server.client === "bullmq") return (await import("./bullmq-client.ts")).connectBullMq(options);
  if (server.client === "pg-boss") return (await import("./pg-boss-client.ts")).connectPgBoss(options);
  return (await import("./coordinator-client.ts")).connectCoordinator(options);
}

async function produce(client: QueueClient, end: number): Promise<void> {
  while (performance.now() < end) {
    if (unfinished.size + batchSize > maxUnfinished) {
      await new Promise<void>((resolve) => blocked.push(resolve));
      continue;
    }
    if (isIdle) await delay(idleMilliseconds);
    const payloads = Array.from({ length: batchSize }, () => ({ sequence: (submitted += 1), text }));
    for (const { sequence } of payloads) unfinished.set(sequence, performance.now());
    await client.submit(payloads);
  }
}

/** Submits tasks for this long, and waits until all of them are completed. */
async function runCycles(client: QueueClient, duration: number): Promise<void> {
  latencies = [];
  const end = performance.now() + duration * 1_000;
  const watchdog = setTimeout(
    () => assert.fail(`${unfinished.size} tasks were never completed`),
    (duration + 60) * 1_000,
  );
  await Promise.all(Array.from({ length: workers }, () => produce(client, end)));
  if (unfinished.size > 0) await new Promise<void>((resolve) => (onDrained = resolve));
  clearTimeout(watchdog);
}

const toSeconds = ({ user, system }: NodeJS.CpuUsage): number => (user + system) / 1e6;

const client = await connect();
const completedBefore = await client.countCompleted();
await runCycles(client, warmUpSeconds);
const serverBefore = await sumCpuSeconds(server.pids);
const clientBefore = process.cpuUsage();
const begin = performance.now();
await runCycles(client, seconds);
const processorSeconds = toSeconds(process.cpuUsage(clientBefore));
const took = (performance.now() - begin) / 1_000;
const serverSeconds = (await sumCpuSeconds(server.pids)) - serverBefore;
assert.equal((await client.countCompleted()) - completedBefore, submitted, "the server must have completed every task");
const cycles = latencies.length;
const measurement: Measurement = {
  answered: cycles,
  refused: 0,
  seconds: took,
  perSecond: Math.round(cycles / took),
  processorSeconds,
  serverSeconds,
  clientMicroseconds: Math.round((1e6 * processorSeconds) / cycles),
  p50Milliseconds: Number(percentile(latencies, 0.5).toFixed(2)),
  p99Milliseconds: Number(percentile(latencies, 0.99).toFixed(2)),
  lifeSeconds: toSeconds(process.cpuUsage()),
};
process.stdout.write(JSON.stringify(measurement), () => process.exit());
