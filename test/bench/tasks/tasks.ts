/** Whole task cycles on the Coordinator, compared with BullMQ and pg-boss at the same durability. */
import { join } from "node:path";
import { tryRun } from "../../support/command.ts";
import type { Measurement } from "../measure.ts";
import { type CustomScenario, manyClients, type Rounds, runRounds } from "../rounds.ts";
import type { LoadRequest } from "./load.ts";
import { installPackages } from "./packages.ts";
import {
  type QueueServer,
  retainedTasks,
  startCluster,
  startDelayedNode,
  startNode,
  startPostgres,
  startRedis,
} from "./servers.ts";
import { measureTakeover, type Takeover } from "./takeover.ts";

const starters = {
  delayed: startDelayedNode,
  node: startNode,
  bullmq: startRedis,
  "pg-boss": startPostgres,
  cluster: startCluster,
};

const shapes = {
  single: { workers: manyClients, batchSize: 1, isChained: false, isIdle: false },
  chained: { workers: manyClients, batchSize: 1, isChained: true, isIdle: false },
  batch: { workers: manyClients, batchSize: 10, isChained: true, isIdle: false },
  latency: { workers: 1, batchSize: 1, isChained: false, isIdle: true },
};

export const queueNames = Object.keys(starters) as (keyof typeof starters)[];
export const shapeNames = [...Object.keys(shapes), "takeover"] as (keyof typeof shapes | "takeover")[];

export interface TasksReport extends Partial<Record<keyof typeof shapes, Rounds>> {
  /** By queue. A queue is not measured after a failure, because tasks are left in it. */
  failures: Record<string, string>;
  takeover?: Takeover;
}

interface TasksOptions {
  seconds: number;
  program: string;
  queues: readonly (keyof typeof starters)[];
  shapes: typeof shapeNames;
}

const warmUpSeconds = 3;

const notMeasured: Measurement = {
  answered: 0,
  refused: 0,
  seconds: 0,
  processorSeconds: 0,
  lifeSeconds: 0,
  perSecond: Number.NaN,
  serverSeconds: Number.NaN,
  clientMicroseconds: Number.NaN,
  p50Milliseconds: Number.NaN,
  p99Milliseconds: Number.NaN,
};

async function runLoad(name: string, request: LoadRequest, { failures }: TasksReport): Promise<Measurement> {
  if (name in failures) return notMeasured;
  const args = [join(import.meta.dirname, "load.ts"), JSON.stringify(request)];
  const { code, stdout, stderr } = await tryRun(process.execPath, args, { timeout: (request.seconds + 180) * 1_000 });
  if (code === 0) return JSON.parse(stdout) as Measurement;
  failures[name] = /^\w*[Ee]rror\b.*/m.exec(stderr)?.[0] ?? stderr;
  return notMeasured;
}

export async function measureTasks({ seconds, program, queues, shapes: selected }: TasksOptions): Promise<TasksReport> {
  await installPackages();
  await using resources = new AsyncDisposableStack();
  const report: TasksReport = { failures: {} };
  if (selected.includes("takeover")) report.takeover = await measureTakeover(program);
  const loads = selected.filter((name) => name !== "takeover");
  const servers = new Map<string, QueueServer>();
  for (const name of loads.length > 0 ? queues : []) {
    const server = await starters[name](resources, program);
    servers.set(name, server);
    // For attaching a profiler.
    process.stderr.write(`${name}: ${server.addresses.join(" ")}, PID ${server.pids.join(" ")}\n`);
    const warmUp = { server, seconds: warmUpSeconds };
    for (let cycles = 0; cycles < retainedTasks && !(name in report.failures);)
      cycles += (await runLoad(name, { ...shapes.batch, ...warmUp }, report)).answered;
    await runLoad(name, { ...shapes.single, ...warmUp }, report);
  }
  for (const shapeName of loads) {
    const shape = shapes[shapeName];
    const scenarios = [...servers].map(([name, server]): CustomScenario => ({
      name,
      pids: server.pids,
      measure: () => runLoad(name, { ...shape, server, seconds }, report),
    }));
    // At most one disturbed round is repeated, which bounds the duration.
    const count = shape.isIdle ? 1 : 3;
    report[shapeName] = await runRounds(scenarios, shape.workers, seconds, count, count + 1);
  }
  return report;
}
