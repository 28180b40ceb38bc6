/** Types for self-healing: its inputs, actions and decisions. */
import type { LoopDelay } from "../../common/event-loop.ts";
import type { Strategy } from "../settings.ts";
import type { Prediction, SignalName, Suspicion } from "../types.ts";
import type { ActionName } from "./actions/table.ts";
import type { Step } from "./reconciler.ts";

/** The built-in health checks. Each is scored from 0 to 1. */
export type CheckName =
  | "store"
  | "engine"
  | "p2p"
  | "event_loop"
  | "commits"
  | "memory"
  | "disk"
  | "quota"
  | "predictions"
  | "suspicions";

export interface CheckScore {
  /** A `CheckName`, or the name of a workload engine. */
  readonly name: string;
  /** 1 means healthy. */
  readonly score: number;
  /** Above the soft limit, so enable_proactive acts before there is an impact. */
  readonly overLimit: boolean;
  /** Why the score is below 1; null if healthy. */
  readonly reason: string | null;
}

export interface HealthScore {
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** The score of the worst check. */
  readonly score: number;
  readonly checks: readonly CheckScore[];
}

/** For how many milliseconds a running component has not responded. 0 if it responds, is absent or is being started. */
type UnresponsiveTime = number;

export interface HealthFacts {
  readonly at: number;
  /** Why the store rejects writes; null if it accepts them, and until it is open. */
  readonly storeProblem: string | null;
  readonly engine: UnresponsiveTime;
  readonly p2p: UnresponsiveTime;
  /** The workload's engines, by name. */
  readonly engines: Readonly<Record<string, UnresponsiveTime>>;
  readonly loop: LoopDelay;
  /** Mean latency of recent commits in ms, if they are consistently slow; null if there were none. */
  readonly commitMilliseconds: number | null;
  /** The latest known values. Unknown signals are omitted. */
  readonly signals: Readonly<Partial<Record<SignalName, number>>>;
  /** The NOSPACE alarm is active, which blocks all writes in the cluster. */
  readonly noSpace: boolean;
  /** Unused fraction of the database file; null if the engine does not report it. */
  readonly reclaimable: number | null;
  /** A large database is mostly free pages, and writes are not reusing them. */
  readonly fragmented: boolean;
  /** This node is the leader of a multi-member cluster. */
  readonly leads: boolean;
  /** Number of other healthy voters. */
  readonly otherVoters: number;
  /** The problems of the other voters, by node ID. */
  readonly peers: ReadonlyMap<string, readonly string[]>;
  readonly predictions: readonly Prediction[];
  readonly suspicions: readonly Suspicion[];
}

/** An action that could run now. */
export interface Candidate extends Step<ActionName> {
  /** `health`: a check is below the threshold; `limit`: above its soft limit; `fragmented`: see `HealthFacts.fragmented`. */
  readonly cause: "health" | "limit" | "prediction" | "fragmented";
  readonly score: number;
}

export const rejectionReasons = ["budget", "cooldown", "quorum", "attempts", "switched-off"] as const;
export type RejectionReason = (typeof rejectionReasons)[number];

export interface HealingResult {
  readonly at: number;
  readonly action: ActionName;
  readonly target: string;
  readonly strategy: Strategy;
  readonly outcome: "succeeded" | "failed" | "refused";
  readonly reason: string;
  /** The effect, or the reason for the failure. */
  readonly detail: string;
  readonly milliseconds: number;
}
