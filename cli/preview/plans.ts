/** Compares what two versions of a stack file ask for, without Pulumi: neither the state nor nodes are looked at. */
import { canonicalJson, type Change, listChanges, nodeConfigSchema, strongestApply } from "@quorumkit/schema";
import type { PlannedNode } from "../../components/plan/plan.ts";
import { effectOf, refuseMigrations } from "../../components/provider/node/decide.ts";
import type { PlacedProblem } from "../../components/plan/stack-file/shared-spec.ts";
import { isGlobal, readStack, type StackTexts, type TargetPlan } from "../stack.ts";
import { type ClusterChange, judgeClusters, type NodeChange, type NodeOption } from "./clusters.ts";
import { bare, type StackPreview } from "./report.ts";
import { describeChange } from "./values.ts";

/** `before` is undefined where the stack has no file in the commit that is compared with. */
export async function compareFiles(
  stack: string,
  before: StackTexts | undefined,
  after: StackTexts,
): Promise<StackPreview> {
  const [old, now] = [await readStack(before ?? { text: "" }), await readStack(after)];
  const result: StackPreview = {
    ...bare(stack, { verdict: "nothing", reason: "", basis: "files" }),
    warnings: now.problems.filter(({ severity }) => severity === "warning").map(describeProblem),
    unchecked: now.encrypted.map((option) => `${option}: its value is encrypted`),
  };
  const errors = describeErrors(now.problems);
  if (errors !== "") return { ...result, verdict: "refused", reason: errors };
  if (!now.hasCluster) {
    return before?.text === after.text
      ? result
      : { ...result, verdict: "unknown", reason: "Its file has no cluster: the program says what it is." };
  }
  if (now.plan === undefined) return { ...result, verdict: "unknown", reason: "What decides is encrypted." };
  if (old.plan === undefined) {
    const reason =
      before === undefined
        ? "It has no file in the commit before."
        : "Its file could not be read in the commit before.";
    return { ...result, verdict: "unknown", reason: `${reason} What runs there isn't known.` };
  }
  if (isGlobal(now.plan.spec) && canonicalJson(old.plan.spec) !== canonicalJson(now.plan.spec)) {
    return {
      ...result,
      verdict: "unknown",
      reason: "It has no nodes: only Pulumi can say what becomes of its resources.",
    };
  }
  const { warnings, ...compared } = comparePlans(old.plan, now.plan);
  return { ...result, ...compared, warnings: [...result.warnings, ...warnings] };
}

/** The errors among problems, each with its place; empty where there is none. */
export function describeErrors(problems: readonly PlacedProblem[]): string {
  const errors = problems.filter(({ severity }) => severity === "error");
  return errors.map(describeProblem).join("\n");
}

function describeProblem({ file, line, column, path, message }: PlacedProblem): string {
  return `Line ${line}, column ${column}${file === undefined ? "" : ` of ${file}`}: ${path === "" ? "" : `${path}: `}${message}`;
}

/** What an update would do to nodes that run as the plan before says. */
export function comparePlans(
  before: TargetPlan,
  after: TargetPlan,
): Pick<StackPreview, "verdict" | "reason" | "options" | "order" | "warnings"> {
  const [from, to] = [before.spec.target.kind, after.spec.target.kind];
  if (from !== to) {
    return {
      verdict: "unknown",
      reason: `target.kind changes from ${from} to ${to}.`,
      options: [],
      order: [],
      warnings: [],
    };
  }
  const refusals = after.nodes.flatMap((node, index) => {
    const old = before.nodes[index];
    return old === undefined ? [] : refuseMigrations(old.config, node.config).map(({ path }) => path);
  });
  const cluster = changeOf(before, after);
  const { verdict, reasons, options, order, warnings } = judgeClusters([cluster]);
  if (refusals.length === 0) return { verdict, reason: reasons.join(" "), options, order, warnings };
  const names = [...new Set(refusals)].join(", ");
  return {
    verdict: "refused",
    reason: `${names} can't change in place: the data of the nodes belongs to the old value.`,
    options,
    order: [],
    warnings: [],
  };
}

function changeOf(before: TargetPlan, after: TargetPlan): ClusterChange {
  const leaving = before.nodes.filter((old) => !after.nodes.some(({ id }) => id === old.id));
  const losesData = takesDataAlong(before);
  return {
    name: after.name,
    nodes: [
      ...after.nodes.map((node) => nodeOf(node, before.nodes)),
      ...leaving.map(({ id, role }): NodeChange => {
        return { id, member: role === "member", fate: "leaves", options: [], losesData };
      }),
    ],
  };
}

/** Whether what a node has stored goes when it leaves. Kubernetes keeps the volumes of a StatefulSet that shrinks. */
function takesDataAlong({ spec: { target } }: TargetPlan): boolean {
  const section = { "local-cluster": target.localCluster, compose: target.compose, "single-node": target.singleNode };
  return target.kind !== "kubernetes" && !section[target.kind].keepData;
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
    losesData: false,
  };
}

function optionsOf({ path, apply, before, after }: Change, hot: boolean): NodeOption[] {
  const effect = effectOf({ apply }, hot ? "reload" : "restart");
  return readable(path, before, after).map((texts) => ({ ...texts, apply, effect }));
}

/** The texts are JSON, but for `(none)` and `(hidden)`. */
function readable(option: string, before: string, after: string) {
  try {
    return describeChange(option, JSON.parse(before), JSON.parse(after));
  } catch {
    return [{ option, before, after }];
  }
}
