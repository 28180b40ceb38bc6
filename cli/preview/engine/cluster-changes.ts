/** Finds the clusters in the engine's steps, and the effect on each node. */
import { type Apply, applyOrder, camelCase, hidden, implicitDefaults, isMap, mapAt } from "@quorumkit/schema";
import { readNodeConfigLeniently } from "@quorumkit/schema/internal/node-config.ts";
import { parseUrn } from "@quorumkit/toolchain/installer/deletion.mjs";
import { unknownValue } from "@quorumkit/components/internal/provider/core/values.ts";
import { onChangeProperty } from "@quorumkit/components/internal/provider/node/on-change.ts";
import { type ClusterChange, formatList, type NodeChange, type NodeOption } from "../clusters.ts";
import { describeChange, describeSecretList } from "../values.ts";
import { readSpecs, type SpecChange } from "./specs.ts";
import type { Step } from "./steps.ts";

/** The resources that carry the config of one node. */
const nodeTypes = ["quorumkit:host:NodeProcess", "quorumkit:host:NodeUnit", "quorumkit:host:NodeConfigFile"];

/** The resource that carries the config of all members of a StatefulSet. */
const membersType = "quorumkit:kubernetes:MembersBefore";

export const containerType = "docker:index/container:Container";
const statefulSetType = "kubernetes:apps/v1:StatefulSet";

/** Node inputs and outputs that are reloaded, and those that do not affect a running node. Any other change restarts it. */
const reloaded = /^(?:files|copies|configChecksum)\b/;
const inert =
  /^(?:config|secretConfig|onChange|members|rolls|keepData|startTimeout|stopTimeout|pid|owner|ownerToken|ssh(?:Host|Port|User)|jumpHost|identityFile|knownHostsFile)\b/;

/** The changes to the members' StatefulSet whose effect is known. */
const predictable =
  /^(?:metadata\.(?:labels|annotations)|spec\.template|spec\.persistentVolumeClaimRetentionPolicy\.whenDeleted)\b/;

/** Nodes, and the steps that their outcomes account for. */
interface NodeChanges {
  nodes: NodeChange[];
  steps: Step[];
}

/** Returns a stack's clusters with all their nodes. A step that is not `explained` must be evaluated separately. */
export function findClusters(all: readonly Step[]): { clusters: ClusterChange[]; explained: ReadonlySet<Step> } {
  // An import changes only the state. If the resource differs from the program, a second step follows.
  const steps = all.filter(({ action }) => action !== "import" && action !== "other");
  const found = [...Map.groupBy(steps.filter(carriesNodes), ({ parent }) => parent)].map(([parent, carriers]) => {
    const siblings = steps.filter((step) => step.parent === parent);
    const specs = readSpecs(
      steps.find(({ urn }) => urn === parent),
      siblings,
    );
    const parts = carriers.map((step) =>
      (step.type === membersType ? analyzePods : analyzeNode)(step, siblings, getChangedOptions(step, specs)),
    );
    const names = carriers.map((step) => mapAt(getConfig(step), "cluster")["name"]);
    const cluster: ClusterChange = {
      name: names.find((name) => typeof name === "string") ?? parseUrn(parent).name,
      nodes: parts.flatMap(({ nodes }) => nodes),
      kubernetes: carriers.some(({ type }) => type === membersType),
      simultaneous: hasOverlappingDowntime(parts.filter(({ nodes }) => nodes.some(({ member }) => member))),
    };
    return { cluster, steps: parts.flatMap((part) => part.steps) };
  });
  return { clusters: found.map(({ cluster }) => cluster), explained: new Set(found.flatMap((each) => each.steps)) };
}

function carriesNodes({ type }: Step): boolean {
  return type === membersType || nodeTypes.includes(type);
}

/** Whether a node is deleted before a different one is recreated, as happens if they depend on a replaced resource. */
function hasOverlappingDowntime(parts: readonly NodeChanges[]): boolean {
  const gaps = parts.flatMap(({ steps }, node) => steps.flatMap(({ absent }) => (absent ? [{ ...absent, node }] : [])));
  return gaps.some((one) => gaps.some(({ from, node }) => node !== one.node && one.from < from && from < one.to));
}

/** Returns the new config, or the recorded config if the new one is absent or unknown. */
function getConfig({ new: now, old }: Step): Readonly<Record<string, unknown>> {
  return isMap(now["config"]) ? now["config"] : mapAt(old, "config");
}

/** Handles a process, a systemd unit, or a config file with its container. */
function analyzeNode(step: Step, siblings: readonly Step[], options: readonly NodeOption[]): NodeChanges {
  // Resource names, unlike inputs, are never secret.
  const base = step.name.replace(/-config$/, "");
  const container = siblings.find(
    ({ type, name, action }) =>
      type === containerType &&
      [base, `${base}-container`].includes(name) &&
      (action === "delete") === (step.action === "delete"),
  );
  const { id, role } = mapAt(getConfig(step), "node");
  const node: NodeChange = {
    id: typeof id === "string" ? id : step.name,
    member: role !== "gateway",
    options,
    ...predictOutcome(step, container, options),
  };
  return { nodes: [node], steps: container === undefined ? [step] : [step, container] };
}

function predictOutcome(
  step: Step,
  container: Step | undefined,
  options: readonly NodeOption[],
): Pick<NodeChange, "outcome" | "cause"> {
  const runner = container ?? step;
  if (step.action === "delete") return { outcome: runner.retained ? "unmanaged" : "leaves" };
  if (step.new["away"] === true) return { outcome: "stays" };
  if (runner.action === "replace" && runner.retained) {
    return { outcome: "unknown", cause: "it is replaced, but retainOnDelete leaves the old one running" };
  }
  if (step.action === "create" && (container === undefined || container.action === "create"))
    return { outcome: "starts" };
  const paths = step.changes.map(({ path }) => path);
  if (step.action === "update" && (paths.length === 0 || hasUnknownConfig(step, options))) return unknownConfig;
  if (container?.changes.some(({ path }) => path === "image"))
    return { outcome: "restarts", cause: "the image changes" };
  if (paths.some((path) => path.startsWith("runtime")))
    return { outcome: "restarts", cause: "the runtime version changes" };
  if (options.some(({ apply }) => apply !== "hot")) return { outcome: "restarts" };
  if ([step.action, container?.action].includes("replace"))
    return { outcome: "restarts", cause: "its resource is replaced" };
  const others = step.changes.filter(({ path }) => !reloaded.test(path) && !inert.test(path));
  const inputs = others.filter(({ input }) => input).map(({ path }) => path);
  if (others.length > 0)
    return { outcome: "restarts", cause: inputs.length === 0 ? undefined : `${formatList(inputs)} will change` };
  return { outcome: options.length > 0 || paths.some((path) => reloaded.test(path)) ? "reloads" : "stays" };
}

const unknownConfig = { outcome: "unknown", cause: "its config is known only during the update" } as const;

/** The provider lists no options if a part of the config is unknown. */
function hasUnknownConfig({ changes, new: now }: Step, options: readonly NodeOption[]): boolean {
  const isEntireConfig = ({ path }: Step["changes"][number]) => path === "config" || path === "secretConfig";
  return options.length === 0 && (changes.some(isEntireConfig) || now["config"] === unknownValue);
}

/** Handles the members of a StatefulSet. The resource holds the config of the first member. */
function analyzePods(step: Step, siblings: readonly Step[], options: readonly NodeOption[]): NodeChanges {
  const before = getNodeIds(step.old);
  const after = step.action === "delete" ? [] : getNodeIds(step.new);
  if (before === undefined || after === undefined) {
    const outcome = step.action === "same" ? { outcome: "stays" as const } : unknownConfig;
    return { nodes: [{ id: step.name, member: true, options: [], ...outcome }], steps: [step] };
  }
  const set = siblings.find(
    ({ type, name }) => type === statefulSetType && name === step.name.replace(/before$/, "nodes"),
  );
  const paths = set?.changes.map(({ path }) => path) ?? [];
  // `rolls` is a secret, so only the provider can compare it.
  const podsRestart =
    step.changes.some(({ path }) => path === "rolls") || paths.some((path) => path.startsWith("spec.template"));
  const predictPodOutcome = (id: string): Pick<NodeChange, "outcome" | "cause"> => {
    if (!after.includes(id))
      return { outcome: step.action === "delete" && set?.retained === true ? "unmanaged" : "leaves" };
    if (!before.includes(id)) return { outcome: "starts" };
    if (hasUnknownConfig(step, options)) return unknownConfig;
    if (!podsRestart) return { outcome: options.length > 0 ? "reloads" : "stays" };
    return {
      outcome: "restarts",
      cause: options.some(({ apply }) => apply !== "hot") ? undefined : "the pod template changes",
    };
  };
  const nodes = [...new Set([...before, ...after])].map((id): NodeChange => {
    return {
      id,
      member: true,
      options: before.includes(id) && after.includes(id) ? options : [],
      ...predictPodOutcome(id),
    };
  });
  const isPredictable = (path: string) =>
    predictable.test(path) || (path === "spec.replicas" && before.length !== after.length);
  const explainsSet =
    set?.action === "update" ? paths.length > 0 && paths.every(isPredictable) : set?.action === step.action;
  return { nodes, steps: step.action === "replace" ? [] : [step, ...(set !== undefined && explainsSet ? [set] : [])] };
}

/** Undefined if the list is secret or unknown. */
function getNodeIds({ nodes = [] }: Step["old"]): string[] | undefined {
  const ids = Array.isArray(nodes) ? nodes.map((node) => mapAt(node)["id"]) : [undefined];
  return ids.every((id) => typeof id === "string") ? ids : undefined;
}

/** Returns the options that the provider reported as changed, which include secret options. */
export function getChangedOptions({ old, new: now, action }: Step, specs?: SpecChange): NodeOption[] {
  if (action === "create" || action === "delete") return [];
  return Object.entries(mapAt(now, onChangeProperty)).flatMap(([option, effect]) => {
    const sections = option.split(".");
    const name = sections.pop() ?? "";
    const [before, after] = [old, now].map(({ config }) => mapAt(config, ...sections)[name]);
    const secret = before === undefined && after === undefined;
    const ofList = before === undefined || after === undefined ? describeSecretList(option, specs) : undefined;
    const from = before ?? getImplicitValue(option, old["config"]);
    const to = after ?? getImplicitValue(option, now["config"]);
    const rows = ofList ?? (secret ? [{ option, before: hidden, after: hidden }] : describeChange(option, from, to));
    return rows.map((row) => ({ ...row, effect: String(effect), apply: parseApplyMode(String(effect)) }));
  });
}

/** A node's inputs omit an option that equals its implicit value. */
function getImplicitValue(option: string, wire: unknown): unknown {
  const derive = implicitDefaults[option.split(".").map(camelCase).join(".")];
  const config = derive && readNodeConfigLeniently(wire);
  return config && derive(config);
}

/** The provider's note starts with the apply mode: `rolling, restarts the node`. */
function parseApplyMode(effect: string): Apply {
  return applyOrder.find((apply) => effect.startsWith(apply)) ?? "rolling";
}
