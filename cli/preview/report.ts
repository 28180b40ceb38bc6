/** The result of `quorumkit preview`: plain data that is printed, stored as JSON and posted in comments. */
import type { FoundImpact } from "@quorumkit/schema/internal/impacts.ts";

/** Possible effects of a change on a running cluster, worst first. */
export const verdicts = [
  "failed",
  "refused",
  "unknown",
  "deletes-data",
  "revokes-access",
  "interrupts-writes",
  "restarts-nodes",
  "rolls-nodes",
  "hot",
  "nothing",
] as const;
export type Verdict = (typeof verdicts)[number];

/** Verdicts as they appear in the headline. */
export const verdictTitles: Readonly<Record<Verdict, string>> = {
  failed: "preview failed",
  refused: "pulumi up will reject this change",
  unknown: "impact unknown",
  "deletes-data": "deletes data",
  "revokes-access": "revokes access",
  "interrupts-writes": "interrupts writes",
  "restarts-nodes": "disruptive restart",
  "rolls-nodes": "rolling restart",
  hot: "no restart",
  nothing: "no changes",
};

/** The source of a verdict: probed nodes, the recorded state only, or the stack files only. */
export type Basis = "nodes" | "state" | "files";

export interface OptionChange {
  /** In stack file notation: `api.port`. */
  option: string;
  /** As JSON. `(hidden)` for secrets, `(none)` if unset. */
  before: string;
  after: string;
  /** For example `rolling, restarts the node`. Empty if unknown. */
  effect: string;
  /** IDs of the affected nodes. */
  nodes: string[];
}

export interface ResourceCount {
  /** `docker:Container`, `quorumkit:NodeProcess`. */
  kind: string;
  create: number;
  update: number;
  replace: number;
  delete: number;
}

/** Names of alerts or dashboards, by type of change. */
export interface NamedChanges {
  added: string[];
  changed: string[];
  removed: string[];
}

export interface StackPreview {
  stack: string;
  verdict: Verdict;
  /** One sentence. It can span several lines if it includes Pulumi's output. */
  reason: string;
  basis: Basis;
  options: OptionChange[];
  resources: ResourceCount[];
  /** The sequence of steps that preserves the quorum. */
  order: string[];
  alerts: NamedChanges;
  dashboards: NamedChanges;
  warnings: string[];
  /** What could not be checked, and why. */
  unchecked: string[];
}

const noChanges = { added: [], changed: [], removed: [] };

export function minimalPreview(
  stack: string,
  outcome: Pick<StackPreview, "verdict" | "reason" | "basis">,
): StackPreview {
  return {
    stack,
    ...outcome,
    options: [],
    resources: [],
    order: [],
    alerts: noChanges,
    dashboards: noChanges,
    warnings: [],
    unchecked: [],
  };
}

/** One reason for a verdict. */
export interface Finding {
  verdict: Verdict;
  reason: string;
}

/**
 * Returns the worst verdict, with all reasons. A rejected update does nothing, so only its own reasons count. Data loss and
 * revoked access are listed first, even if `unknown` outranks them.
 */
export function summarize(findings: readonly Finding[]): Finding {
  const verdict = worstVerdict(findings);
  const order: readonly Verdict[] = ["deletes-data", "revokes-access", ...verdicts];
  const rank = (finding: Finding) => order.indexOf(finding.verdict);
  const relevant = findings
    .filter((finding) => !["failed", "refused"].includes(verdict) || finding.verdict === verdict)
    .toSorted((one, other) => rank(one) - rank(other));
  return { verdict, reason: [...new Set(relevant.map(({ reason }) => reason))].filter(Boolean).join(" ") };
}

/** A weakened protection is a warning, and the other impacts are verdicts. Each is reported once. */
export function reportImpacts(impacts: readonly FoundImpact[]): { findings: Finding[]; warnings: string[] } {
  const findings = impacts.flatMap(({ kind, reason }) => (isWarning(kind) ? [] : [{ verdict: kind, reason }]));
  const warnings = impacts.filter(({ kind }) => isWarning(kind)).map(({ reason }) => reason);
  return { findings, warnings: [...new Set(warnings)] };
}

function isWarning(kind: FoundImpact["kind"]): kind is "weakens-protection" | "depends-on-data" {
  return kind === "weakens-protection" || kind === "depends-on-data";
}

export function unknownFindings(reasons: readonly string[]): Finding[] {
  return reasons.map((reason) => ({ verdict: "unknown", reason }));
}

export interface Commits {
  /** The requested commit: the tip of the branch. Empty outside git. */
  head: string;
  /** The commit that it was compared or merged with. Empty if unknown. */
  base: string;
}

/** The result of one run. The JSON includes a version, because other versions have different fields. */
export interface Preview {
  version: 1;
  commits: Commits;
  /** Worst first. */
  stacks: StackPreview[];
  /** Stacks that the changed files do not affect. */
  untouched: string[];
  /** Stacks that have a stack file but do not exist in the Pulumi backend. They were not previewed. */
  skipped: string[];
}

/** `unseen` means that the stack could not be checked. */
export type DriftStatus = "same" | "differs" | "unseen";

/** A deviation from the recorded state. */
export interface Difference {
  /** Name of the resource in the program. */
  resource: string;
  kind: string;
  /** A one-line description, without secret values. */
  what: string;
  /** Which side is current: the program, the recorded state, or neither because of a manual change. */
  right: "program" | "state" | "hand";
  remedy: string;
}

export interface StackDrift {
  stack: string;
  answer: DriftStatus;
  reason: string;
  differences: Difference[];
}

export interface Drift {
  version: 1;
  commits: Commits;
  /** Drifted stacks first. */
  stacks: StackDrift[];
}

/** Returns the worst verdict, or `nothing` if there are no stacks. */
export function worstVerdict(stacks: readonly Pick<StackPreview, "verdict">[]): Verdict {
  return verdicts.find((verdict) => stacks.some((stack) => stack.verdict === verdict)) ?? "nothing";
}

/** Worst first, then by name. */
export function sortByVerdict(stacks: readonly StackPreview[]): StackPreview[] {
  const rank = ({ verdict }: StackPreview): number => verdicts.indexOf(verdict);
  return stacks.toSorted((one, other) => rank(one) - rank(other) || one.stack.localeCompare(other.stack));
}
