/** Finds candidate actions for unhealthy components and selects one within the node's own limits. Pure. */
import type { FaultToleranceSettings } from "../../settings.ts";
import { checkRetryLimits } from "../guards.ts";
import type { Candidate, HealthFacts, HealthScore } from "../types.ts";
import { getActionKind, restartAction, getRemedies } from "../actions/table.ts";
import { listProblems } from "./peers.ts";

type HealingSettings = FaultToleranceSettings["healing"];

interface PlanSettings extends Pick<HealingSettings, "interval" | "strategies"> {
  /** After this many consecutive failures, a target is skipped for `recoveryTimeout`. At least 1. */
  readonly attempts: number;
  readonly recoveryTimeout: number;
}

/** Why the node's own limits reject an action. */
export const rejectionDetails = {
  "switched-off": "its strategy is off in fault_tolerance.self_healing",
  cooldown: "the latest attempt was less than fault_tolerance.self_healing.healing_interval ago",
  attempts:
    "earlier attempts failed or the problem returned: no further attempt until fault_tolerance.recovery_timeout has passed since the last one",
};

type PlanRejection = keyof typeof rejectionDetails;

/** Times are monotonic. */
export interface TargetHistory {
  readonly endedAt: number;
  /** Failures since the latest success. */
  readonly failures: number;
}

export interface PlanInput {
  /** Most urgent first. */
  readonly candidates: readonly Candidate[];
  readonly settings: PlanSettings;
  readonly history: ReadonlyMap<string, TargetHistory>;
  /** The learned probability that an action succeeds. */
  readonly rate: (action: Candidate["action"]) => number;
  readonly now: number;
}

/** Selects at most one attempt, so that its effect is observed before the next one. */
export function planHealing(input: PlanInput) {
  const { candidates, rate } = input;
  const refused: { candidate: Candidate; reason: PlanRejection }[] = [];
  const possible: Candidate[] = [];
  for (const candidate of candidates) {
    const reason = findRejection(candidate, input);
    if (reason === undefined) possible.push(candidate);
    else refused.push({ candidate, reason });
  }
  const [attempt = null] = possible.sort(
    (left, right) =>
      left.score - right.score ||
      rate(right.action) - rate(left.action) ||
      Number(getActionKind(left.action).disruptive ?? false) - Number(getActionKind(right.action).disruptive ?? false),
  );
  return { attempt, refused };
}

function findRejection({ action }: Candidate, { settings, history, now }: PlanInput): PlanRejection | undefined {
  const { interval, attempts, recoveryTimeout, strategies } = settings;
  const { target, strategy, disruptive } = getActionKind(action);
  if (!strategies[strategy]) return "switched-off";
  const known = history.get(target);
  if (known === undefined) return undefined;
  // A disruption that helped only for a while counts as the last attempt, because another one would not last either.
  const used = known.failures === 0 && disruptive ? attempts : known.failures;
  const limits = { cooldown: interval, maxAttempts: attempts, resetAfter: recoveryTimeout };
  const { exhausted, wait } = checkRetryLimits(used, now - known.endedAt, limits);
  if (wait > 0) return "cooldown";
  return exhausted ? "attempts" : undefined;
}

type CandidateSettings = Pick<HealingSettings, "threshold" | "proactive" | "predictive">;

/** Returns all applicable actions without duplicates, most urgent first. */
export function findCandidates(facts: HealthFacts, health: HealthScore, settings: CandidateSettings): Candidate[] {
  const { threshold, proactive, predictive } = settings;
  const found: Candidate[] = health.checks.flatMap((check) => {
    const cause = check.score < threshold ? "health" : proactive && check.overLimit ? "limit" : undefined;
    if (cause === undefined) return [];
    const actions = check.name in facts.engines ? [restartAction(check.name)] : getRemedies(check.name);
    const reason = check.reason ?? `${check.name} is unhealthy`;
    return actions.map((action) => ({ action, cause, score: check.score, reason }));
  });
  if (predictive) {
    for (const { signal, confidence, reason } of facts.predictions) {
      // The problem is already present, so the health checks handle it. If it has passed, no action is needed.
      if (confidence === 1) continue;
      for (const action of getRemedies(signal)) {
        found.push({ action, cause: "prediction", score: 1 - confidence * 0.5, reason });
      }
    }
  }
  if (proactive && facts.fragmented) {
    found.push({
      action: "defragment",
      cause: "fragmented",
      score: 1,
      reason: "most of the database file is unused (fragmentation)",
    });
  }
  const problems = listProblems(facts, health, threshold);
  const usable = found.filter(({ action }) => getActionKind(action).applies?.(facts, problems) ?? true);
  usable.sort((left, right) => left.score - right.score);
  return usable.filter(({ action }, index) => usable.findIndex((other) => other.action === action) === index);
}
