/** Previews one stack with the Pulumi engine, or explains why that is not possible. */
import { existsSync } from "node:fs";
import { relative } from "node:path";
import { mapAt, shellQuote } from "@quorumkit/schema";
import { readTextFile, stackFile } from "@quorumkit/components/internal/plan/stack-file/project.ts";
import { describePlan, readStack, type TargetPlan, loadStackSource } from "../stack.ts";
import type { Git, StackFile } from "./changed.ts";
import { type LastUpdate, findDifferences, findUnchecked } from "./engine/drift.ts";
import { explainFailure, ranWithoutKubernetes } from "./engine/explain.ts";
import { evaluateEvents } from "./engine/planned-changes.ts";
import { queryPulumi, type EngineRun, previewStack, type Pulumi } from "./engine/pulumi.ts";
import { findLocks, readState } from "./engine/state.ts";
import { type Baseline, compareFiles, describeErrors } from "./plans.ts";
import {
  minimalPreview,
  type Basis,
  type Difference,
  unknownFindings,
  type StackDrift,
  type StackPreview,
  summarize,
} from "./report.ts";

/** Settings shared by the previews of all stacks. */
export interface PreviewContext {
  pulumi: Pulumi;
  project: string;
  backend: string | undefined;
  /** Whether to probe the nodes. */
  probeNodes: boolean;
  /** The flags of `pulumi preview` that name policy packs. */
  policyArgs: readonly string[];
}

/** A preview and the secrets to mask in all of its output. */
export interface PreviewResult {
  preview: StackPreview;
  secrets: string[];
}

/** Previews a stack that has a file. `baseline` is used only if Docker, Kubernetes or AWS is unreachable. */
export async function previewStackFile(
  file: StackFile,
  baseline: Baseline,
  context: PreviewContext,
): Promise<PreviewResult> {
  const { backend, project, pulumi, policyArgs } = context;
  const { isRemote, resources, problems, secrets } = await readState(pulumi, file.stack, file.text, file.project);
  const probeNodes = context.probeNodes && !isRemote;
  const run = await previewStack(pulumi, file.stack, { probeNodes, policyArgs });
  const evaluated = run.complete && !ranWithoutKubernetes(run);
  const preview = evaluated
    ? { stack: file.stack, basis: getBasis(probeNodes), ...evaluateEvents(run.events, probeNodes, resources) }
    : await describeFailure(run, { file, baseline, probeNodes });
  // A state that is being updated, or whose update was interrupted, may not describe what is running.
  const unsettled = [...findLocks(backend, project, file.stack), ...problems];
  const unreadable = evaluated && resources === undefined ? ["`pulumi stack export` could not read the state."] : [];
  return {
    preview: {
      ...preview,
      ...summarize([preview, ...unknownFindings([...unsettled, ...unreadable])]),
      unchecked: [
        ...preview.unchecked,
        ...(context.probeNodes && isRemote ? ["The nodes, because they run on a different host"] : []),
      ],
    },
    secrets,
  };
}

function getBasis(probeNodes: boolean): Basis {
  return probeNodes ? "nodes" : "state";
}

async function describeFailure(
  run: EngineRun,
  { file, baseline, probeNodes }: { file: StackFile; baseline: Baseline; probeNodes: boolean },
): Promise<StackPreview> {
  const { stack } = file;
  const { plan, problems } = await readStack(file);
  // No events: Pulumi could not even read the file.
  const errors = run.events.length === 0 ? describeErrors(problems) : "";
  if (errors !== "") return minimalPreview(stack, { verdict: "refused", reason: errors, basis: "files" });
  if (run.code === noSuchStack) return describeNew(stack, plan);
  const { unreachable, ...failure } = explainFailure(run, stack);
  if (unreachable !== true) return minimalPreview(stack, { basis: getBasis(probeNodes), ...failure });
  if (baseline.before === undefined) {
    const reason = `${failure.reason} Pass \`--since COMMIT\` to compare the stack files instead.`;
    return minimalPreview(stack, { verdict: "unknown", reason, basis: "files" });
  }
  const compared = await compareFiles(stack, baseline, file);
  return { ...compared, warnings: [failure.reason, ...compared.warnings] };
}

/** Pulumi's exit code for a stack that does not exist. */
const noSuchStack = 6;

/** Does not create the stack: if it was renamed, a second, empty cluster would start next to the first. */
function describeNew(stack: string, plan: TargetPlan | undefined): StackPreview {
  const what = plan === undefined ? "the resources of its program" : `a new cluster (${describePlan(plan)})`;
  const reason = `Stack ${stack} does not exist in the Pulumi backend yet. After \`pulumi stack init ${stack}\`, an update would create ${what}.`;
  return minimalPreview(stack, { verdict: "unknown", reason, basis: "files" });
}

export async function detectDrift(
  { stack, text, project: name }: StackFile,
  context: PreviewContext,
  git: Git,
): Promise<{ drift: StackDrift; secrets: string[] }> {
  const { pulumi, backend, project } = context;
  const { isRemote, secrets } = await readState(pulumi, stack, text, name);
  const result = (answer: StackDrift["answer"], reason: string, differences: Difference[] = []) => {
    return { drift: { stack, answer, reason, differences }, secrets };
  };
  const [lock] = findLocks(backend, project, stack);
  if (lock !== undefined) return result("unseen", lock);
  if (isRemote) return result("unseen", "The nodes run on a different host.");
  const run = await previewStack(pulumi, stack, { probeNodes: true, refresh: true });
  if (!run.complete || ranWithoutKubernetes(run)) return result("unseen", explainFailure(run, stack).reason);
  const differences = findDifferences(run.events, stack, await findApplied(pulumi, stack, git));
  if (differences.length > 0) return result("differs", "", differences);
  const unchecked = findUnchecked(run.events);
  return result(unchecked.length === 0 ? "same" : "unseen", unchecked.join("\n"));
}

/** Checks whether the last update came from an ancestor of the current commit. */
async function findApplied(pulumi: Pulumi, stack: string, git: Git): Promise<LastUpdate> {
  const history = await queryPulumi(pulumi, ["stack", "history", "--stack", stack, "--json", "--page-size", "1"]);
  const last: unknown = Array.isArray(history) ? history[0] : undefined;
  const commit = mapAt(last, "environment")["git.head"];
  if (typeof commit !== "string" || (await git.isAncestor(commit))) return { before: true };
  return { before: false, commit };
}

/** Describes a stack whose file the change deletes. Pulumi still tracks it, and its nodes keep running. */
export function describeDeleted(stack: string, path: string, project: string, base: string): StackPreview {
  const file = relative(project, path);
  return {
    ...minimalPreview(stack, {
      verdict: "unknown",
      reason: `${file} was deleted. The stack keeps running, but is no longer managed.`,
      basis: "files",
    }),
    warnings: [
      `Before you merge, either destroy the stack (\`pulumi destroy --stack ${stack}\`) ` +
        `or restore its file (\`git checkout ${base.slice(0, 12)} -- ${shellQuote(file)}\`). ` +
        `If you renamed the file, rename the stack too: \`pulumi stack rename --stack ${stack} NAME\`.`,
    ],
  };
}

/**
 * Describes the deployed stacks without a stack file. Their config may be elsewhere, so a preview would mislead.
 * @param deployed undefined if Pulumi could not list the stacks
 */
export function describeWithoutFile(
  deployed: readonly string[] | undefined,
  covered: readonly { stack: string }[],
): StackPreview[] {
  const reason =
    deployed === undefined
      ? "`pulumi stack ls` failed, so it is unknown which other stacks are deployed. Run it to see the error."
      : "The stack is deployed but has no stack file, so it was not previewed. Commit its file, or select stacks with `--stack`.";
  return (deployed ?? ["other stacks"])
    .filter((name) => !covered.some(({ stack }) => stack === name))
    .map((stack) => minimalPreview(stack, { verdict: "unknown", reason, basis: "files" }));
}

export function readStackFiles(stacks: readonly string[], project: string): StackFile[] {
  return stacks.map((stack) => {
    const path = stackFile(stack, project);
    return {
      stack,
      path,
      ...loadStackSource(relative(project, path), existsSync(path) ? readTextFile(path) : "", project),
    };
  });
}
