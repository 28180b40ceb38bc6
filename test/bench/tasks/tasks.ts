/** Whole task cycles on the Coordinator, compared with BullMQ and pg-boss at the same durability. */
import { join } from "node:path";
import { tryRun } from "../../support/command.ts";
import type { Measurement } from "../measure.ts";
import { type CustomScenario, manyClients, type Rounds, runRounds } from "../rounds.ts";
import type { LoadRequest } from "./load.ts";
import { installPackages } from "./packages.ts";
import { type QueueServer, startCluster, startDelayedNode, startNode, startPostgres, startRedis } from "./servers.ts";

const starters = {
  delayed: startDelayedNode,
  node: startNode,
  bullmq: startRedis,
  "pg-boss": startPostgres,
  cluster: startCluster,
};

const shapes = {
  single: { workers: manyClients, batchSize: 1, isIdle: false },
  batch: { workers: manyClients, batchSize: 10, isIdle: false },
  latency: { workers: 1, batchSize: 1, isIdle: true },
};

export const queueNames = Object.keys(starters) as (keyof typeof starters)[];
export const shapeNames = Object.keys(shapes) as (keyof typeof shapes)[];

export interface TasksReport extends Partial<Record<keyof typeof shapes, Rounds>> {
  /** By queue. A queue is not measured after a failure, because tasks are left in it. */
  failures: Record<string, string>;
}

interface TasksOptions {
  seconds: number;
  program: string;
  queues: readonly (keyof typeof starters)[];
  shapes: readonly (keyof typeof shapes)[];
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
  const servers = new Map<string, QueueServer>();
  for (const name of queues) {
    const server = await starters[name](resources, program);
    servers.set(name, server);
    // For attaching a profiler.
    process.stderr.write(`${name}: ${server.addresses.join(" ")}, PID ${server.pids.join(" ")}\n`);
    await runLoad(name, { ...shapes.single, server, seconds: warmUpSeconds }, report);
  }
  for (const shapeName of selected) {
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
