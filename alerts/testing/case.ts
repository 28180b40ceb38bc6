/** Every alert has test cases in which it fires and in which it stays silent. */
import type { AlertGroup, KeysOf } from "../alert-rules.ts";
import type { Sample, SeriesValues } from "./sample.ts";

/** Input series and the evaluation time. */
export interface AlertCase {
  /** Describes the case in the output of a failing test. */
  about: string;
  series: SeriesValues;
  /** Sample interval. Defaults to `1m`. */
  interval?: string;
  /** Evaluation time, relative to the first sample. */
  at: string;
}

/** An expected alert. */
export interface Firing {
  /** Labels other than `alertname` and those set by the rule. */
  labels?: Readonly<Record<string, string>>;
  /** The formatted value as it appears in the annotations. */
  value?: string;
}

export interface FiringCase extends AlertCase {
  alerts: readonly [Firing, ...Firing[]];
}

/** At least one case of each kind. */
export interface RuleCases {
  fires: readonly [FiringCase, ...FiringCase[]];
  /** Close to the threshold, if there is one. */
  silent: readonly [AlertCase, ...AlertCase[]];
}

/** Cases for the Watchdog alert, which is never silent. */
export interface WatchdogCases {
  fires: RuleCases["fires"];
  silent: readonly [];
}

/** The cases of every alert in a group. A missing case is a compile error. */
export type CasesOf<Group extends AlertGroup> = (sample: Sample) => {
  readonly [Key in KeysOf<Group>]: Key extends "Watchdog/none" ? WatchdogCases : RuleCases;
};
