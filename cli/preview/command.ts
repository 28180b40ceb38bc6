/** `quorumkit preview`: shows the effect of a change on running clusters, as text, JSON or a pull request comment. */
import { resolve } from "node:path";
import type { Project } from "@quorumkit/components/internal/plan/stack-file/project.ts";
import type { CliContext } from "../options.ts";
import { readStackAtCommit, type StackFile } from "./changed.ts";
import { type Forge, writeSummary } from "./forge/index.ts";
import { describeWithoutFile, type PreviewResult, previewStackFile } from "./preview-stack.ts";
import { formatList } from "./clusters.ts";
import { type Baseline, compareFiles } from "./plans.ts";
import { sortByVerdict, type Preview, type StackPreview, type Verdict, verdicts, worstVerdict } from "./report.ts";
import {
  openProject,
  preparePreview,
  type SelectedStacks,
  selectForge,
  type Selection,
  selectStacks,
} from "./setup.ts";
import { mapConcurrent } from "./map-concurrent.ts";
import { abortedPreview, previewMarkdown } from "./text/markdown.ts";
import { previewText } from "./text/plain.ts";
import { maskPreview } from "./text/secrets.ts";
import { headline } from "./text/phrases.ts";

export interface PreviewOptions extends Selection {
  policyPack?: readonly string[];
  policyPackConfig?: readonly string[];
  format: "text" | "markdown" | "json";
  look: boolean;
  failOn?: Verdict;
}

/** This verdict and worse ones always fail the commit status, regardless of `--fail-on`. */
const failingVerdict: Verdict = "refused";

export async function previewCommand(options: PreviewOptions, context: CliContext): Promise<void> {
  const { directory, exitWith, now } = context;
  const project = openProject(directory);
  const forge = await selectForge(options, project, now);
  const started = await forge?.begin();
  if (started?.written === false && forge?.trusted === true) context.warn(started.reason);
  const run = { options, project, forge, context };
  const preview = await previewAll(run).catch(async (error: unknown) => {
    // Otherwise the comment would keep showing that the preview is in progress.
    await forge?.finish({ ...abortedPreview(forge.commits), ok: false });
    throw error;
  });
  await publish(preview, run);
  if (reaches(preview, options.failOn)) exitWith(1);
}

async function previewAll(run: PreviewRun): Promise<Preview> {
  const selection = await selectStacks(run.options, run.project);
  const { results, skipped } = await previewStacks(selection, run);
  const secrets = results.flatMap((each) => each.secrets);
  const stacks = results.map(({ preview }) =>
    rejectIfFilesMissing(selection.missing.get(preview.stack) ?? [], preview),
  );
  return {
    version: 1,
    commits: run.forge?.commits ?? { head: selection.head, base: selection.base },
    stacks: sortByVerdict(stacks.map((stack) => maskPreview(stack, secrets))),
    untouched: selection.untouched,
    skipped,
  };
}

/** Nodes cannot start without the files that their options reference. */
function rejectIfFilesMissing(missing: readonly string[], preview: StackPreview): StackPreview {
  if (missing.length === 0 || preview.verdict === "failed") return preview;
  const reason =
    `The stack file refers to ${formatList(missing)}, which this change deletes. ${preview.reason}`.trimEnd();
  return { ...preview, verdict: "refused", reason };
}

/** Whether any stack's verdict is `verdict` or worse. */
function reaches({ stacks }: Pick<Preview, "stacks">, verdict: Verdict | undefined): boolean {
  return verdict !== undefined && verdicts.indexOf(worstVerdict(stacks)) <= verdicts.indexOf(verdict);
}

interface PreviewRun {
  options: PreviewOptions;
  project: Project;
  forge: Forge | undefined;
  context: CliContext;
}

async function previewStacks(
  selection: SelectedStacks,
  { options, project, forge }: PreviewRun,
): Promise<{ results: PreviewResult[]; skipped: string[] }> {
  const { git, base, deleted, inputs, everything } = selection;
  const withoutSecrets = (preview: StackPreview): PreviewResult => ({ preview, secrets: [] });
  const getBaseline = async ({ stack, path }: StackFile): Promise<Baseline> => {
    return { before: await readStackAtCommit(git, base, path), inputs: inputs.get(stack) ?? [] };
  };
  if (forge?.trusted === false || (selection.files.length === 0 && !everything)) {
    // Without secrets there is no state to compare with.
    const compared = await Promise.all(
      selection.files.map(async (file) => compareFiles(file.stack, await getBaseline(file), file)),
    );
    return { results: [...compared, ...deleted].map(withoutSecrets), skipped: [] };
  }
  const policyArgs = [
    ...(options.policyPack ?? []).map((path) => `--policy-pack=${resolve(path)}`),
    ...(options.policyPackConfig ?? []).map((path) => `--policy-pack-config=${resolve(path)}`),
  ];
  const { previewContext, files, skipped, deployed } = await preparePreview(selection, project, {
    probeNodes: options.look,
    policyArgs,
  });
  const results = await mapConcurrent(files, async (file) =>
    previewStackFile(file, await getBaseline(file), previewContext),
  );
  const withoutFile = everything ? describeWithoutFile(deployed, [...files, ...deleted]) : [];
  return { results: [...results, ...[...deleted, ...withoutFile].map(withoutSecrets)], skipped };
}

/** Prints the preview and posts it to the pull request. */
async function publish(preview: Preview, { options, forge, context }: PreviewRun): Promise<void> {
  const { print, warn, style } = context;
  const markdown = (limit: number) => previewMarkdown(preview, { limit });
  if (options.format === "json") print(`${JSON.stringify(preview, null, 2)}\n`);
  else print(options.format === "markdown" ? `${markdown(Infinity)}\n` : previewText(preview, style));
  if (forge === undefined) return;
  const ok = !reaches(preview, failingVerdict) && !reaches(preview, options.failOn);
  const written = await forge.finish({ text: markdown(forge.limit), title: headline(preview), ok });
  await writeSummary(markdown(Infinity), process.env);
  if (!written.written) warn(`could not post the comment: ${written.reason}`);
}
