/** The conditions that a cluster can have, and the symptoms that a single check observes. */

/** Most severe first. */
export const conditionNames = [
  "quorum-lost",
  "split-brain",
  "state-divergence",
  "database-corruption",
  "log-corruption",
  "process-crash",
  "deadlock",
  "network-partition",
  "resource-exhaustion",
  "missing-copies",
  "term-divergence",
  "slow-follower",
] as const;
export type ConditionName = (typeof conditionNames)[number];

/** Returns a name such as `slow-follower of node-3`, which identifies a problem across checks. */
export function nameFinding({ condition, node }: { condition: string; node: string | null }): string {
  return node === null ? condition : `${condition} of ${node}`;
}

export interface Symptom {
  readonly condition: ConditionName;
  /** The affected node; null for a cluster-wide condition. */
  readonly node: string | null;
  /** From 0 to 1. Below 1, the evidence mentions the alternative explanations. */
  readonly confidence: number;
  /** Sentences with the observed values. */
  readonly evidence: readonly string[];
  /** How long the symptom must last before it counts, in milliseconds. 0 means immediately. Default: `gracePeriods.usual`. */
  readonly gracePeriod?: number;
}

/** How long a possibly transient symptom must last. A node is down for a few seconds during an update. */
export const gracePeriods = {
  usual: 4_000,
  /** The node itself, or its disk, shows the problem. */
  firstHand: 2_500,
  /** From another host, a graceful stop looks like a crash. */
  remoteCrash: 20_000,
} as const;
