/** What `quorumkit preview` says of stacks: plain data, which is printed, stored as JSON and written into comments. */

/** What a change does to a running cluster, the worst first. */
export const verdicts = [
  "failed",
  "refused",
  "unknown",
  "deletes-data",
  "interrupts-writes",
  "restarts-nodes",
  "rolls-nodes",
  "hot",
  "nothing",
] as const;
export type Verdict = (typeof verdicts)[number];

/** In the first line of what people read. */
export const titles: Readonly<Record<Verdict, string>> = {
  failed: "the preview failed",
  refused: "pulumi up will refuse it",
  unknown: "not known",
  "deletes-data": "deletes data",
  "interrupts-writes": "interrupts writes",
  "restarts-nodes": "restarts nodes",
  "rolls-nodes": "rolls nodes",
  hot: "hot",
  nothing: "nothing changes",
};

/** What a verdict rests on: nodes were looked at, the recorded state alone, or no more than the stack files. */
export type Basis = "nodes" | "state" | "files";

/** An option of nodes whose value changes. */
export interface OptionChange {
  /** As in files: `api.port`. */
  option: string;
  /** As JSON; `(hidden)` for secrets, `(none)` where there is none. */
  before: string;
  after: string;
  /** What it does: `rolling, restarts the node`. Empty where that isn't known. */
  effect: string;
  /** Ids of the nodes where it changes. */
  nodes: string[];
}

/** Resources of one kind that change. */
export interface ResourceCount {
  /** `docker:Container`, `quorumkit:NodeProcess`. */
  kind: string;
  create: number;
  update: number;
  replace: number;
  delete: number;
}

/** Names of what is watched with, by what becomes of them. */
export interface NamedChanges {
  added: string[];
  changed: string[];
  removed: string[];
}

export interface StackPreview {
  stack: string;
  verdict: Verdict;
  /** One sentence that says why; it may have several lines where Pulumi said more. */
  reason: string;
  basis: Basis;
  options: OptionChange[];
  resources: ResourceCount[];
  /** What happens one after the other while the quorum holds. */
  order: string[];
  alerts: NamedChanges;
  dashboards: NamedChanges;
  warnings: string[];
  /** What could not be checked, and why. */
  unchecked: string[];
}

const nothing = { added: [], changed: [], removed: [] };

/** A preview that has no more to say than its verdict. */
export function bare(stack: string, said: Pick<StackPreview, "verdict" | "reason" | "basis">): StackPreview {
  return {
    stack,
    ...said,
    options: [],
    resources: [],
    order: [],
    alerts: nothing,
    dashboards: nothing,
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
 * The worst verdict, with all reasons. A refused update does nothing, so only its own reasons count. Data loss is named
 * first, even if "not known" outranks it.
 */
export function summarize(findings: readonly Finding[]): Finding {
  const verdict = worstOf(findings);
  const rank = (finding: Finding) => (finding.verdict === "deletes-data" ? -1 : verdicts.indexOf(finding.verdict));
  const relevant = findings
    .filter((finding) => !["failed", "refused"].includes(verdict) || finding.verdict === verdict)
    .toSorted((one, other) => rank(one) - rank(other));
  return { verdict, reason: [...new Set(relevant.map(({ reason }) => reason))].filter(Boolean).join(" ") };
}

/** A finding for each reason why the outcome is not known. */
export function doubts(reasons: readonly string[]): Finding[] {
  return reasons.map((reason) => ({ verdict: "unknown", reason }));
}

/** The commits that a preview is of. */
export interface Commits {
  /** What was asked for: the newest commit of the branch. Empty outside of git. */
  head: string;
  /** What it was compared or merged with; empty where that isn't known. */
  base: string;
}

/** One run. As JSON it names its version: another one has other fields. */
export interface Preview {
  version: 1;
  commits: Commits;
  /** The worst first. */
  stacks: StackPreview[];
  /** Stacks that the changed files don't touch. */
  untouched: string[];
  /** Stacks that have a stack file but do not exist in the Pulumi backend. They were not previewed. */
  skipped: string[];
}

/** `same` and `differs` were seen; `unseen`: nobody could look. */
export type DriftAnswer = "same" | "differs" | "unseen";

/** Something that isn't as recorded. */
export interface Difference {
  /** Name of the resource in the program. */
  resource: string;
  kind: string;
  /** What differs, in one line without values of secrets. */
  what: string;
  /** Who is right: what the program wants, what the state has recorded, or nobody of them: it was changed by hand. */
  right: "program" | "state" | "hand";
  /** What to do. */
  remedy: string;
}

export interface StackDrift {
  stack: string;
  answer: DriftAnswer;
  reason: string;
  differences: Difference[];
}

export interface Drift {
  version: 1;
  commits: Commits;
  /** Those that differ first. */
  stacks: StackDrift[];
}

/** The worst of them; `nothing` where there is no stack. */
export function worstOf(stacks: readonly Pick<StackPreview, "verdict">[]): Verdict {
  return verdicts.find((verdict) => stacks.some((stack) => stack.verdict === verdict)) ?? "nothing";
}

/** The worst first, else by name. */
export function inOrder<Stack extends Pick<StackPreview, "stack" | "verdict">>(stacks: readonly Stack[]): Stack[] {
  const place = ({ verdict }: Stack): number => verdicts.indexOf(verdict);
  return stacks.toSorted((one, other) => place(one) - place(other) || one.stack.localeCompare(other.stack));
}
