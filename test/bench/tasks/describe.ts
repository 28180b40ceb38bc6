/** Formats the report of the task benchmark. */
import { percentile } from "../measure.ts";
import { describeDisturbance, formatRow, type LoadStats, medianRatio, type Rounds } from "../rounds.ts";
import { openTasks } from "./takeover.ts";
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

/** Ratios of cycles per second, with the lowest that is wanted for each shape. */
const targets = [
  { of: "node", to: "bullmq", title: "one node to BullMQ", min: { single: 0.4, chained: 0.55, batch: 1 } },
  { of: "node", to: "pg-boss", title: "one node to pg-boss", min: { single: 2.5, chained: 3.5, batch: 1 } },
  { of: "cluster", to: "bullmq", title: "three members to BullMQ", min: { single: 0.2, chained: 0.3, batch: 0.55 } },
  { of: "cluster", to: "pg-boss", title: "three members to pg-boss", min: { single: 1.4, chained: 2, batch: 0.55 } },
  { of: "node", to: "delayed", title: "slowdown by a million delayed tasks", max: 1.5 },
];

function formatTable(title: string, measured: Rounds, columns: readonly Column[]): string[] {
  const rows = measured.names.map((name, index) => {
    const all = measured.rounds.flatMap((round) => round[index] ?? []);
    return formatRow([name, ...columns.map(([, read]) => percentile(all.map(read), 0.5))]);
  });
  return ["", title, formatRow(["", ...columns.map(([name]) => name)]), ...rows, describeDisturbance(measured)];
}

function describeThroughput(title: string, report: TasksReport, shape: "single" | "chained" | "batch"): string[] {
  const measured = report[shape];
  if (measured === undefined) return [];
  const ratios = targets
    .filter(({ of, to }) => measured.names.includes(of) && measured.names.includes(to))
    .map(({ of, to, title: name, min: minimums, max }) => {
      const min = minimums?.[shape] ?? 0;
      const ratio = medianRatio(measured, "perSecond", of, to);
      const isMet = ratio >= min && ratio <= (max ?? Infinity);
      return `  ${name}: ${ratio}x (target ${max === undefined ? min : `at most ${max}`}x${isMet ? "" : ", missed"})`;
    });
  return [...formatTable(`${title}, ${measured.clients} workers`, measured, throughputColumns), ...ratios];
}

export function describeTasks(report: TasksReport): string {
  const { latency, takeover, failures } = report;
  return [
    "Task cycles: submit, claim, complete. CPU seconds are those of the servers and the client together",
    ...describeThroughput("One task per request", report, "single"),
    ...describeThroughput("A completion claims the next task", report, "chained"),
    ...describeThroughput("Batches of 10", report, "batch"),
    ...(latency === undefined ? [] : formatTable("From submission to a waiting worker", latency, latencyColumns)),
    ...(takeover === undefined
      ? []
      : [
          `\nWith ${openTasks.pending} pending and ${openTasks.running} running tasks, a new owner serves ${takeover.milliseconds} ms after the election ` +
            `(target 2000), and needs ${takeover.addedMegabytes} MB more memory (target 100)`,
        ]),
    ...Object.entries(failures).map(([name, error]) => `\n${name} FAILED, so its figures are invalid: ${error}`),
  ].join("\n");
}
