/**
 * The table of repair actions: what triggers each one, when it applies, and what it takes out of service. The planners and the
 * guards read it. The names are stored in events, checkpoints and the journal. Pure.
 */
import type { StopPolicy } from "@quorumkit/schema/internal/stop-rule.ts";
import type { SignalName } from "../../types.ts";
import type { Strategy } from "../../settings.ts";
import { findBetterPeer, isShared, slow } from "../plan/peers.ts";
import type { CheckName, HealthFacts } from "../types.ts";

export interface ActionKind {
  /** Set if the action takes the node's member out of service. */
  readonly stopPolicy?: (otherVoters: number) => StopPolicy;
}

interface HealingActionKind extends ActionKind {
  /** Attempts are limited and counted per target. */
  readonly target: string;
  readonly strategy: Strategy;
  /** The failing checks and the predicted signals that it addresses. */
  readonly triggers: readonly (CheckName | SignalName)[];
  /** Requires the cluster's disruption budget. */
  readonly disruptive?: true;
  /** Default: always. */
  readonly applies?: (facts: HealthFacts, problems: readonly string[]) => boolean;
}

interface RecoveryActionKind extends ActionKind {
  /** Whether attempts are limited per node, or for the whole cluster. */
  readonly scope: "node" | "cluster";
}

/** Below this fraction of free space, a defragmentation is not worth its cost. */
const minReclaimableRatio = 0.2;
/** After this long, an unresponsive engine counts as hung even if the other members are no better. */
const maxOverloadMilliseconds = 120_000;

const spaceTriggers = ["disk", "quota", "disk_used_share", "quota_used_share"] as const;
const slowSignals = ["latency_p95_ms", "event_loop_delay_ms", "commit_p99_ms", "cpu_share"] as const;

const leadershipTransfer = {
  target: "leadership",
  disruptive: true,
  applies: ({ leads, otherVoters, peers }, problems) =>
    leads && otherVoters > 0 && findBetterPeer(problems, peers) !== undefined,
} satisfies Partial<HealingActionKind>;

/** The actions that run inside the node, in order of preference until success rates are learned. */
export const healingActions = {
  "restart-etcd": {
    target: "etcd",
    strategy: "service_restart",
    triggers: ["engine"],
    disruptive: true,
    stopPolicy: () => "planned",
  },
  "restart-p2p": { target: "p2p", strategy: "service_restart", triggers: ["p2p"] },
  "reclaim-space": {
    target: "space",
    strategy: "resource_reallocation",
    triggers: ["quota"],
    // The alarm blocks all writes, including the budget's. Only the leader runs this, one member at a time.
    applies: ({ noSpace, leads }) => noSpace && leads,
  },
  compact: {
    target: "history",
    strategy: "resource_reallocation",
    triggers: spaceTriggers,
    // Compaction is cluster-wide, so only the leader requests it.
    applies: ({ noSpace, leads }) => !noSpace && leads,
  },
  defragment: {
    target: "database",
    strategy: "resource_reallocation",
    triggers: spaceTriggers,
    disruptive: true,
    stopPolicy: () => "planned",
    applies: ({ noSpace, reclaimable }) => !noSpace && (reclaimable ?? 0) >= minReclaimableRatio,
  },
  "collect-garbage": { target: "memory", strategy: "resource_reallocation", triggers: ["memory", "memory_used_share"] },
  // Requests are routed by latency, so draining a slow node would not help while all nodes are busy.
  "move-leadership": { ...leadershipTransfer, strategy: "load_redistribution", triggers: ["event_loop", "commits"] },
  "fail-over": {
    ...leadershipTransfer,
    strategy: "failover",
    triggers: [...slowSignals, "memory_used_share", "disk_used_share", "restarts"],
  },
} satisfies Record<string, HealingActionKind>;

export const recoveryActionNames = ["restart-node", "replace-data", "move-leadership", "free-space"] as const;
export type RecoveryAction = (typeof recoveryActionNames)[number];

/** The actions that `recover` runs on the node's host, also while the node is down. */
export const recoveryActions: Readonly<Record<RecoveryAction, RecoveryActionKind>> = {
  // A single voter has no quorum to protect.
  "restart-node": { scope: "node", stopPolicy: (otherVoters) => (otherVoters === 0 ? "unavoidable" : "planned") },
  // Two voters accept the interruption, but a single voter must never discard the only copy.
  "replace-data": { scope: "node", stopPolicy: (otherVoters) => (otherVoters === 0 ? "planned" : "unavoidable") },
  "move-leadership": { scope: "cluster" },
  "free-space": { scope: "cluster" },
};

export type BuiltInAction = keyof typeof healingActions;
export type ActionName = BuiltInAction | `restart-${string}`;

export function restartAction(engine: string): ActionName {
  return `restart-${engine.replaceAll("_", "-")}`;
}

export function isBuiltIn(action: string): action is BuiltInAction {
  return action in healingActions;
}

export function getActionKind(action: ActionName): HealingActionKind {
  if (isBuiltIn(action)) return healingActions[action];
  const target = action.slice("restart-".length).replaceAll("-", "_");
  const applies = ({ engines, peers }: HealthFacts): boolean =>
    (engines[target] ?? 0) >= maxOverloadMilliseconds || !isShared([target, slow], peers);
  // Engines restart one at a time, because the cause may affect all of them.
  return { target, strategy: "service_restart", triggers: [], disruptive: true, applies };
}

/** Returns the actions that a check or a signal triggers. */
export function getRemedies(trigger: string): ActionName[] {
  const actions = Object.keys(healingActions).filter(isBuiltIn);
  return actions.filter((action) => getActionKind(action).triggers.some((name) => name === trigger));
}
