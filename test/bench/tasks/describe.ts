/** Formats the report of the task benchmark. */
import { percentile } from "../measure.ts";
import { describeDisturbance, formatRow, type LoadStats, medianRatio, type Rounds } from "../rounds.ts";
import type { TasksReport } from "./tasks.ts";

type Column = readonly [title: string, read: (stats: LoadStats) => number];

const throughputColumns: readonly Column[] = [
  ["per s", (stats) => stats.perSecond],
  ["per CPU s", (stats) => Math.round(1e6 / (stats.serverMicroseconds + stats.clientMicroseconds))],
  ["server µs", (stats) => stats.serverMicroseconds],
  ["client µs", (stats) => stats.clientMicroseconds],
];
const latencyColumns: readonly Column[] = [
  ["p50 ms", (stats) => stats.p50Milliseconds],
  ["p99 ms", (stats) => stats.p99Milliseconds],
];

/** Ratios of cycles per second. */
const targets = [
  { of: "node", to: "pg-boss", title: "one node to pg-boss", min: 2 },
  { of: "node", to: "bullmq", title: "one node to BullMQ", min: 1 },
  { of: "cluster", to: "node", title: "three members to one node", min: 0.4 },
  { of: "node", to: "delayed", title: "slowdown by a million delayed tasks", max: 1.5 },
];

function formatTable(title: string, measured: Rounds, columns: readonly Column[]): string[] {
  const rows = measured.names.map((name, index) => {
    const all = measured.rounds.flatMap((round) => round[index] ?? []);
    return formatRow([name, ...columns.map(([, read]) => percentile(all.map(read), 0.5))]);
  });
  return ["", title, formatRow(["", ...columns.map(([name]) => name)]), ...rows, describeDisturbance(measured)];
}

function describeThroughput(title: string, measured: Rounds | undefined): string[] {
  if (measured === undefined) return [];
  const ratios = targets
    .filter(({ of, to }) => measured.names.includes(of) && measured.names.includes(to))
    .map(({ of, to, title: name, min = 0, max }) => {
      const ratio = medianRatio(measured, "perSecond", of, to);
      const isMet = ratio >= min && ratio <= (max ?? Infinity);
      return `  ${name}: ${ratio}x (target ${max === undefined ? min : `at most ${max}`}x${isMet ? "" : ", missed"})`;
    });
  return [...formatTable(`${title}, ${measured.clients} workers`, measured, throughputColumns), ...ratios];
}

export function describeTasks({ single, batch, latency, failures }: TasksReport): string {
  return [
    "Task cycles: submit, claim, complete. CPU seconds are those of the servers and the client together",
    ...describeThroughput("One task per request", single),
    ...describeThroughput("Batches of 10", batch),
    ...(latency === undefined ? [] : formatTable("From submission to a waiting worker", latency, latencyColumns)),
    ...Object.entries(failures).map(([name, error]) => `\n${name} FAILED, so its figures are invalid: ${error}`),
  ].join("\n");
}
