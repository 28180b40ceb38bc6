/**
 * Checks whether a request gets more expensive as a node's state grows or more workers wait. Nodes of three sizes run at the
 * same time and get one request at a time in turn, so that host noise affects all equally.
 */
import { setTimeout as delay } from "node:timers/promises";
import { createMaifCalls, fillGrape, seedMaif } from "./growth-workloads.ts";
import { type Call, fill, withWorkers, createWriteCalls } from "./growth-calls.ts";
import { type Engine, engines, type GrowthNode, repeat, startNode } from "./growth-node.ts";
import { percentile } from "./measure.ts";

/** `size` counts pending tasks, keys and operations log records; `workers` wait at that node in the last phase. */
const steps = [
  { size: 1_000, workers: 10 },
  { size: 10_000, workers: 100 },
  { size: 100_000, workers: 1_000 },
] as const;

/** Maximum ratio of a request's cost at the largest size to its cost at the smallest. */
const allowedRatio = 1.5;

/** If a ratio is too high after the minimum number of rounds, more are run: noise averages out, real growth does not. */
const rounds = { min: 9, max: 27 } as const;

/**
 * Each call first runs concurrently for this many unmeasured rounds. Filling warms up the JIT of the largest node more than
 * the others, which would hide growth.
 */
const warmUp = { rounds: 15, atOnce: 8 } as const;

interface Row {
  call: string;
  /** CPU time of the node and its etcd per request at each size, as the median of the rounds. */
  microseconds: number[];
  /** Cost at the largest size divided by cost at the smallest. */
  ratio: number;
}

interface Table {
  engine: Engine;
  of: "tasks, keys, records" | "waiting workers" | "documents" | "images";
  sizes: number[];
  lines: Row[];
}

export interface GrowthReport {
  tables: Table[];
  problems: string[];
}

/** A node and its calls. All subjects of a table have the same calls. */
interface Subject {
  node: GrowthNode;
  calls: readonly Call[];
}

/** @param command the node executable */
export async function measureGrowth(command: string, systems: readonly string[]): Promise<GrowthReport> {
  const tables: Table[] = [];
  for (const system of systems) {
    for (const engine of engines) {
      if (system === "coordinator") tables.push(...(await measureEngine(engine, command)));
      else if (system === "grape" || system === "maif") tables.push(await measureWorkload(system, engine, command));
      else throw new Error(`--systems: ${system} is none of coordinator, grape, maif`);
    }
  }
  const problems = tables.flatMap(({ engine, of, sizes, lines }) =>
    lines
      .filter(grows)
      .map(({ call, ratio }) => `${engine}: "${call}" costs ${ratio} times as much with ${sizes.at(-1) ?? 0} ${of}`),
  );
  return { tables, problems };
}

async function measureEngine(engine: Engine, command: string): Promise<Table[]> {
  const started: { node: GrowthNode; size: number; workers: number }[] = [];
  try {
    for (const step of steps) started.push({ node: await startNode("coordinator", engine, command), ...step });
    const reading = await Promise.all(started.map(async ({ node, size }) => ({ node, calls: await fill(node, size) })));
    // Reads come first, because writes lengthen the operations log.
    const lines = await compare(reading);
    lines.push(...(await compare(started.map(({ node, size }) => ({ node, calls: createWriteCalls(node, size) })))));
    const compareWithWorkers = (subjects: readonly Subject[]): Promise<Row[]> => {
      const next = started[subjects.length];
      if (next === undefined) return compare(subjects);
      return withWorkers(next.node, next.workers, (calls) =>
        compareWithWorkers([...subjects, { node: next.node, calls }]),
      );
    };
    return [
      { engine, of: "tasks, keys, records", sizes: steps.map(({ size }) => size), lines },
      {
        engine,
        of: "waiting workers",
        sizes: steps.map(({ workers }) => workers),
        lines: await compareWithWorkers([]),
      },
    ];
  } finally {
    await Promise.all(started.map(({ node }) => node.stop()));
  }
}

async function measureWorkload(system: "grape" | "maif", engine: Engine, command: string): Promise<Table> {
  await using resources = new AsyncDisposableStack();
  const sizes = [1_000, 100_000];
  const subjects: Subject[] = [];
  for (const size of sizes) {
    const node = await startNode(
      system,
      engine,
      command,
      system === "maif" ? (store) => seedMaif(store, size) : undefined,
    );
    resources.defer(node.stop);
    subjects.push({ node, calls: system === "maif" ? createMaifCalls(node) : await fillGrape(node, size) });
  }
  // With etcd, Grape uses Weaviate, which flushes its memtables after a minute.
  if (system === "grape" && engine !== "embedded") await delay(75_000);
  return { engine, of: system === "maif" ? "images" : "documents", sizes, lines: await compare(subjects) };
}

async function compare(subjects: readonly Subject[]): Promise<Row[]> {
  const lines = (subjects[0]?.calls ?? []).map(({ name }, index) => ({
    name,
    cells: subjects.map(({ node, calls }) => ({ node, call: calls[index] as Call, costs: [] as number[] })),
  }));
  for (const { cells } of lines) {
    await Promise.all(cells.map(({ call }) => repeat(warmUp.rounds * call.times, warmUp.atOnce, call.send)));
  }
  const summary = () =>
    lines.map(({ name, cells }) =>
      toRow(
        name,
        cells.map(({ costs }) => costs),
      ),
    );
  for (let round = 0; round < rounds.min || (round < rounds.max && summary().some(grows)); round += 1) {
    for (const { cells } of lines) {
      for (const { node, call, costs } of round % 2 === 0 ? cells : cells.toReversed()) {
        const before = await node.cpuMicroseconds();
        await repeat(call.times, 1, call.send);
        costs.push(((await node.cpuMicroseconds()) - before) / call.times);
      }
    }
  }
  return summary();
}

/** @param costs the cost of each round, by size */
function toRow(call: string, costs: readonly (readonly number[])[]): Row {
  const microseconds = costs.map((ofSize) => Math.round(percentile(ofSize, 0.5)));
  return { call, microseconds, ratio: Number(((microseconds.at(-1) ?? 0) / (microseconds[0] ?? 0)).toFixed(2)) };
}

/** Also true if nothing was measured and the ratio is NaN. */
function grows({ ratio }: Row): boolean {
  return !(ratio <= allowedRatio);
}

export function describeGrowth({ tables, problems }: GrowthReport): string {
  const row = (name: string, cells: readonly (string | number)[]) =>
    name.padEnd(26) + cells.map((cell) => String(cell).padStart(9)).join("");
  return [
    ...tables.flatMap(({ engine, of, sizes, lines }) => [
      `${engine}: µs of CPU time for one request`,
      row(of, [...sizes, "ratio"]),
      ...lines.map(({ call, microseconds, ratio }) => row(call, [...microseconds, ratio.toFixed(2)])),
      "",
    ]),
    ...(problems.length === 0 ? [`no ratio is above ${allowedRatio}`] : problems),
  ].join("\n");
}
