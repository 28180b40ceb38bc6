/** Phrases that comments and terminal output share. `show` escapes names for the output format. */
import {
  type Basis,
  type Commits,
  type Difference,
  type Drift,
  type NamedChanges,
  type ResourceCount,
  type StackPreview,
  verdictTitles,
  worstVerdict,
} from "../report.ts";
import { sanitizeLines, sanitize } from "./escape.ts";

/** Escapes untrusted text. */
export type TextFormatter = (text: string) => string;

const short: TextFormatter = (name) => sanitize(name, 40);

const basisLabels: Readonly<Record<Basis, string>> = {
  nodes: "based on live node checks",
  state: "based on the Pulumi state (nodes not checked)",
  files: "based on the stack files only (state and nodes not checked)",
};

/** Labels for the side that is current in a drift. */
export const sourceOfTruthLabels: Readonly<Record<Difference["right"], string>> = {
  program: "the program",
  state: "the Pulumi state",
  hand: "none (changed manually)",
};

/** Formats the worst verdict: `prod: interrupts writes`. */
export function headline({ stacks }: { stacks: readonly StackPreview[] }, show: TextFormatter = short): string {
  const worst = worstVerdict(stacks);
  const names = stacks.filter(({ verdict }) => verdict === worst).map(({ stack }) => stack);
  if (stacks.length === 0) return "no stack was previewed";
  if (worst === "nothing" && names.length !== 1) return "no changes";
  return `${listNames(names, 1, show)}: ${verdictTitles[worst]}`;
}

/** `prod has drifted`. */
export function driftHeadline({ stacks }: Pick<Drift, "stacks">, show: TextFormatter = short): string {
  const [differing, unchecked] = (["differs", "unseen"] as const).map((status) =>
    stacks.filter((stack) => stack.answer === status).map(({ stack }) => stack),
  ) as [string[], string[]];
  if (differing.length > 0) {
    return `${listNames(differing, 1, show)} ${differing.length === 1 ? "has" : "have"} drifted`;
  }
  return unchecked.length > 0 ? `${listNames(unchecked, 1, show)} could not be checked` : "no drift";
}

/** Returns the basis that all verdicts share. Undefined if they differ or there is none. */
export function commonBasis(stacks: readonly StackPreview[]): string | undefined {
  const [only, ...others] = new Set(stacks.filter(isKnown).map(({ basis }) => basis));
  return only === undefined || others.length > 0 ? undefined : basisLabels[only];
}

/** Formats the verdict's title, with its basis unless all stacks share it. */
export function formatVerdict(stack: StackPreview, common: string | undefined): string {
  return `${verdictTitles[stack.verdict]}${formatBasis(stack, common)}`;
}

/** For example `, based on live node checks`. Empty if all stacks share the basis. */
export function formatBasis(stack: StackPreview, common: string | undefined): string {
  return common === undefined && isKnown(stack) ? `, ${basisLabels[stack.basis]}` : "";
}

function isKnown({ verdict }: StackPreview): boolean {
  return verdict !== "failed";
}

/** Whether a stack has no changes and nothing else to report. */
export function isQuiet({ verdict, options, resources, alerts, dashboards, warnings }: StackPreview): boolean {
  const monitoring = [alerts, dashboards].flatMap(({ added, changed, removed }) => [...added, ...changed, ...removed]);
  return verdict === "nothing" && [options, resources, warnings, monitoring].every((list) => list.length === 0);
}

/** Splits the reason into its first sentence and any further output. */
export function getReasonLines({ reason }: Pick<StackPreview, "reason">): string[] {
  return reason.trim() === "" ? [] : sanitizeLines(reason.trim());
}

/** `docker:Container 2 created, 1 replaced`. */
export function describeResource(resource: ResourceCount, show: TextFormatter): string {
  const words = { create: "created", update: "updated", replace: "replaced", delete: "deleted" } as const;
  const counts = (["create", "update", "replace", "delete"] as const)
    .filter((change) => resource[change] > 0)
    .map((change) => `${resource[change]} ${words[change]}`);
  return `${show(resource.kind)} ${counts.join(", ")}`;
}

/** For example `added NodeDown; removed DiskFull`. Empty if nothing changes. */
export function describeNamed(changes: NamedChanges, max: number, show: TextFormatter): string {
  return (["added", "changed", "removed"] as const)
    .filter((kind) => changes[kind].length > 0)
    .map((kind) => `${kind} ${listNames(changes[kind], max, show)}`)
    .join("; ");
}

/** Maximum number of names in lists of minor importance. */
export const maxMinorNames = 5;

/** `a, b and 3 more`. */
export function listNames(names: readonly string[], max: number, show: TextFormatter): string {
  const shown = names.slice(0, max).map(show).join(", ");
  return names.length <= max ? shown : `${shown} and ${names.length - max} more`;
}

/** For example `Commit 3c6a2ec0b1, base af14a07c22.` Empty outside git. */
export function describeCommits({ head, base }: Commits, show: TextFormatter): string {
  // GitHub and GitLab turn hashes of this length into links.
  const [shortHead, shortBase] = [head, base].map((commit) => show(commit.slice(0, 10))) as [string, string];
  if (head === "") return "";
  return `Commit ${shortHead}${base === "" ? "" : `, base ${shortBase}`}.`;
}
