/** Evaluates the changes that the engine plans for a stack. Pure. */
import { applyOrder, clusterSpecSchema, isMap, listOptions, schemaAt, wirePath } from "@quorumkit/schema";
import type { ImpactKind } from "@quorumkit/schema/internal/kit/impact.ts";
import type { EngineEvent } from "@pulumi/pulumi/automation/index.js";
import { rejectionNotePrefix } from "@quorumkit/components/internal/provider/core/handler.ts";
import { pullNoteSuffix } from "@quorumkit/components/internal/provider/docker/docker-host.ts";
import { unknownValue } from "@quorumkit/components/internal/provider/core/values.ts";
import { impactPrefixes } from "@quorumkit/components/internal/provider/node/on-change.ts";
import { parseUrn, type StateResource } from "@quorumkit/toolchain/installer/deletion.mjs";
import { evaluateClusters, formatList } from "../clusters.ts";
import {
  unknownFindings,
  type Finding,
  type OptionChange,
  reportImpacts,
  type StackPreview,
  summarize,
} from "../report.ts";
import { findClusters, containerType } from "./cluster-changes.ts";
import { evaluateEffects } from "./effects.ts";
import { countResources, describeStep, isKitResource, isCustomResource, type Step, toSteps } from "./steps.ts";
import { findImpacts } from "./impacts.ts";
import { findMonitoringChanges } from "./monitoring-changes.ts";

/** The result for a stack whose event log is complete. */
export type PlannedChanges = Omit<StackPreview, "stack" | "basis">;

/** Evaluates the events. `probed` means that the provider probed the nodes. `state` shows which data a deletion removes. */
export function evaluateEvents(
  events: readonly EngineEvent[],
  probed: boolean,
  state?: readonly StateResource[],
): PlannedChanges {
  const steps = toSteps(events, state);
  const notes = collectNotes(events);
  const { clusters, explained } = findClusters(steps);
  const nodes = evaluateClusters(clusters);
  const unknown = findUnknownOptions(steps);
  const impacts = reportImpacts(findImpacts(steps, notes.impacts));
  const changing = steps.filter(
    (step) => step.action === "other" || (isCustomResource(step) && step.action !== "same"),
  );
  const findings: Finding[] = [
    ...notes.rejections.map((reason): Finding => ({
      verdict: "refused",
      reason: `In the cluster's current state: ${reason.replace(/\.$/, "")}.`,
    })),
    ...unknownFindings(unknown.length === 0 ? [] : [describeUnknown(unknown)]),
    ...impacts.findings,
    ...nodes.findings,
    ...evaluateEffects(changing, explained),
    ...findLostProtection(steps),
  ];
  const supporting: Finding = { verdict: "hot", reason: "Only supporting resources change, and no node restarts." };
  return {
    ...summarize(findings.length === 0 && changing.length > 0 ? [supporting] : findings),
    options: [...unknown, ...nodes.options],
    resources: countResources(steps),
    order: nodes.order,
    ...findMonitoringChanges(steps),
    warnings: [...impacts.warnings, ...notes.warnings, ...nodes.warnings, ...driftNotes(steps, notes.infos)],
    unchecked: probed || changing.length === 0 ? notes.unchecked : listUnchecked(steps),
  };
}

/** Pulumi warns about every plugin that it did not download itself. */
const pluginNote = /^using pulumi-\S+ from \$PATH/;

/** Collects the provider's diagnostics, which mask secrets. The text of third-party diagnostics is not shown. */
export function collectNotes(events: readonly EngineEvent[]) {
  const diagnostics = events.flatMap(({ diagnosticEvent }) => diagnosticEvent ?? []);
  const own = diagnostics.flatMap(({ urn = "", severity, message }) =>
    /(?:^|\$)quorumkit:[^$]*$/.test(urn.split("::")[2] ?? "") ? [{ urn, severity, text: message.trim() }] : [],
  );
  const foreign = diagnostics.filter(
    ({ urn = "", severity, message }) =>
      severity === "warning" && !own.some((note) => note.urn === urn) && !pluginNote.test(message),
  );
  const infos = own.filter(({ severity }) => severity === "info");
  const withoutPrefix = (notes: typeof own, prefix: string): string[] =>
    notes.flatMap(({ text }) => (text.startsWith(prefix) ? [text.slice(prefix.length)] : []));
  return {
    infos,
    unchecked: infos.flatMap(({ text }) =>
      text.endsWith(pullNoteSuffix) ? [`Whether the image exists: ${text}`] : [],
    ),
    rejections: withoutPrefix(infos, rejectionNotePrefix),
    impacts: Object.entries(impactPrefixes).flatMap(([kind, prefix]) =>
      withoutPrefix(own, prefix).map((reason) => ({ kind: kind as ImpactKind, reason })),
    ),
    warnings: [
      ...new Set([
        ...own
          .filter(
            ({ severity, text }) =>
              severity === "warning" && !Object.values(impactPrefixes).some((prefix) => text.startsWith(prefix)),
          )
          .map(({ text }) => text),
        ...foreign.map(({ urn = "" }) => describeForeign(urn)),
      ]),
    ],
  };
}

function describeForeign(urn: string): string {
  if (urn === "" || parseUrn(urn).type === "pulumi:pulumi:Stack")
    return "The program logged a warning. Run `pulumi preview` to see it.";
  return `${describeStep(parseUrn(urn))} logged a warning. Run \`pulumi preview\` to see it.`;
}

/** Returns the notes on resources that change only because they have drifted from the state. */
function driftNotes(steps: readonly Step[], infos: readonly { urn: string; text: string }[]): string[] {
  const drifted = steps.filter(({ changes }) => changes.length > 0 && changes.every(({ input }) => !input));
  return drifted.flatMap(({ urn, name }) =>
    infos
      .filter((note) => note.urn === urn && !note.text.startsWith(rejectionNotePrefix))
      .map(({ text }) => `${name}: ${text}`),
  );
}

/** Such a change does nothing now, but a later update or destroy can then delete the resource. */
function findLostProtection(steps: readonly Step[]): Finding[] {
  const names = steps.filter((step) => isCustomResource(step) && step.unprotected).map(describeStep);
  return names.length === 0
    ? []
    : [{ verdict: "hot", reason: `\`protect\` or \`retainOnDelete\` is removed from ${formatList(names)}.` }];
}

/** Finds options of existing clusters whose values are known only during the update. */
function findUnknownOptions(steps: readonly Step[]): OptionChange[] {
  const clusters = steps.filter(
    (step) => isKitResource(step) && !isCustomResource(step) && !["create", "delete"].includes(step.action),
  );
  return clusters.flatMap((step) =>
    unknownPaths(step.new).map((path) => {
      const field = schemaAt(clusterSpecSchema, path, step.new);
      const applies = field === undefined ? [] : listOptions(field).map(({ details }) => details.apply);
      const worst = applyOrder.findLast((apply) => applies.includes(apply)) ?? "migrate";
      return {
        option: wirePath(path),
        before: "(not compared)",
        after: "(known only during the update)",
        effect: `${worst} in the worst case`,
        nodes: [step.name],
      };
    }),
  );
}

function unknownPaths(value: unknown, path: readonly string[] = []): string[][] {
  if (value === unknownValue) return [[...path]];
  if (Array.isArray(value)) return value.some((item) => unknownPaths(item).length > 0) ? [[...path]] : [];
  return isMap(value) ? Object.entries(value).flatMap(([key, item]) => unknownPaths(item, [...path, key])) : [];
}

function describeUnknown(options: readonly OptionChange[]): string {
  const names = [...new Set(options.map(({ option }) => option))];
  return `${formatList(names)} ${names.length === 1 ? "is" : "are"} known only during the update. Review the worst-case effect.`;
}

function listUnchecked(steps: readonly Step[]): string[] {
  const starts = steps.some(
    ({ type, action }) =>
      (type.startsWith("quorumkit:host:Node") && action === "create") ||
      (type === containerType && ["create", "replace"].includes(action)),
  );
  return [
    "Whether the nodes are running as recorded in the state, and have a quorum",
    ...(starts ? ["Whether the ports, directories and images for new nodes and containers are available"] : []),
  ];
}
