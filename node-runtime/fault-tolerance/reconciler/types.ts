/** What healing looks at, what it can do, and what it decides. */
import type { LoopDelay } from "../../common/event-loop.ts";
import type { Strategy } from "../settings.ts";
import type { Prediction, SignalName, Suspicion } from "../types.ts";

/** A thing that is judged, 0 to 1. */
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
  /** A `CheckName`, or the name of an engine of the workload. */
  readonly name: string;
  /** 1 is well. */
  readonly score: number;
  /** Over its soft limit: enable_proactive acts on it before it hurts. */
  readonly overLimit: boolean;
  /** Why it is below 1; null where it is well. */
  readonly reason: string | null;
}

/** The health of the node at one moment. */
export interface HealthScore {
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** That of the worst check. */
  readonly score: number;
  readonly checks: readonly CheckScore[];
}

/** A part of the node that is silent although it runs, and since when; `rests`: it isn't there, or starts by itself. */
export type PartState =
  | { readonly state: "answers" }
  | { readonly state: "rests" }
  | { readonly state: "silent"; readonly milliseconds: number };

/** All that is known of the node at one moment. */
export interface HealthFacts {
  readonly at: number;
  /** Why the store takes no writes; null where it does. Undefined while it isn't open. */
  readonly storeProblem: { readonly code: string; readonly message: string } | null | undefined;
  readonly engine: PartState;
  readonly p2p: PartState;
  /** The engines of the workload, by name. */
  readonly engines: Readonly<Record<string, PartState>>;
  readonly loop: LoopDelay;
  /** Mean time of the latest commits, in ms, where they stay slow; null where there were none. */
  readonly commitMilliseconds: number | null;
  /** Latest known values; those that are not known are left out. */
  readonly signals: Readonly<Partial<Record<SignalName, number>>>;
  /** The alarm that stops all writes of the cluster is up. */
  readonly noSpace: boolean;
  /** Share of the database file that holds nothing; null where the engine doesn't tell. */
  readonly reclaimable: number | null;
  /** Most of a large database is empty, and writes don't fill it again. */
  readonly hollow: boolean;
  /** This node leads a cluster of several members. */
  readonly leads: boolean;
  /** Other voters that are healthy. */
  readonly otherVoters: number;
  readonly predictions: readonly Prediction[];
  readonly suspicions: readonly Suspicion[];
}

/** What an action is. */
interface ActionKind {
  readonly target: string;
  readonly strategy: Strategy;
  /** Only with the cluster's budget. */
  readonly disruptive: boolean;
  /** Whose absence the quorum has to bear: this node's member, or nobody's. */
  readonly costs: "member" | "nothing";
}

/** What can be done, and what it is. */
export const actionKinds = {
  "restart-etcd": { target: "etcd", strategy: "service_restart", disruptive: true, costs: "member" },
  "restart-p2p": { target: "p2p", strategy: "service_restart", disruptive: false, costs: "nothing" },
  // While the alarm is up nothing can be written, the budget neither: the leader alone does it, member by member.
  "reclaim-space": { target: "space", strategy: "resource_reallocation", disruptive: false, costs: "nothing" },
  compact: { target: "history", strategy: "resource_reallocation", disruptive: false, costs: "nothing" },
  defragment: { target: "database", strategy: "resource_reallocation", disruptive: true, costs: "member" },
  "collect-garbage": { target: "memory", strategy: "resource_reallocation", disruptive: false, costs: "nothing" },
  "move-leadership": { target: "leadership", strategy: "load_redistribution", disruptive: true, costs: "nothing" },
  "fail-over": { target: "leadership", strategy: "failover", disruptive: true, costs: "nothing" },
} as const satisfies Record<string, ActionKind>;
export type BuiltInAction = keyof typeof actionKinds;
export type ActionName = BuiltInAction | `restart-${string}`;

/** The action that restarts an engine of the workload. */
export function restartAction(engine: string): ActionName {
  return `restart-${engine.replaceAll("_", "-")}`;
}

export function isBuiltIn(action: ActionName): action is BuiltInAction {
  return action in actionKinds;
}

export function getActionKind(action: ActionName): ActionKind {
  if (isBuiltIn(action)) return actionKinds[action];
  const target = action.slice("restart-".length).replaceAll("-", "_");
  // Engines restart one at a time, because the cause may affect all of them.
  return { target, strategy: "service_restart", disruptive: true, costs: "nothing" };
}

/** Something that could be done now. */
export interface Candidate {
  readonly action: ActionName;
  /** `health`: a check is below the threshold; `limit`: over its soft limit; `hollow`: see the fact. */
  readonly cause: "health" | "limit" | "prediction" | "hollow";
  readonly score: number;
  readonly reason: string;
}

/** By the plan of the node itself. */
export type PlanRefusal = "cooldown" | "attempts" | "switched-off";
export type RefusalReason = PlanRefusal | "budget" | "quorum";

export interface Refusal {
  readonly candidate: Candidate;
  readonly reason: PlanRefusal;
}

export interface HealingPlan {
  /** At most one: what comes of it is seen before the next. */
  readonly attempt: Candidate | null;
  readonly refused: readonly Refusal[];
}

/** What became of an attempt. */
export interface HealingResult {
  readonly at: number;
  readonly action: ActionName;
  readonly target: string;
  readonly strategy: Strategy;
  readonly outcome: "succeeded" | "failed" | "refused";
  readonly reason: string;
  /** What came of it, or why not. */
  readonly detail: string;
  readonly milliseconds: number;
}
