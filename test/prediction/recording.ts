/** The recording format: one JSON header line, then one line per second with the time and the signals. */
import { readdir, readFile, writeFile } from "node:fs/promises";
import { median } from "../../node-runtime/fault-tolerance/detection/statistics.ts";
import { signalLimits } from "../../node-runtime/fault-tolerance/detection/limits.ts";
import { type SignalName, signalNames } from "../../node-runtime/fault-tolerance/types.ts";

/** An injected fault. Times are seconds into the recording. */
export interface RecordedFault {
  /** The signal that the fault should drive over its limit. */
  readonly signal: SignalName;
  readonly start: number;
  readonly end: number;
  /** When the median of three values reached the signal's limit; null if it never did. */
  readonly trouble: number | null;
}

export interface RecordingHeader {
  readonly format: 1;
  readonly run: string;
  /** `tune`: used to tune the detectors. `score`: used to score them. */
  readonly half: "tune" | "score";
  readonly seed: number;
  /** A description of the run. */
  readonly made: string;
  readonly recordedAt: string;
  readonly signals: readonly string[];
  readonly faults: readonly RecordedFault[];
}

/** The signals of one second. */
export interface RecordedSample {
  readonly time: number;
  readonly values: Readonly<Record<SignalName, number | null>>;
}

export interface Recording {
  readonly head: RecordingHeader;
  readonly moments: readonly RecordedSample[];
}

const directory = new URL("recordings/", import.meta.url);

export async function readRecordings(): Promise<Recording[]> {
  const names = (await readdir(directory)).filter((name) => name.endsWith(".jsonl")).sort();
  return Promise.all(names.map(async (name) => parse(await readFile(new URL(name, directory), "utf8"))));
}

export async function writeRecording({ head, moments }: Recording): Promise<void> {
  const lines = moments.map(({ time, values }) => [rounded(time), ...signalNames.map((name) => rounded(values[name]))]);
  const text = [head, ...lines].map((line) => `${JSON.stringify(line)}\n`).join("");
  await writeFile(new URL(`${head.run}.jsonl`, directory), text);
}

/** Returns the time at which a fault drove a signal to its limit. */
export function findBreachTime(moments: readonly RecordedSample[], signal: SignalName, start: number): number | null {
  const known = moments.flatMap(({ time, values }) => {
    const value = values[signal];
    return value === null ? [] : [{ time, value }];
  });
  const baseline = known.filter(({ time }) => time < start).map(({ value }) => value);
  const { limit, factor } = signalLimits[signal];
  const bound = factor === undefined || baseline.length === 0 ? limit : Math.max(limit, factor * median(baseline));
  const found = known.find(
    ({ time }, index) =>
      time >= start && index >= 2 && median(known.slice(index - 2, index + 1).map(({ value }) => value)) >= bound,
  );
  return found === undefined ? null : Math.round(found.time);
}

function parse(text: string): Recording {
  const [first = "{}", ...rest] = text.trimEnd().split("\n");
  const head = JSON.parse(first) as RecordingHeader;
  const moments = rest.map((line): RecordedSample => {
    const [time, ...row] = JSON.parse(line) as (number | null)[];
    const of = (name: SignalName): number | null => row[head.signals.indexOf(name)] ?? null;
    return {
      time: time ?? 0,
      values: Object.fromEntries(signalNames.map((name) => [name, of(name)])) as RecordedSample["values"],
    };
  });
  return { head, moments };
}

function rounded(value: number | null): number | null {
  return value === null ? null : Number(value.toPrecision(4));
}
