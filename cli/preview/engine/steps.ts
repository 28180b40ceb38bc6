/** Converts engine events to steps: the planned action for each resource. */
import type { EngineEvent } from "@pulumi/pulumi/automation/index.js";
import { parseUrn, type StateResource } from "@quorumkit/toolchain/installer/deletion.mjs";
import { typeToKind } from "@quorumkit/toolchain/installer/stored-data.mjs";
import type { ResourceCount } from "../report.ts";

type Metadata = NonNullable<EngineEvent["resourcePreEvent"]>["metadata"];

/** `other` is an engine operation that this release does not recognize. */
export type StepAction = "same" | "create" | "import" | "update" | "replace" | "delete" | "other";

export interface Step {
  urn: string;
  /** The parent's URN, or empty. */
  parent: string;
  /** `quorumkit:host:NodeProcess`. */
  type: string;
  /** The logical name. */
  name: string;
  action: StepAction;
  /** False for a component. */
  custom: boolean;
  /** The recorded and the new inputs, without secret values. */
  old: Properties;
  new: Properties;
  /** Its entry in the state, with decrypted secrets if the state was given. No value of it may go into a report. */
  recorded: StateResource | undefined;
  /** Paths of the properties that differ. `input` is false if the actual resource has drifted from the state. */
  changes: readonly { path: string; input: boolean }[];
  /** Whether a deletion only removes it from the state. */
  retained: boolean;
  /** Whether it loses `protect` or `retainOnDelete`. */
  unprotected: boolean;
  /** For delete-before-replace: the positions of the deletion and of the creation among the events. */
  absent?: { from: number; to: number };
}

type Properties = Readonly<Record<string, unknown>>;

/** Every step operation of the engine (`pkg/resource/deploy/step.go` in Pulumi 3.259). Null has no effect of its own. */
const operations: Readonly<Record<string, StepAction | null>> = {
  same: "same",
  create: "create",
  update: "update",
  delete: "delete",
  replace: "replace",
  import: "import",
  // Unless it is part of a replacement, this deletes what an interrupted update left, or a dependent that is not recreated.
  "delete-replaced": "delete",
  // These always come with a `replace`.
  "create-replacement": null,
  "read-replacement": null,
  "import-replacement": null,
  // Resources that are only read.
  read: "same",
  discard: "same",
  "discard-replaced": null,
  // The resource is already gone, or an earlier step deletes it.
  "remove-pending-replace": null,
  // Preparations for a step that follows.
  refresh: null,
  diff: null,
  "extend-parameterize": null,
};

/** Returns the steps in execution order. */
export function toSteps(events: readonly EngineEvent[], state: readonly StateResource[] = []): Step[] {
  const all = events.flatMap(({ resourcePreEvent }) => resourcePreEvent?.metadata ?? []);
  // A deleted child still names its parent by the URN that an alias has replaced.
  const renamed = new Map(all.flatMap(({ urn, old }) => (old ? [[old.urn, urn] as const] : [])));
  const findPosition = (op: string, { old }: Metadata) =>
    all.findIndex((other) => other.op === op && other.old?.urn === old?.urn && other.old?.id === old?.id);
  return all.flatMap((metadata, position) => {
    const action = getAction(metadata);
    if (action === null || (metadata.op === "delete-replaced" && findPosition("replace", metadata) >= 0)) return [];
    const step = toStep(metadata, action, state);
    const deletion = action === "replace" ? findPosition("delete-replaced", metadata) : -1;
    const absent = deletion >= 0 && deletion < position && { absent: { from: deletion, to: position } };
    return [{ ...step, parent: renamed.get(step.parent) ?? step.parent, ...absent }];
  });
}

function getAction({ op, old }: Metadata): StepAction | null {
  // A managed resource that is now only read leaves Pulumi's management; in the opposite case there is nothing to delete.
  if (op === "read" && old && !isExternal(old)) return "delete";
  if (op === "replace" && old && isExternal(old)) return "create";
  return Object.hasOwn(operations, op) ? (operations[op] ?? null) : "other";
}

function isExternal(resource: object): boolean {
  return "external" in resource && resource.external === true;
}

function toStep(metadata: Metadata, action: StepAction, state: readonly StateResource[]): Step {
  const { op, urn, detailedDiff, diffs } = metadata;
  const old = metadata.old ?? undefined;
  const now = metadata.new ?? undefined;
  const detailed = Object.entries(detailedDiff ?? {}).map(([path, { inputDiff }]) => ({ path, input: inputDiff }));
  const loses = (option: "protect" | "retainOnDelete") =>
    old?.[option] === true && now !== undefined && now[option] !== true;
  return {
    urn,
    parent: (now ?? old)?.parent ?? "",
    ...parseUrn(urn),
    action,
    custom: (now ?? old)?.custom === true || old?.custom === true,
    old: old?.inputs ?? {},
    new: now?.inputs ?? {},
    recorded: old && (state.find((resource) => resource.urn === old.urn && (resource.id ?? "") === old.id) ?? old),
    changes: detailed.length > 0 ? detailed : (diffs ?? []).map((path) => ({ path, input: true })),
    retained: old?.retainOnDelete === true || op === "read",
    unprotected: loses("protect") || loses("retainOnDelete"),
  };
}

/** Whether a resource is a kit component or a descendant of one. */
export function isKitResource({ urn }: Pick<Step, "urn">): boolean {
  return /(?:^|\$)quorumkit:/.test(urn.split("::")[2] ?? "");
}

/** False for components and providers, whose changes appear in the steps of their resources. */
export function isCustomResource({ type, custom }: Pick<Step, "type" | "custom">): boolean {
  return custom && !type.startsWith("pulumi:");
}

/** Whether the step deletes the resource that exists now, or removes it from the state. */
export function isRemoval({ action }: Pick<Step, "action">): boolean {
  return action === "delete" || action === "replace";
}

/** `docker:Container shop-grafana`. */
export function describeStep({ type, name }: Pick<Step, "type" | "name">): string {
  return `${typeToKind(type)} ${name}`;
}

export function countResources(steps: readonly Step[]): ResourceCount[] {
  const counts = new Map<string, ResourceCount>();
  for (const { type, action } of steps.filter(isCustomResource)) {
    if (action === "same" || action === "other") continue;
    const kind = typeToKind(type);
    const count = counts.get(kind) ?? { kind, create: 0, update: 0, replace: 0, delete: 0 };
    count[action === "import" ? "create" : action]++;
    counts.set(kind, count);
  }
  return [...counts.values()].sort((one, other) => one.kind.localeCompare(other.kind));
}
