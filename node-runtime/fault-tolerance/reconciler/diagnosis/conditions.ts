/** What can be wrong with a cluster, and what is seen of it in one look. */

/** The gravest first. */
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
  "term-divergence",
  "slow-follower",
] as const;
export type ConditionName = (typeof conditionNames)[number];

/** `slow-follower of node-3`: the same for the same trouble in two looks. */
export function nameFinding({ condition, node }: Pick<Symptom, "condition" | "node">): string {
  return node === null ? condition : `${condition} of ${node}`;
}

export interface Symptom {
  readonly condition: ConditionName;
  readonly node: string | null;
  readonly confidence: number;
  readonly evidence: readonly string[];
  /** How long it must last before it counts, in milliseconds; 0: it counts at once. */
  readonly patience: number;
}

/** How long what may pass by itself has to last. A node that is updated is away for some seconds. */
export const patience = {
  /** Seen from another host, where a stop in order looks the same. */
  remoteCrash: 20_000,
  localCrash: 2_500,
  contact: 4_000,
  consensus: 4_000,
  resources: 2_500,
} as const;
