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
export function nameFinding({ condition, node }: Pick<Symptom, "condition" | "node">): string {
  return node === null ? condition : `${condition} of ${node}`;
}

export interface Symptom {
  readonly condition: ConditionName;
  readonly node: string | null;
  readonly confidence: number;
  readonly evidence: readonly string[];
  /** How long the symptom must last before it counts, in milliseconds. 0 means immediately. */
  readonly gracePeriod: number;
}

/** How long a possibly transient symptom must last. A node is down for a few seconds during an update. */
export const gracePeriods = {
  /** From another host, a graceful stop looks like a crash. */
  remoteCrash: 20_000,
  localCrash: 2_500,
  contact: 4_000,
  consensus: 4_000,
  resources: 2_500,
} as const;
