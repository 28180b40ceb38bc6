/** Diagnoses a cluster from successive checks. Pure. */
import type { ClusterFacts } from "../state/cluster-facts.ts";
import { type ConditionName, conditionNames, nameFinding, type Symptom } from "./conditions.ts";
import { consensusSymptoms, contactSymptoms } from "./contact.ts";
import { localSymptoms, resourceSymptoms, stateSymptoms } from "./symptoms.ts";

/** A confirmed condition. */
export interface Finding {
  readonly condition: ConditionName;
  /** The affected node; null for a cluster-wide condition. */
  readonly node: string | null;
  /** From 0 to 1. Below 1, the evidence mentions the alternative explanations. */
  readonly confidence: number;
  /** Sentences with the observed values. */
  readonly evidence: readonly string[];
  /** When it was first observed, in milliseconds since the epoch. */
  readonly since: number;
}

/** Returns the index in {@link conditionNames}; lower is more severe. */
export function severityRank({ condition }: Pick<Finding, "condition">): number {
  return conditionNames.indexOf(condition);
}

/** The previous facts, and when each symptom was first observed. */
export interface DiagnosisHistory {
  readonly facts: ClusterFacts | undefined;
  readonly seen: ReadonlyMap<string, { readonly since: number; readonly checks: number }>;
}

export const emptyHistory: DiagnosisHistory = { facts: undefined, seen: new Map() };

export interface Diagnosis {
  /** Most severe first. */
  readonly findings: readonly Finding[];
  /** Symptoms that may be transient. They become findings if they persist. */
  readonly pending: readonly Symptom[];
  readonly memory: DiagnosisHistory;
}

/** A symptom without a grace period is a finding immediately. Others need two checks and must outlast the period. */
export function diagnose(facts: ClusterFacts, before: DiagnosisHistory): Diagnosis {
  const symptoms = collectSymptoms(facts, before.facts);
  const seen = new Map(
    symptoms.map((symptom) => {
      const known = before.seen.get(nameFinding(symptom));
      return [nameFinding(symptom), { since: known?.since ?? facts.at, checks: (known?.checks ?? 0) + 1 }] as const;
    }),
  );
  const isConfirmed = (symptom: Symptom): boolean => {
    const { since = facts.at, checks = 0 } = seen.get(nameFinding(symptom)) ?? {};
    return symptom.gracePeriod === 0 || (checks > 1 && facts.at - since >= symptom.gracePeriod);
  };
  const findings = symptoms
    .filter(isConfirmed)
    .map(({ condition, node, confidence, evidence }) => {
      const since = seen.get(nameFinding({ condition, node }))?.since ?? facts.at;
      return { condition, node, confidence, evidence, since };
    })
    .sort(
      (left, right) => severityRank(left) - severityRank(right) || (left.node ?? "").localeCompare(right.node ?? ""),
    );
  return { findings, pending: symptoms.filter((symptom) => !isConfirmed(symptom)), memory: { facts, seen } };
}

/** @param before the previous check, for symptoms that need a comparison */
function collectSymptoms(facts: ClusterFacts, before?: ClusterFacts): readonly Symptom[] {
  const all = [localSymptoms, contactSymptoms, consensusSymptoms, stateSymptoms, resourceSymptoms].flatMap((detect) =>
    detect(facts, before),
  );
  // If several detectors report the same symptom, use the highest confidence and combine the evidence.
  const merged = new Map<string, Symptom>();
  for (const symptom of all) {
    const key = nameFinding(symptom);
    const known = merged.get(key);
    if (known === undefined) merged.set(key, symptom);
    else {
      merged.set(key, {
        ...symptom,
        confidence: Math.max(known.confidence, symptom.confidence),
        gracePeriod: Math.min(known.gracePeriod, symptom.gracePeriod),
        evidence: [...new Set([...known.evidence, ...symptom.evidence])],
      });
    }
  }
  return [...merged.values()];
}
