/** Compares two versions of a stack file without Pulumi. Inspects neither the state nor the nodes. */
import {
  canonicalJson,
  clusterSpecSchema,
  listChanges,
  mapAt,
  type NodeConfig,
  nodeConfigSchema,
  readLocated,
  strongestApply,
  toWire,
  valueAt,
  withoutSecrets,
} from "@quorumkit/schema";
import { listNodeImpacts, listSpecImpacts } from "@quorumkit/schema/internal/impacts.ts";
import { formatPath } from "@quorumkit/schema/internal/kit/naming.ts";
import type { PlannedNode } from "@quorumkit/components/internal/plan/plan.ts";
import { moveAdvice } from "@quorumkit/components/internal/plan/move-advice.ts";
import { describeChangeEffect, rejectMigrations } from "@quorumkit/components/internal/provider/node/reconcile-plan.ts";
import {
  clusterKey,
  isEncrypted,
  listLeaves,
  parseStackText,
  specKey,
} from "@quorumkit/components/internal/plan/stack-file/config.ts";
import type { StackFileProblem } from "@quorumkit/components/internal/plan/stack-file/shared-spec.ts";
import { isGlobal, readStack, type StackSource, type TargetPlan } from "../stack.ts";
import { type ClusterEvaluation, evaluateClusters, formatList, type NodeChange, type NodeOption } from "./clusters.ts";
import { compareNamed } from "./engine/monitoring-changes.ts";
import {
  minimalPreview,
  unknownFindings,
  type Finding,
  reportImpacts,
  type StackPreview,
  summarize,
} from "./report.ts";
import { describeChange } from "./values.ts";

/** The version that a stack is compared with. */
export interface Baseline {
  /** Undefined if the stack has no file in the base commit. */
  before: StackSource | undefined;
  /** Other changed files that the stack may read. Only Pulumi can determine their effect. */
  inputs: readonly string[];
}

/** Evaluates the changes to node options and node counts. Every other change has the verdict `unknown`. */
export async function compareFiles(
  stack: string,
  { before, inputs }: Baseline,
  after: StackSource,
): Promise<StackPreview> {
  const old = await readStack(before ?? { text: "" });
  const now = await readStack(after);
  const result: StackPreview = {
    ...minimalPreview(stack, { verdict: "nothing", reason: "", basis: "files" }),
    warnings: now.problems.filter(({ severity }) => severity === "warning").map(describeProblem),
    unchecked: now.encrypted.map((option) => `${option}: its value is encrypted`),
  };
  const unknown = (reason: string): StackPreview => ({ ...result, verdict: "unknown", reason });
  const errors = describeErrors(now.problems);
  if (errors !== "") return { ...result, verdict: "refused", reason: errors };
  if (before === undefined)
    return unknown("The stack file does not exist in the base commit, so the current deployment is unknown.");
  const opaque = unknownEffects([...inputs, ...findOpaqueChanges(before, after)]);
  if (!now.hasCluster && !old.hasCluster) return { ...result, ...summarize(opaque) };
  if (!now.hasCluster) return unknown("The stack file defines no cluster, so the effect depends on the program.");
  if (now.plan === undefined) return unknown("The options that determine the cluster's layout are encrypted.");
  if (old.plan === undefined)
    return unknown("The stack file in the base commit could not be read, so the current deployment is unknown.");
  // Placeholders are numbered, so they stand for the same values only if the same options are encrypted.
  const [from, to] =
    old.encrypted.join() === now.encrypted.join() ? [old.plan, now.plan] : [maskPlan(old.plan), maskPlan(now.plan)];
  const { findings, options, order, warnings } = comparePlans(from, to);
  return {
    ...result,
    ...summarize([...findings, ...opaque]),
    options,
    order,
    warnings: [...result.warnings, ...warnings],
  };
}

function maskPlan(plan: TargetPlan): TargetPlan {
  return {
    ...plan,
    spec: withoutSecrets(clusterSpecSchema, plan.spec) as TargetPlan["spec"],
    nodes: plan.nodes.map((node) => ({ ...node, config: withoutSecrets(nodeConfigSchema, node.config) as NodeConfig })),
  };
}

function unknownEffects(names: readonly string[]): Finding[] {
  return unknownFindings(
    names.length === 0
      ? []
      : [`The effect of the change to ${formatList(names)} cannot be determined without the Pulumi state.`],
  );
}

/** The changed keys of a stack file that the plan does not reflect: encrypted values, overrides and other config. */
function findOpaqueChanges(before: StackSource, after: StackSource): string[] {
  const getValues = ({ text, project }: StackSource): Map<string, string> => {
    const { config } = parseStackText(text, project);
    const sections = Object.entries(mapAt(readLocated(text).value)).filter(
      ([key]) => !["config", "encryptionsalt"].includes(key),
    );
    const keys = Object.entries(config).filter(([key]) => key !== clusterKey && key !== specKey);
    const encrypted = listLeaves(config[clusterKey]).flatMap(({ path, leaf }) =>
      isEncrypted(leaf) ? [[formatPath(path), leaf] as const] : [],
    );
    return new Map([...sections, ...keys, ...encrypted].map(([key, value]) => [key, canonicalJson(value)]));
  };
  const { added, changed, removed } = compareNamed(getValues(before), getValues(after));
  return [...added, ...changed, ...removed];
}

/** Formats the errors among the problems, with their locations. Empty if there are none. */
export function describeErrors(problems: readonly StackFileProblem[]): string {
  const errors = problems.filter(({ severity }) => severity === "error");
  return errors.map(describeProblem).join("\n");
}

function describeProblem({ file, line, column, path, message }: StackFileProblem): string {
  return `Line ${line}, column ${column}${file === undefined ? "" : ` of ${file}`}: ${path === "" ? "" : `${path}: `}${message}`;
}

/** The sections of a shared spec that no resource of the global stack depends on. */
const regionalOptions =
  /^(?:api|consensus|fault_tolerance|gc|monitoring|network|observability|p2p|recovery|resources|security|storage|tasks)\./;

/** Evaluates the effect of an update on nodes that run according to the previous plan. */
function comparePlans(before: TargetPlan, after: TargetPlan): ClusterEvaluation {
  const only = (finding: Finding, options: ClusterEvaluation["options"] = []): ClusterEvaluation => {
    return { findings: [finding], options, order: [], warnings: [] };
  };
  const from = before.spec.target.kind;
  const to = after.spec.target.kind;
  if (from !== to)
    return only({ verdict: "unknown", reason: `target.kind changes from ${from} to ${to}. ${moveAdvice}.` });
  const leaving = before.nodes.filter((old) => !after.nodes.some(({ id }) => id === old.id));
  const nodes = [
    ...after.nodes.map((node) => toNodeChange(node, before.nodes, to === "hosts")),
    ...leaving.map(({ id, role }): NodeChange => ({ id, member: role === "member", outcome: "leaves", options: [] })),
  ];
  const evaluation = evaluateClusters([{ name: after.name, nodes, kubernetes: to === "kubernetes" }]);
  const staying = after.nodes.flatMap((node, index) => {
    // Named hosts can move in their list, and a node on a replaced host starts empty.
    const isSame = ({ id, config }: PlannedNode) => id === node.id && config.node.address === node.config.node.address;
    const old = to === "hosts" && before.name === after.name ? before.nodes.find(isSame) : before.nodes[index];
    return old === undefined ? [] : [[old.config, node.config] as const];
  });
  const rejections = staying.flatMap(([old, now]) => rejectMigrations(old, now).map(({ path }) => path));
  if (rejections.length > 0) {
    const reason = `${[...new Set(rejections)].join(", ")} cannot be changed in place, because the nodes' data depends on the old value. ${moveAdvice}.`;
    return only({ verdict: "refused", reason }, evaluation.options);
  }
  const changed = listChanges(clusterSpecSchema, before.spec, after.spec).map(({ path }) => path);
  const counts = nodes.some(({ outcome }) => outcome === "starts" || outcome === "leaves")
    ? ["members", "gateways"]
    : [];
  const evaluatedOptions = [...counts, ...evaluation.options.map(({ option }) => option)];
  // The row of a list entry starts with the path of its list.
  const isEvaluated = (path: string): boolean =>
    evaluatedOptions.some((option) => `${option.replace("[", ".")}.`.startsWith(`${path}.`));
  const others = changed.filter((path) => !isEvaluated(path) && !(isGlobal(after.spec) && regionalOptions.test(path)));
  const impacts = reportImpacts([
    ...listSpecImpacts(before.spec, after.spec),
    ...staying.flatMap(([old, now]) => listNodeImpacts(old, now)),
  ]);
  return {
    ...evaluation,
    warnings: [...impacts.warnings, ...evaluation.warnings],
    findings: [
      ...impacts.findings,
      ...evaluation.findings,
      ...findDataLoss(before, leaving, changed),
      ...unknownEffects(others),
    ],
  };
}

/** Kubernetes keeps the volumes of a StatefulSet that scales down. Backups can have their own volume. */
function findDataLoss(
  { spec: { target } }: TargetPlan,
  leaving: readonly PlannedNode[],
  changed: readonly string[],
): Finding[] {
  if ({ ...target, "local-cluster": target.localCluster, "single-node": target.singleNode }[target.kind].keepData)
    return [];
  const volumes = unknownEffects(changed.filter((path) => /^backup\.(?:enabled|storage)\b/.test(path)));
  if (leaving.length === 0 || target.kind === "kubernetes") return volumes;
  return [
    ...volumes,
    { verdict: "deletes-data", reason: `The data of ${formatList(leaving.map(({ id }) => id))} will be deleted.` },
  ];
}

function toNodeChange(
  { id, role, config }: PlannedNode,
  before: readonly PlannedNode[],
  isOnHost: boolean,
): NodeChange {
  const member = role === "member";
  const old = before.find((node) => node.id === id)?.config;
  if (old === undefined) return { id, member, outcome: "starts", options: [] };
  const changes = listChanges(nodeConfigSchema, old, config);
  const hot = strongestApply(changes) === "hot";
  const wires = changes.length === 0 ? [] : [old, config].map((each) => toWire(nodeConfigSchema, each));
  const options = changes.flatMap(({ path, apply }): NodeOption[] => {
    const effect = describeChangeEffect({ apply }, hot ? "reload" : "restart");
    const [from, to] = wires.map((wire) => valueAt(wire, path.split(".")));
    return describeChange(path, from, to).map((row) => ({ ...row, apply, effect }));
  });
  if (isOnHost && old.node.address !== config.node.address)
    return { id, member, outcome: "unknown", options, cause: "a node on a new host starts empty" };
  return { id, member, outcome: changes.length === 0 ? "stays" : hot ? "reloads" : "restarts", options };
}
