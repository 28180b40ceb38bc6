/** Diagnoses a cluster from successive checks. Pure. */
import type { ClusterFacts } from "../state/cluster-facts.ts";
import { conditionNames, nameFinding, type Symptom, gracePeriods } from "./conditions.ts";
import { consensusSymptoms, contactSymptoms } from "./contact.ts";
import { localSymptoms, resourceSymptoms, stateSymptoms } from "./symptoms.ts";

/** A confirmed condition. */
export interface Finding extends Omit<Symptom, "gracePeriod"> {
  /** When it was first observed, in milliseconds since the epoch. */
  readonly since: number;
}

/** Returns the index in {@link conditionNames}; lower is more severe. */
export function severityRank({ condition }: Pick<Finding, "condition">): number {
  return conditionNames.indexOf(condition);
}

export interface Diagnosis {
  readonly facts: ClusterFacts;
  /** Most severe first. */
  readonly findings: readonly Finding[];
  /** Symptoms that may be transient. They become findings if they persist. */
  readonly pending: readonly Finding[];
}

const detectors = [localSymptoms, contactSymptoms, consensusSymptoms, stateSymptoms, resourceSymptoms];

/** A symptom without a grace period is a finding immediately. Others must be present in every check for that period. */
export function diagnose(facts: ClusterFacts, previous?: Diagnosis): Diagnosis {
  const earlier = [...(previous?.findings ?? []), ...(previous?.pending ?? [])];
  const findings: Finding[] = [];
  const pending: Finding[] = [];
  const symptoms = detectors.flatMap((detect) => detect(facts, previous?.facts));
  for (const [name, reports] of Map.groupBy(symptoms, nameFinding)) {
    const { gracePeriod = gracePeriods.usual, ...symptom } = reports.reduce(mergeSymptoms);
    const since = earlier.find((each) => nameFinding(each) === name)?.since ?? facts.at;
    const isConfirmed = gracePeriod === 0 || facts.at - since >= gracePeriod;
    (isConfirmed ? findings : pending).push({ ...symptom, since });
  }
  findings.sort(
    (left, right) => severityRank(left) - severityRank(right) || (left.node ?? "").localeCompare(right.node ?? ""),
  );
  return { facts, findings, pending };
}

/** If several detectors report the same symptom, use the highest confidence and combine the evidence. */
function mergeSymptoms(left: Symptom, right: Symptom): Symptom {
  return {
    ...left,
    confidence: Math.max(left.confidence, right.confidence),
    gracePeriod: Math.min(left.gracePeriod ?? gracePeriods.usual, right.gracePeriod ?? gracePeriods.usual),
    evidence: [...new Set([...left.evidence, ...right.evidence])],
  };
}
