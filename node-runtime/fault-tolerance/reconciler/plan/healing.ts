/** Finds candidate actions for unhealthy components and selects one within the node's own limits. Pure. */
import type { Strategy } from "../../settings.ts";
import type { SignalName } from "../../types.ts";
import { checkRetryLimits } from "../guards.ts";
import type {
  Candidate,
  CheckName,
  CheckScore,
  HealingPlan,
  HealthFacts,
  HealthScore,
  PlanRejection,
  Rejection,
} from "../types.ts";
import { type ActionName, getActionKind, restartAction } from "../actions/table.ts";
import { findBetterPeer, isShared, listProblems, slow } from "./peers.ts";

interface PlanSettings {
  /** Minimum time between attempts on one target, in ms. */
  readonly interval: number;
  /** After this many consecutive failures, a target is skipped for `recoveryTimeout`. At least 1. */
  readonly attempts: number;
  readonly recoveryTimeout: number;
  readonly strategies: Readonly<Record<Strategy, boolean>>;
}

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

export function planHealing({ candidates, settings, history, rate, now }: PlanInput): HealingPlan {
  const refused: Rejection[] = [];
  const possible: Candidate[] = [];
  for (const candidate of candidates) {
    const reason = findRejection(candidate, settings, history, now);
    if (reason === undefined) possible.push(candidate);
    else refused.push({ candidate, reason });
  }
  const [attempt = null] = possible.sort(
    (left, right) =>
      left.score - right.score ||
      rate(right.action) - rate(left.action) ||
      Number(getActionKind(left.action).disruptive) - Number(getActionKind(right.action).disruptive),
  );
  return { attempt, refused };
}

function findRejection(
  { action }: Candidate,
  { interval, attempts, recoveryTimeout, strategies }: PlanSettings,
  history: PlanInput["history"],
  now: number,
): PlanRejection | undefined {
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

interface CandidateSettings {
  readonly threshold: number;
  readonly proactive: boolean;
  readonly predictive: boolean;
}

/** Below this fraction of free space, a defragmentation is not worth its cost. */
const minReclaimableRatio = 0.2;

/** The actions for each failing check, in order of preference until success rates are learned. */
const remedies: Readonly<Record<CheckName, readonly ActionName[]>> = {
  store: [],
  engine: ["restart-etcd"],
  p2p: ["restart-p2p"],
  // Model requests are routed by latency, so draining a server would not help while all nodes are busy.
  event_loop: ["move-leadership"],
  commits: ["move-leadership"],
  memory: ["collect-garbage"],
  disk: ["compact", "defragment"],
  quota: ["reclaim-space", "compact", "defragment"],
  predictions: [],
  suspicions: [],
};

/** The actions for each predicted problem. */
const precautions: Readonly<Partial<Record<SignalName, readonly ActionName[]>>> = {
  latency_p95_ms: ["fail-over"],
  event_loop_delay_ms: ["fail-over"],
  commit_p99_ms: ["fail-over"],
  cpu_share: ["fail-over"],
  memory_used_share: ["collect-garbage", "fail-over"],
  disk_used_share: ["compact", "defragment", "fail-over"],
  quota_used_share: ["compact", "defragment"],
  restarts: ["fail-over"],
};

/** Returns all applicable actions without duplicates, most urgent first. */
export function findCandidates(facts: HealthFacts, health: HealthScore, settings: CandidateSettings): Candidate[] {
  const { threshold, proactive, predictive } = settings;
  const found: Candidate[] = health.checks.flatMap((check) => {
    const cause = check.score < threshold ? "health" : proactive && check.overLimit ? "limit" : undefined;
    if (cause === undefined) return [];
    const actions = check.name in facts.engines ? [restartAction(check.name)] : remedies[check.name as CheckName];
    return actions.map((action) => ({ action, cause, score: check.score, reason: describeCheck(check) }));
  });
  if (predictive) {
    for (const { signal, confidence, reason } of facts.predictions) {
      // The problem is already present, so the health checks handle it. If it has passed, no action is needed.
      if (confidence === 1) continue;
      for (const action of precautions[signal] ?? []) {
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
  const usable = found.filter(({ action }) => applies(action, facts, problems));
  usable.sort((left, right) => left.score - right.score);
  return usable.filter(({ action }, index) => usable.findIndex((other) => other.action === action) === index);
}

function applies(action: ActionName, facts: HealthFacts, problems: readonly string[]): boolean {
  switch (action) {
    case "move-leadership":
    case "fail-over":
      return facts.leads && facts.otherVoters > 0 && findBetterPeer(problems, facts.peers) !== undefined;
    case "reclaim-space":
      return facts.noSpace && facts.leads;
    case "compact":
      // Compaction is cluster-wide, so only the leader requests it.
      return !facts.noSpace && facts.leads;
    case "defragment":
      return !facts.noSpace && (facts.reclaimable ?? 0) >= minReclaimableRatio;
    default:
      return !isEngineOverloaded(getActionKind(action).target, facts);
  }
}

/** After this long, an unresponsive engine counts as hung even if the other members are no better. */
const maxOverloadMilliseconds = 120_000;

function isEngineOverloaded(name: string, { engines, peers }: HealthFacts): boolean {
  const engine = engines[name];
  return engine?.state === "silent" && engine.milliseconds < maxOverloadMilliseconds && isShared([name, slow], peers);
}

function describeCheck({ name, reason }: CheckScore): string {
  return reason ?? `${name} is unhealthy`;
}
