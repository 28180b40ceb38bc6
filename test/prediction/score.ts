/**
 * Replays the recordings through the detectors and scores them. `node test/prediction/score.ts` prints the scores of the
 * held-out recordings by signal; `--half tune` selects the tuning set instead, `--alarms` lists every alarm, and `--write` updates the
 * summary in docs/benchmarks.md.
 */
import { readFile, writeFile } from "node:fs/promises";
import { parseArgs } from "node:util";
import { median } from "../../node-runtime/fault-tolerance/detection/statistics.ts";
import { type PredictionOutcome, Predictor } from "../../node-runtime/fault-tolerance/detection/predictor.ts";
import type { DetectorName, SignalName } from "../../node-runtime/fault-tolerance/types.ts";
import { type Recording, readRecordings } from "./recording.ts";

/** The defaults, and sensitivities above and below them; times in seconds. */
export const sensitivities = [
  { name: "high", confidenceThreshold: 0.6, threshold: 0.5, interval: 10, window: 120 },
  { name: "default", confidenceThreshold: 0.8, threshold: 0.7, interval: 30, window: 300 },
  { name: "balanced", confidenceThreshold: 0.75, threshold: 0.7, interval: 30, window: 300 },
  { name: "conservative", confidenceThreshold: 0.9, threshold: 0.8, interval: 60, window: 600 },
] as const;
export type Sensitivity = (typeof sensitivities)[number];

/** A node takes this many samples per window at these settings. Each recorded second represents one sample. */
const samplesPerWindow = 60;

/** An alarm, or a limit breach without an alarm. Times are in recorded seconds. */
export interface AlarmEvent {
  readonly run: string;
  readonly signal: SignalName;
  readonly detector: DetectorName | null;
  /** When the alarm was raised, or null if there was none. */
  readonly raised: number | null;
  /** When the signal reached its limit, or null if it did not within a window of the alarm. */
  readonly trouble: number | null;
  /** The alarm predicted a time after the end of the fault, so it cannot be verified. */
  readonly undecided: boolean;
}

/** An injected fault and the alarm's lead time before the breach (null if there was no alarm). */
export interface ScoredFault {
  readonly run: string;
  readonly signal: SignalName;
  readonly leadSeconds: number | null;
}

export interface Score {
  /** Excludes undecided alarms. */
  readonly alarms: number;
  readonly confirmed: number;
  readonly undecided: number;
  readonly faults: number;
  readonly predicted: number;
  readonly precision: number | null;
  readonly recall: number | null;
  readonly medianLead: number | null;
  readonly worstLead: number | null;
  /** Breaches without an alarm on signals that the fault did not target: its sudden side effects. */
  readonly further: number;
}

/** Returns the outcome of every alarm in a recording. An alarm that is still open at the end counts as false. */
export function replay({ head, moments }: Recording, sensitivity: Sensitivity): AlarmEvent[] {
  const { confidenceThreshold, threshold, interval, window } = sensitivity;
  const roundEvery = Math.round((interval / window) * samplesPerWindow);
  const windowMilliseconds = samplesPerWindow * 1000;
  const switches = { trend: true, statistical: true, patterns: true };
  const predictor = new Predictor({ confidenceThreshold, threshold, windowMilliseconds, ...switches });
  const open = new Map<SignalName, { raised: number; expected: number }>();
  const ended = (alarm: { raised: number; expected: number }): boolean =>
    head.faults.some(({ start, end }) => alarm.raised >= start && alarm.raised < end && alarm.expected > end);
  const events: AlarmEvent[] = [];
  const recordOutcomes = (outcomes: readonly PredictionOutcome[], time: number): void => {
    for (const { kind, signal, detector } of outcomes) {
      const trouble = kind === "false-alarm" ? null : time;
      const alarm = open.get(signal);
      const undecided = trouble === null && alarm !== undefined && ended(alarm);
      events.push({ run: head.run, signal, detector, raised: alarm?.raised ?? null, trouble, undecided });
      open.delete(signal);
    }
  };
  const round = (time: number): void => {
    const { raised, outcomes } = predictor.round(time * 1000, time * 1000);
    recordOutcomes(outcomes, time);
    for (const { signal, expectedAt } of raised) {
      open.set(signal, { raised: time, expected: expectedAt === null ? time : expectedAt / 1000 });
    }
  };
  moments.forEach(({ time, values }, index) => {
    recordOutcomes(predictor.push({ at: time * 1000, elapsed: time * 1000, values }), time);
    if (index % roundEvery === 0) round(time);
  });
  round((moments.at(-1)?.time ?? 0) + samplesPerWindow + 1);
  return events;
}

/** Determines whether a recording's faults were predicted on their target signals. */
function scoreFaults({ head }: Recording, events: readonly AlarmEvent[]): ScoredFault[] {
  return head.faults.map(({ signal, start }) => {
    const trouble = events.find((event) => event.signal === signal && event.trouble !== null && event.trouble >= start);
    const { raised = null, trouble: at = null } = trouble ?? {};
    return { run: head.run, signal, leadSeconds: raised === null || at === null ? null : at - raised };
  });
}

/** Returns the scores for one sensitivity: first overall, then for each signal that had an alarm or a fault. */
export function scoreBySignal(
  recordings: readonly Recording[],
  sensitivity: Sensitivity,
): readonly (readonly [SignalName | "all", Score])[] {
  const events = recordings.flatMap((recording) => replay(recording, sensitivity));
  const faults = recordings.flatMap((recording) =>
    scoreFaults(
      recording,
      events.filter(({ run }) => run === recording.head.run),
    ),
  );
  const names = [...new Set([...events, ...faults].map(({ signal }) => signal))].sort();
  return [
    ["all", computeScore(events, faults)],
    ...names.map((name) => {
      const own = <Item extends { signal: SignalName }>(items: readonly Item[]) =>
        items.filter(({ signal }) => signal === name);
      return [name, computeScore(own(events), own(faults))] as const;
    }),
  ];
}

function computeScore(events: readonly AlarmEvent[], faults: readonly ScoredFault[]): Score {
  const alarms = events.filter(({ raised, undecided }) => raised !== null && !undecided);
  const confirmed = alarms.filter(({ trouble }) => trouble !== null).length;
  const leads = faults.flatMap(({ leadSeconds }) => (leadSeconds === null ? [] : [leadSeconds]));
  const isInjected = (event: AlarmEvent): boolean =>
    faults.some(({ run, signal }) => run === event.run && signal === event.signal);
  return {
    alarms: alarms.length,
    confirmed,
    undecided: events.filter(({ undecided }) => undecided).length,
    faults: faults.length,
    predicted: leads.length,
    precision: alarms.length === 0 ? null : confirmed / alarms.length,
    recall: faults.length === 0 ? null : leads.length / faults.length,
    medianLead: leads.length === 0 ? null : median(leads),
    worstLead: leads.length === 0 ? null : Math.min(...leads),
    further: events.filter((event) => event.raised === null && !isInjected(event)).length,
  };
}

const begin = "<!-- scores: begin (node test/prediction/score.ts --write) -->";
const end = "<!-- scores: end -->";
const document = new URL("../../docs/benchmarks.md", import.meta.url);

/** Formats the table of the benchmarks page: one row per sensitivity, on the held-out recordings only. */
export function formatSummary(recordings: readonly Recording[]): string {
  const heldOut = recordings.filter(({ head }) => head.half === "score");
  const rows = sensitivities.flatMap((sensitivity) =>
    scoreBySignal(heldOut, sensitivity)
      .filter(([signal]) => signal === "all")
      .map(([, score]) => {
        const { name, confidenceThreshold, threshold, interval, window } = sensitivity;
        return [
          `${name} (${confidenceThreshold}, ${threshold}, ${interval} s, ${window / 60} min)`,
          ...formatScore(score),
        ];
      }),
  );
  return formatTable("Sensitivity", rows);
}

/** Formats one table per sensitivity, with a row for each signal. */
function formatDetails(recordings: readonly Recording[]): string {
  const tables = sensitivities.map((sensitivity) => {
    const rows = scoreBySignal(recordings, sensitivity).map(([signal, score]) => [signal, ...formatScore(score)]);
    return formatTable(`Signal (${sensitivity.name})`, rows);
  });
  return tables.join("\n\n");
}

const scoreColumns = ["Precision", "Recall", "Median lead (s)", "Worst lead (s)", "Undecided", "Other breaches"];

function formatScore(score: Score): string[] {
  return [
    `${formatNumber(score.precision, 2)} (${score.confirmed}/${score.alarms})`,
    `${formatNumber(score.recall, 2)} (${score.predicted}/${score.faults})`,
    formatNumber(score.medianLead, 0),
    formatNumber(score.worstLead, 0),
    `${score.undecided}`,
    `${score.further}`,
  ];
}

function formatTable(firstColumn: string, rows: readonly (readonly string[])[]): string {
  const head = [firstColumn, ...scoreColumns];
  const widths = head.map((text, column) => Math.max(text.length, ...rows.map((row) => (row[column] ?? "").length)));
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell, column) => (column === 0 ? cell.padEnd(widths[column] ?? 0) : cell.padStart(widths[column] ?? 0))).join(" | ")} |`;
  const rule = `| ${widths.map((width, column) => (column === 0 ? "-".repeat(width) : `${"-".repeat(width - 1)}:`)).join(" | ")} |`;
  return [line(head), rule, ...rows.map(line)].join("\n");
}

function formatNumber(value: number | null, digits: number): string {
  return value === null ? "-" : value.toFixed(digits);
}

/**
 * Extracts the summary from the document.
 * @throws if its markers are missing
 */
export function extractSummary(text: string): string {
  const from = text.indexOf(begin);
  const to = text.indexOf(end);
  if (from === -1 || to < from) throw new Error(`docs/benchmarks.md must contain the lines ${begin} and ${end}`);
  return text.slice(from + begin.length, to).trim();
}

export function readDocument(): Promise<string> {
  return readFile(document, "utf8");
}

async function writeSummary(text: string): Promise<void> {
  const before = await readDocument();
  extractSummary(before);
  const head = before.slice(0, before.indexOf(begin) + begin.length);
  await writeFile(document, `${head}\n\n${text.trim()}\n\n${before.slice(before.indexOf(end))}`);
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: { write: { type: "boolean" }, alarms: { type: "boolean" }, half: { type: "string", default: "score" } },
  });
  const recordings = await readRecordings();
  const wanted = recordings.filter(({ head }) => head.half === values.half);
  if (values.alarms === true) {
    for (const sensitivity of sensitivities) {
      for (const { run, signal, detector, raised, trouble, undecided } of wanted.flatMap((one) =>
        replay(one, sensitivity),
      )) {
        const cells = [
          sensitivity.name,
          run,
          signal,
          detector ?? "none",
          formatNumber(raised, 0),
          undecided ? "undecided" : formatNumber(trouble, 0),
        ];
        process.stdout.write(`${cells.join("\t")}\n`);
      }
    }
  }
  process.stdout.write(`${formatDetails(wanted)}\n`);
  if (values.write === true) await writeSummary(formatSummary(recordings));
}
