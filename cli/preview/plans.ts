/** Compares two versions of a stack file without Pulumi. Inspects neither the state nor the nodes. */
import {
  canonicalJson,
  type Change,
  clusterSpecSchema,
  listChanges,
  mapAt,
  nodeConfigSchema,
  readLocated,
  strongestApply,
} from "@quorumkit/schema";
import { formatPath } from "@quorumkit/schema/internal/kit/naming.ts";
import type { PlannedNode } from "@quorumkit/components/internal/plan/plan.ts";
import { effectOf, refuseMigrations } from "@quorumkit/components/internal/provider/node/decide.ts";
import {
  clusterKey,
  isEncrypted,
  leavesOf,
  readStackText,
  specKey,
} from "@quorumkit/components/internal/plan/stack-file/config.ts";
import type { PlacedProblem } from "@quorumkit/components/internal/plan/stack-file/shared-spec.ts";
import { readStack, type StackTexts, type TargetPlan } from "../stack.ts";
import { type Judgement, judgeClusters, listed, type NodeChange, type NodeOption } from "./clusters.ts";
import { compareNamed } from "./engine/watched.ts";
import { bare, doubts, type Finding, type StackPreview, summarize } from "./report.ts";
import { describeChange } from "./values.ts";

/** The version that a stack is compared with. */
export interface Baseline {
  /** Undefined if the stack has no file in the base commit. */
  before: StackTexts | undefined;
  /** Other changed files that the stack may read. Only Pulumi can determine their effect. */
  inputs: readonly string[];
}

/** Evaluates the changes to node options and node counts. Every other change is "not known". */
export async function compareFiles(
  stack: string,
  { before, inputs }: Baseline,
  after: StackTexts,
): Promise<StackPreview> {
  const [old, now] = [await readStack(before ?? { text: "" }), await readStack(after)];
  const result: StackPreview = {
    ...bare(stack, { verdict: "nothing", reason: "", basis: "files" }),
    warnings: now.problems.filter(({ severity }) => severity === "warning").map(describeProblem),
    unchecked: now.encrypted.map((option) => `${option}: its value is encrypted`),
  };
  const unknown = (reason: string): StackPreview => ({ ...result, verdict: "unknown", reason });
  const errors = describeErrors(now.problems);
  if (errors !== "") return { ...result, verdict: "refused", reason: errors };
  if (before === undefined) return unknown("It has no file in the commit before. What runs there isn't known.");
  const opaque = onlyPulumiKnows([...inputs, ...opaqueChanges(before, after)]);
  if (!now.hasCluster && !old.hasCluster) return { ...result, ...summarize(opaque) };
  if (!now.hasCluster) return unknown("Its file has no cluster: the program says what it is.");
  if (now.plan === undefined) return unknown("What decides is encrypted.");
  if (old.plan === undefined)
    return unknown("Its file could not be read in the commit before. What runs there isn't known.");
  const { findings, options, order, warnings } = comparePlans(old.plan, now.plan);
  return {
    ...result,
    ...summarize([...findings, ...opaque]),
    options,
    order,
    warnings: [...result.warnings, ...warnings],
  };
}

function onlyPulumiKnows(names: readonly string[]): Finding[] {
  return doubts(
    names.length === 0 ? [] : [`Only a preview with the state can tell the effect of the change to ${listed(names)}.`],
  );
}

/** The changed keys of a stack file that the plan does not reflect: encrypted values, overrides and other config. */
function opaqueChanges(before: StackTexts, after: StackTexts): string[] {
  const valuesOf = ({ text, project }: StackTexts): Map<string, string> => {
    const { config } = readStackText(text, project);
    const sections = Object.entries(mapAt(readLocated(text).value)).filter(
      ([key]) => !["config", "encryptionsalt"].includes(key),
    );
    const keys = Object.entries(config).filter(([key]) => key !== clusterKey && key !== specKey);
    const encrypted = leavesOf(config[clusterKey]).flatMap(({ path, leaf }) =>
      isEncrypted(leaf) ? [[formatPath(path), leaf] as const] : [],
    );
    return new Map([...sections, ...keys, ...encrypted].map(([key, value]) => [key, canonicalJson(value)]));
  };
  const { added, changed, removed } = compareNamed(valuesOf(before), valuesOf(after));
  return [...added, ...changed, ...removed];
}

/** Formats the errors among the problems, with their locations. Empty if there are none. */
export function describeErrors(problems: readonly PlacedProblem[]): string {
  const errors = problems.filter(({ severity }) => severity === "error");
  return errors.map(describeProblem).join("\n");
}

function describeProblem({ file, line, column, path, message }: PlacedProblem): string {
  return `Line ${line}, column ${column}${file === undefined ? "" : ` of ${file}`}: ${path === "" ? "" : `${path}: `}${message}`;
}

/** Evaluates the effect of an update on nodes that run according to the previous plan. */
function comparePlans(before: TargetPlan, after: TargetPlan): Judgement {
  const only = (finding: Finding, options: Judgement["options"] = []): Judgement => {
    return { findings: [finding], options, order: [], warnings: [] };
  };
  const [from, to] = [before.spec.target.kind, after.spec.target.kind];
  if (from !== to) return only({ verdict: "unknown", reason: `target.kind changes from ${from} to ${to}.` });
  const leaving = before.nodes.filter((old) => !after.nodes.some(({ id }) => id === old.id));
  const nodes = [
    ...after.nodes.map((node) => nodeOf(node, before.nodes)),
    ...leaving.map(({ id, role }): NodeChange => ({ id, member: role === "member", fate: "leaves", options: [] })),
  ];
  const judged = judgeClusters([{ name: after.name, nodes, kubernetes: to === "kubernetes" }]);
  const refusals = after.nodes.flatMap((node, index) => {
    const old = before.nodes[index];
    return old === undefined ? [] : refuseMigrations(old.config, node.config).map(({ path }) => path);
  });
  if (refusals.length > 0) {
    const reason = `${[...new Set(refusals)].join(", ")} can't change in place: the data of the nodes belongs to the old value.`;
    return only({ verdict: "refused", reason }, judged.options);
  }
  const changed = listChanges(clusterSpecSchema, before.spec, after.spec).map(({ path }) => path);
  const counts = nodes.some(({ fate }) => fate === "starts" || fate === "leaves") ? ["members", "gateways"] : [];
  const judgedOptions = [...counts, ...judged.options.map(({ option }) => option)];
  const others = changed.filter((path) => !judgedOptions.includes(path));
  return {
    ...judged,
    findings: [...judged.findings, ...dataLoss(before, leaving, changed), ...onlyPulumiKnows(others)],
  };
}

/** Kubernetes keeps the volumes of a StatefulSet that scales down. Backups can have their own volume. */
function dataLoss(
  { spec: { target } }: TargetPlan,
  leaving: readonly PlannedNode[],
  changed: readonly string[],
): Finding[] {
  const { localCluster, compose, singleNode, kubernetes } = target;
  if ({ "local-cluster": localCluster, compose, "single-node": singleNode, kubernetes }[target.kind].keepData)
    return [];
  const volumes = onlyPulumiKnows(changed.filter((path) => /^backup\.(?:enabled|storage)\b/.test(path)));
  if (leaving.length === 0 || target.kind === "kubernetes") return volumes;
  return [
    ...volumes,
    { verdict: "deletes-data", reason: `The data of ${listed(leaving.map(({ id }) => id))} is deleted.` },
  ];
}

function nodeOf({ id, role, config }: PlannedNode, before: readonly PlannedNode[]): NodeChange {
  const old = before.find((node) => node.id === id);
  const changes = old === undefined ? [] : listChanges(nodeConfigSchema, old.config, config);
  const hot = strongestApply(changes) === "hot";
  const fate = old === undefined ? "starts" : changes.length === 0 ? "stays" : hot ? "reloads" : "restarts";
  return {
    id,
    member: role === "member",
    fate,
    options: changes.flatMap((change) => optionsOf(change, hot)),
  };
}

function optionsOf({ path, apply, before, after }: Change, hot: boolean): NodeOption[] {
  const effect = effectOf({ apply }, hot ? "reload" : "restart");
  return readable(path, before, after).map((texts) => ({ ...texts, apply, effect }));
}

/** The values are JSON, except for `(none)` and `(hidden)`. */
function readable(option: string, before: string, after: string) {
  try {
    return describeChange(option, JSON.parse(before), JSON.parse(after));
  } catch {
    return [{ option, before, after }];
  }
}
