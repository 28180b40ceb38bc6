/** Concludes from looks at a cluster what is wrong with it. Pure. */
import type { ClusterFacts } from "../state/cluster-facts.ts";
import { type ConditionName, conditionNames, nameFinding, type Symptom } from "./conditions.ts";
import { consensusSymptoms, contactSymptoms } from "./contact.ts";
import { localSymptoms, resourceSymptoms, stateSymptoms } from "./symptoms.ts";

/** A condition that was found. */
export interface Finding {
  readonly condition: ConditionName;
  /** Node that it was found on; null where it is the cluster's. */
  readonly node: string | null;
  /** 0 to 1: how sure it is. Below 1 the evidence says what else it could be. */
  readonly confidence: number;
  /** Sentences with figures. */
  readonly evidence: readonly string[];
  /** Since when it is seen, milliseconds since the epoch. */
  readonly since: number;
}

/** Position in {@link conditionNames}. */
export function gravity({ condition }: Pick<Finding, "condition">): number {
  return conditionNames.indexOf(condition);
}

/** What was seen so far: since when each symptom lasts. */
export interface Memory {
  readonly facts: ClusterFacts | undefined;
  readonly seen: ReadonlyMap<string, { readonly since: number; readonly looks: number }>;
}

export const noMemory: Memory = { facts: undefined, seen: new Map() };

export interface Diagnosis {
  /** The gravest first. */
  readonly findings: readonly Finding[];
  /** Symptoms that may pass: they count when they are still there after a while. */
  readonly pending: readonly Symptom[];
  readonly memory: Memory;
}

/** What counts as found: at once where it can't pass, else from the second look on, and not before its patience is over. */
export function diagnose(facts: ClusterFacts, before: Memory): Diagnosis {
  const symptoms = symptomsOf(facts, before.facts);
  const seen = new Map(
    symptoms.map((symptom) => {
      const known = before.seen.get(nameFinding(symptom));
      return [nameFinding(symptom), { since: known?.since ?? facts.at, looks: (known?.looks ?? 0) + 1 }] as const;
    }),
  );
  const counts = (symptom: Symptom): boolean => {
    const { since = facts.at, looks = 0 } = seen.get(nameFinding(symptom)) ?? {};
    return symptom.patience === 0 || (looks > 1 && facts.at - since >= symptom.patience);
  };
  const findings = symptoms
    .filter(counts)
    .map(({ condition, node, confidence, evidence }) => {
      const since = seen.get(nameFinding({ condition, node }))?.since ?? facts.at;
      return { condition, node, confidence, evidence, since };
    })
    .sort((left, right) => gravity(left) - gravity(right) || (left.node ?? "").localeCompare(right.node ?? ""));
  return { findings, pending: symptoms.filter((symptom) => !counts(symptom)), memory: { facts, seen } };
}

/** @param before the look before this one, for what only shows in two */
function symptomsOf(facts: ClusterFacts, before?: ClusterFacts): readonly Symptom[] {
  const all = [localSymptoms, contactSymptoms, consensusSymptoms, stateSymptoms, resourceSymptoms].flatMap((look) =>
    look(facts, before),
  );
  // Several looks may tell of the same: the surest says how sure it is, all say why.
  const merged = new Map<string, Symptom>();
  for (const symptom of all) {
    const key = nameFinding(symptom);
    const known = merged.get(key);
    if (known === undefined) merged.set(key, symptom);
    else {
      merged.set(key, {
        ...symptom,
        confidence: Math.max(known.confidence, symptom.confidence),
        patience: Math.min(known.patience, symptom.patience),
        evidence: [...new Set([...known.evidence, ...symptom.evidence])],
      });
    }
  }
  return [...merged.values()];
}
