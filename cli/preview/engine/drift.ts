/** Finds deviations from the declaration, and which side is current. Pure. */
import { canonicalJson, isMap } from "@quorumkit/schema";
import type { EngineEvent } from "@pulumi/pulumi/automation/index.js";
import { typeToKind } from "@quorumkit/toolchain/installer/stored-data.mjs";
import { onChangeProperty } from "@quorumkit/components/internal/provider/node/on-change.ts";
import { uncheckedNote } from "@quorumkit/components/internal/provider/kubernetes/drift-repair.ts";
import { formatList } from "../clusters.ts";
import type { Difference } from "../report.ts";
import { getChangedOptions } from "./cluster-changes.ts";
import { collectNotes } from "./planned-changes.ts";
import { isCustomResource, type Step, toSteps } from "./steps.ts";

/** Whether the last update came from an ancestor of the current commit, or from a different commit. */
export type LastUpdate = { before: true } | { before: false; commit: string };

/** Finds the differences in the events of a preview with refresh. */
export function findDifferences(events: readonly EngineEvent[], stack: string, applied: LastUpdate): Difference[] {
  const drifted = findDriftedResources(events);
  const { infos } = collectNotes(events);
  return toSteps(events)
    .filter((step) => isCustomResource(step) && step.action !== "same" && !isDerivedChange(step))
    .map((step): Difference => {
      const notes = [...new Set(infos.filter(({ urn }) => urn === step.urn).map(({ text }) => text))];
      const what = describeDifference(step, notes);
      return { resource: step.name, kind: typeToKind(step.type), what, ...findRemedy(step) };
    });

  function findRemedy({ urn, changes }: Step): Pick<Difference, "right" | "remedy"> {
    if (drifted.has(urn)) {
      const remedy = `Run \`pulumi up --refresh --stack ${stack}\` to revert the change, or add it to the stack file to keep it.`;
      return { right: "hand", remedy };
    }
    if (applied.before || changes.some(({ input }) => !input)) {
      return { right: "program", remedy: `Run \`pulumi up --stack ${stack}\` to apply the program.` };
    }
    const remedy = `Merge commit ${applied.commit.slice(0, 10)}: the stack was deployed from it, but it is not in this branch.`;
    return { right: "state", remedy };
  }
}

/** Returns the warnings about objects that could not be compared. */
export function findUnchecked(events: readonly EngineEvent[]): string[] {
  return collectNotes(events).warnings.filter((text) => text.includes(uncheckedNote));
}

/** Whether this is a supporting resource that changes only because nodes do. */
function isDerivedChange({ type, changes }: Step): boolean {
  if (type === "quorumkit:kubernetes:DriftRepair") return changes.every(({ input }) => input);
  return [
    "quorumkit:cluster:LeaderLast",
    "quorumkit:cluster:ClusterMembers",
    "quorumkit:kubernetes:MembersReady",
    "quorumkit:kubernetes:WorkloadPreflight",
  ].includes(type);
}

/** Finds resources that were deleted or whose actual settings differ from the state. */
function findDriftedResources(events: readonly EngineEvent[]): ReadonlySet<string> {
  return new Set(
    events.flatMap(({ resOutputsEvent }) => {
      const { op, urn = "", old, new: now } = resOutputsEvent?.metadata ?? {};
      if (op !== "refresh") return [];
      return isMap(now) && sameInputs(old?.inputs, now["inputs"]) ? [] : [urn];
    }),
  );
}

/** A refresh adds defaults and removes the notes about the last update. */
function sameInputs(before: unknown, after: unknown): boolean {
  if (!isMap(before) || !isMap(after)) return before === after;
  const recorded = Object.keys(before).filter((name) => name !== onChangeProperty);
  return recorded.every((name) => canonicalJson(before[name]) === canonicalJson(after[name]));
}

/** Describes a step by option and property names, because values may be secret. */
function describeDifference(step: Step, notes: readonly string[]): string {
  if (step.action === "create") return "the resource is missing";
  if (step.action === "delete") return "the program no longer declares the resource";
  const options = getChangedOptions(step).map(
    ({ option, before, after }) => `${option} is ${before}, expected ${after}`,
  );
  if (options.length > 0) return options.join("; ");
  if (notes.length > 0) return notes.join("; ");
  return `unexpected value in ${formatList([...new Set(step.changes.map(({ path }) => path))])}`;
}
