/** Says what isn't as declared, and who is right. Pure. */
import { canonicalJson, isMap } from "@quorumkit/schema";
import type { EngineEvent } from "@pulumi/pulumi/automation/index.js";
import { kindOf } from "@quorumkit/toolchain/installer/stored-data.mjs";
import { listed } from "../clusters.ts";
import type { Difference } from "../report.ts";
import { changeNotes } from "@quorumkit/components/internal/provider/node/on-change.ts";
import { optionsOf } from "./clusters-of.ts";
import { notesOf } from "./judge.ts";
import { isReal, type Step, stepsOf } from "./steps.ts";

/** Whether the program of now is newer than what was applied last, or that came from somewhere else. */
export type Applied = { before: true } | { before: false; commit: string };

/** The differences, of the events of a preview that has refreshed the state for itself. */
export function findDifferences(events: readonly EngineEvent[], stack: string, applied: Applied): Difference[] {
  const moved = movedResources(events);
  const { infos } = notesOf(events);
  return stepsOf(events)
    .filter((step) => isReal(step) && step.becomes !== "same" && !follows(step))
    .map((step): Difference => {
      const notes = [...new Set(infos.filter(({ urn }) => urn === step.urn).map(({ text }) => text))];
      const said = { resource: step.name, kind: kindOf(step.type) };
      if (moved.has(step.urn)) {
        return {
          ...said,
          what: describe(step, notes),
          right: "hand",
          remedy: `\`pulumi up --refresh --stack ${stack}\` reverts it; to keep it, write it into the stack file.`,
        };
      }
      if (applied.before || step.changes.some(({ input }) => !input)) {
        return {
          ...said,
          what: describe(step, notes),
          right: "program",
          remedy: `\`pulumi up --stack ${stack}\` brings it about.`,
        };
      }
      return {
        ...said,
        what: describe(step, notes),
        right: "state",
        remedy: `It was applied from commit ${applied.commit.slice(0, 10)}, which isn't in this branch: merge that.`,
      };
    });
}

/** What stands around nodes, and changes because they do. */
function follows({ type, changes }: Step): boolean {
  if (type === "quorumkit:kubernetes:DriftRepair") return changes.every(({ input }) => input);
  return [
    "quorumkit:cluster:LeaderLast",
    "quorumkit:cluster:ClusterMembers",
    "quorumkit:kubernetes:MembersReady",
  ].includes(type);
}

/** Resources whose settings were found to be others than recorded, or which were gone. */
function movedResources(events: readonly EngineEvent[]): ReadonlySet<string> {
  return new Set(
    events.flatMap(({ resOutputsEvent }) => {
      const { op, urn = "", old, new: now } = resOutputsEvent?.metadata ?? {};
      if (op !== "refresh") return [];
      return isMap(now) && sameInputs(old?.inputs, now["inputs"]) ? [] : [urn];
    }),
  );
}

/** A refresh adds defaults, and takes away the notes on what the last update did. */
function sameInputs(before: unknown, after: unknown): boolean {
  if (!isMap(before) || !isMap(after)) return before === after;
  const recorded = Object.keys(before).filter((name) => name !== changeNotes);
  return recorded.every((name) => canonicalJson(before[name]) === canonicalJson(after[name]));
}

/** By names of options and properties: values may be secret. */
function describe(step: Step, notes: readonly string[]): string {
  if (step.becomes === "create") return "it isn't there";
  if (step.becomes === "delete") return "the program has it no more";
  const options = optionsOf(step).map(({ option, before, after }) => `${option} is ${before}, and should be ${after}`);
  if (options.length > 0) return options.join("; ");
  if (notes.length > 0) return notes.join("; ");
  return `${listed([...new Set(step.changes.map(({ path }) => path))])} should be otherwise`;
}
