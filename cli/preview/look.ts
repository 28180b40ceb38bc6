/** Previews one stack: asks the engine, or says why it can't. */
import { existsSync } from "node:fs";
import { relative } from "node:path";
import { mapAt, shellQuote } from "@quorumkit/schema";
import { readTextFile, stackFile } from "@quorumkit/components/internal/plan/stack-file/project.ts";
import { describePlan, readStack, type TargetPlan, withShared } from "../stack.ts";
import type { Git, StackFile } from "./changed.ts";
import { type Applied, findDifferences } from "./engine/drift.ts";
import { explainFailure, wentUnseen } from "./engine/explain.ts";
import { judgeEvents } from "./engine/judge.ts";
import { askPulumi, type EngineRun, previewStack, type Pulumi } from "./engine/pulumi.ts";
import { findLocks, readState } from "./engine/state.ts";
import { type Baseline, compareFiles, describeErrors } from "./plans.ts";
import { bare, type Basis, type Difference, doubts, type StackDrift, type StackPreview, summarize } from "./report.ts";

/** What previews of all stacks have in common. */
export interface Lookout {
  pulumi: Pulumi;
  /** Name of the Pulumi project. */
  project: string;
  /** Where the states are. */
  backend: string | undefined;
  /** Whether nodes are looked at. */
  look: boolean;
  /** The flags of `pulumi preview` that name policy packs. */
  policyArgs: readonly string[];
}

/** A preview, and what must not be in any text about it. */
export interface Looked {
  preview: StackPreview;
  secrets: string[];
}

/** Previews a stack that has a file. `baseline` is used only if Docker or Kubernetes is unreachable. */
export async function lookAtStack(file: StackFile, baseline: Baseline, lookout: Lookout): Promise<Looked> {
  const { backend, project, pulumi, policyArgs } = lookout;
  const { elsewhere, resources, problems, secrets } = await readState(pulumi, file.stack, file.text, file.project);
  const look = lookout.look && !elsewhere;
  const run = await previewStack(pulumi, file.stack, { look, policyArgs });
  const judged = run.complete && !wentUnseen(run);
  const preview = judged
    ? { stack: file.stack, basis: basisOf(look), ...judgeEvents(run.events, look, resources) }
    : await describeFailure(run, { file, baseline, look });
  // A state that is being updated, or whose update was interrupted, may not describe what runs.
  const unsettled = [...findLocks(backend, project, file.stack), ...problems];
  const unreadable = judged && resources === undefined ? ["`pulumi stack export` could not read the state."] : [];
  return {
    preview: {
      ...preview,
      ...summarize([preview, ...doubts([...unsettled, ...unreadable])]),
      unchecked: [
        ...preview.unchecked,
        ...(lookout.look && elsewhere ? ["Its nodes: they run on another machine than this one"] : []),
      ],
    },
    secrets,
  };
}

function basisOf(look: boolean): Basis {
  return look ? "nodes" : "state";
}

/** What can be said without the engine. */
async function describeFailure(
  run: EngineRun,
  { file, baseline, look }: { file: StackFile; baseline: Baseline; look: boolean },
): Promise<StackPreview> {
  const { stack } = file;
  const { plan, problems } = await readStack(file);
  // A file that Pulumi can't even read.
  const errors = run.events.length === 0 ? describeErrors(problems) : "";
  if (errors !== "") return bare(stack, { verdict: "refused", reason: errors, basis: "files" });
  if (run.code === noSuchStack) return describeNew(stack, plan);
  const { unreachable, ...failure } = explainFailure(run, stack);
  if (unreachable !== true) return bare(stack, { basis: basisOf(look), ...failure });
  if (baseline.before === undefined) {
    const reason = `${failure.reason} \`--since COMMIT\` compares at least the stack files.`;
    return bare(stack, { verdict: "unknown", reason, basis: "files" });
  }
  const compared = await compareFiles(stack, baseline, file);
  return { ...compared, warnings: [failure.reason, ...compared.warnings] };
}

/** The exit code of Pulumi for it. */
const noSuchStack = 6;

/** Nothing is made for it: where a stack was renamed, another cluster would start empty beside the first. */
function describeNew(stack: string, plan: TargetPlan | undefined): StackPreview {
  const what = plan === undefined ? "what its program makes" : `a new cluster (${describePlan(plan)})`;
  const reason = `Pulumi has no stack ${stack} yet: after \`pulumi stack init ${stack}\` an update would start ${what}.`;
  return bare(stack, { verdict: "unknown", reason, basis: "files" });
}

/** Looks whether a stack is as declared. */
export async function lookForDrift(
  { stack, text, project: name }: StackFile,
  lookout: Lookout,
  git: Git,
): Promise<{ drift: StackDrift; secrets: string[] }> {
  const { pulumi, backend, project } = lookout;
  const { elsewhere, secrets } = await readState(pulumi, stack, text, name);
  const say = (answer: StackDrift["answer"], reason: string, differences: Difference[] = []) => {
    return { drift: { stack, answer, reason, differences }, secrets };
  };
  const [lock] = findLocks(backend, project, stack);
  if (lock !== undefined) return say("unseen", lock);
  if (elsewhere) return say("unseen", "Its nodes run on another machine than this one.");
  const run = await previewStack(pulumi, stack, { look: true, refresh: true });
  if (!run.complete || wentUnseen(run)) return say("unseen", explainFailure(run, stack).reason);
  const differences = findDifferences(run.events, stack, await findApplied(pulumi, stack, git));
  return say(differences.length === 0 ? "same" : "differs", "", differences);
}

/** Whether the last update came from a commit that this one follows. */
async function findApplied(pulumi: Pulumi, stack: string, git: Git): Promise<Applied> {
  const history = await askPulumi(pulumi, ["stack", "history", "--stack", stack, "--json", "--page-size", "1"]);
  const last: unknown = Array.isArray(history) ? history[0] : undefined;
  const commit = mapAt(last, "environment")["git.head"];
  if (typeof commit !== "string" || (await git.isBefore(commit))) return { before: true };
  return { before: false, commit };
}

/** A stack whose file the change takes away. Pulumi knows it still, and its nodes run on. */
export function describeGone(stack: string, path: string, project: string, base: string): StackPreview {
  const file = relative(project, path);
  return {
    ...bare(stack, {
      verdict: "unknown",
      reason: `${file} is gone: the stack is no longer managed, and runs on.`,
      basis: "files",
    }),
    warnings: [
      `Take it down before you merge: \`pulumi destroy --stack ${stack}\`. ` +
        `Or bring its file back: \`git checkout ${base.slice(0, 12)} -- ${shellQuote(file)}\`. ` +
        `Under another name it is another stack: \`pulumi stack rename --stack ${stack} NAME\`.`,
    ],
  };
}

/** A deployed stack that has no stack file. Its config may be elsewhere, so a preview without it would mislead. */
export function describeWithoutFile(stack: string): StackPreview {
  const reason =
    "The stack is deployed but has no stack file, so it was not previewed. Commit its file, or select stacks with `--stack`.";
  return bare(stack, { verdict: "unknown", reason, basis: "files" });
}

/** The stack files of a project, by the names of their stacks. */
export function readStackFiles(stacks: readonly string[], project: string): StackFile[] {
  return stacks.map((stack) => {
    const path = stackFile(stack, project);
    return { stack, path, ...withShared(relative(project, path), existsSync(path) ? readTextFile(path) : "", project) };
  });
}
