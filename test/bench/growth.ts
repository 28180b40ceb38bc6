/**
 * Whether one request costs a node more as its state grows, or as more workers wait. Nodes of three sizes run side by side
 * and are asked in turn, one request at a time, so that whatever else the machine does hits all of them alike.
 */
import { type Call, fill, withWorkers, writes } from "./growth-calls.ts";
import { type Engine, engines, type GrowthNode, repeat, startNode } from "./growth-node.ts";
import { percentile } from "./measure.ts";

/** Waiting tasks, keys, and records of the operations log; and the workers that wait at that node in the end. */
const steps = [
  { size: 1_000, workers: 10 },
  { size: 10_000, workers: 100 },
  { size: 100_000, workers: 1_000 },
] as const;

/** How many times its cost at the smallest size a request may have at the largest. */
const allowedRatio = 1.5;

/** Where a ratio is too high after the least, more are made: noise evens out, and growth stays. */
const rounds = { least: 9, most: 27 } as const;

/**
 * Each call is first made for so many rounds at once, uncounted. Filling has warmed the compiler of the largest node more
 * than the others', which would hide growth.
 */
const warmUp = { rounds: 15, atOnce: 8 } as const;

interface Line {
  call: string;
  /** Processor time of the node and its etcd for one request at each size: the median of the rounds. */
  microseconds: number[];
  /** The largest size to the smallest. */
  ratio: number;
}

interface Table {
  engine: Engine;
  of: "tasks, keys, records" | "waiting workers";
  sizes: number[];
  lines: Line[];
}

export interface GrowthReport {
  tables: Table[];
  problems: string[];
}

/** A node and what it is asked; all subjects of a table have the same calls. */
interface Subject {
  node: GrowthNode;
  calls: readonly Call[];
}

/** @param command the node's program */
export async function measureGrowth(command: string): Promise<GrowthReport> {
  const tables: Table[] = [];
  for (const engine of engines) tables.push(...(await measureEngine(engine, command)));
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
    for (const step of steps) started.push({ node: await startNode(engine, command), ...step });
    const reading = await Promise.all(started.map(async ({ node, size }) => ({ node, calls: await fill(node, size) })));
    // Reads come first: writes lengthen the operations log.
    const lines = await compare(reading);
    lines.push(...(await compare(started.map(({ node, size }) => ({ node, calls: writes(node, size) })))));
    const crowd = (subjects: readonly Subject[]): Promise<Line[]> => {
      const next = started[subjects.length];
      if (next === undefined) return compare(subjects);
      return withWorkers(next.node, next.workers, (calls) => crowd([...subjects, { node: next.node, calls }]));
    };
    return [
      { engine, of: "tasks, keys, records", sizes: steps.map(({ size }) => size), lines },
      { engine, of: "waiting workers", sizes: steps.map(({ workers }) => workers), lines: await crowd([]) },
    ];
  } finally {
    await Promise.all(started.map(({ node }) => node.stop()));
  }
}

async function compare(subjects: readonly Subject[]): Promise<Line[]> {
  const lines = (subjects[0]?.calls ?? []).map(({ name }, index) => ({
    name,
    cells: subjects.map(({ node, calls }) => ({ node, call: calls[index] as Call, costs: [] as number[] })),
  }));
  for (const { cells } of lines) {
    await Promise.all(cells.map(({ call }) => repeat(warmUp.rounds * call.times, warmUp.atOnce, call.make)));
  }
  const summary = () =>
    lines.map(({ name, cells }) =>
      lineOf(
        name,
        cells.map(({ costs }) => costs),
      ),
    );
  for (let round = 0; round < rounds.least || (round < rounds.most && summary().some(grows)); round += 1) {
    for (const { cells } of lines) {
      for (const { node, call, costs } of round % 2 === 0 ? cells : cells.toReversed()) {
        const before = await node.processorMicroseconds();
        await repeat(call.times, 1, call.make);
        costs.push(((await node.processorMicroseconds()) - before) / call.times);
      }
    }
  }
  return summary();
}

/** @param costs for each size, those of its rounds */
function lineOf(call: string, costs: readonly (readonly number[])[]): Line {
  const microseconds = costs.map((ofSize) => Math.round(percentile(ofSize, 0.5)));
  return { call, microseconds, ratio: Number(((microseconds.at(-1) ?? 0) / (microseconds[0] ?? 0)).toFixed(2)) };
}

/** Also where nothing was measured, and the ratio is no number. */
function grows({ ratio }: Line): boolean {
  return !(ratio <= allowedRatio);
}

export function describeGrowth({ tables, problems }: GrowthReport): string {
  const row = (name: string, cells: readonly (string | number)[]) =>
    name.padEnd(26) + cells.map((cell) => String(cell).padStart(9)).join("");
  return [
    ...tables.flatMap(({ engine, of, sizes, lines }) => [
      `${engine}: µs of processor time for one request`,
      row(of, [...sizes, "ratio"]),
      ...lines.map(({ call, microseconds, ratio }) => row(call, [...microseconds, ratio.toFixed(2)])),
      "",
    ]),
    ...(problems.length === 0 ? [`no ratio is above ${allowedRatio}`] : problems),
  ].join("\n");
}
