/** `quorumkit preview`: shows the effect of a change on running clusters, as text, JSON or a pull request comment. */
import { resolve } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import type { Project } from "@quorumkit/components/internal/plan/stack-file/project.ts";
import type { Surroundings } from "../options.ts";
import { stackAt, type StackFile } from "./changed.ts";
import { type Forge, openForge, writeSummary } from "./forge/index.ts";
import { describeWithoutFile, type Looked, lookAtStack } from "./look.ts";
import { listed } from "./clusters.ts";
import { type Baseline, compareFiles } from "./plans.ts";
import { inOrder, type Preview, type StackPreview, type Verdict, verdicts, worstOf } from "./report.ts";
import { type Chosen, chooseStacks, openLookout, openProject, scopeOf, type Selection } from "./setup.ts";
import { sideBySide } from "./side-by-side.ts";
import { brokenOff, previewMarkdown } from "./text/markdown.ts";
import { previewText } from "./text/plain.ts";
import { maskPreview } from "./text/secrets.ts";
import { headline } from "./text/words.ts";

export interface PreviewOptions extends Selection {
  policyPack?: readonly string[];
  policyPackConfig?: readonly string[];
  format: "text" | "markdown" | "json";
  look: boolean;
  comment?: "github" | "gitlab";
  failOn?: Verdict;
}

/** This verdict and worse ones always fail the commit status, regardless of `--fail-on`. */
const alwaysRed: Verdict = "refused";

export async function previewCommand(options: PreviewOptions, surroundings: Surroundings): Promise<void> {
  const { directory, exitWith, now } = surroundings;
  const project = openProject(directory);
  const forge =
    options.comment && openForge(options.comment, await scopeOf(options, project), { env: process.env, now, wait });
  const started = await forge?.begin();
  if (started?.written === false && forge?.trusted === true) surroundings.warn(started.reason);
  const run = { options, project, forge, surroundings };
  const preview = await previewAll(run).catch(async (error: unknown) => {
    // Otherwise the comment would keep showing that the preview is in progress.
    await forge?.finish({ ...brokenOff(forge.commits), ok: false });
    throw error;
  });
  await tell(preview, run);
  if (reaches(preview, options.failOn)) exitWith(1);
}

async function previewAll(run: Run): Promise<Preview> {
  const chosen = await chooseStacks(run.options, run.project);
  const { looked, skipped } = await lookAtAll(chosen, run);
  const secrets = looked.flatMap((each) => each.secrets);
  const stacks = looked.map(({ preview }) => refuseWithout(chosen.missing.get(preview.stack) ?? [], preview));
  return {
    version: 1,
    commits: run.forge?.commits ?? { head: chosen.head, base: chosen.base },
    stacks: inOrder(stacks.map((stack) => maskPreview(stack, secrets))),
    untouched: chosen.untouched,
    skipped,
  };
}

/** Nodes cannot start without the files that their options reference. */
function refuseWithout(missing: readonly string[], preview: StackPreview): StackPreview {
  if (missing.length === 0 || preview.verdict === "failed") return preview;
  const reason = `Its file names ${listed(missing)}, which this change deletes. ${preview.reason}`.trimEnd();
  return { ...preview, verdict: "refused", reason };
}

/** Whether any stack's verdict is `verdict` or worse. */
function reaches({ stacks }: Pick<Preview, "stacks">, verdict: Verdict | undefined): boolean {
  return verdict !== undefined && verdicts.indexOf(worstOf(stacks)) <= verdicts.indexOf(verdict);
}

interface Run {
  options: PreviewOptions;
  project: Project;
  forge: Forge | undefined;
  surroundings: Surroundings;
}

async function lookAtAll(
  chosen: Chosen,
  { options, project, forge }: Run,
): Promise<{ looked: Looked[]; skipped: string[] }> {
  const { git, base, gone, inputs, everything } = chosen;
  const withoutSecrets = (preview: StackPreview): Looked => ({ preview, secrets: [] });
  const baselineOf = async ({ stack, path }: StackFile): Promise<Baseline> => {
    return { before: await stackAt(git, base, path), inputs: inputs.get(stack) ?? [] };
  };
  if (forge?.trusted === false || (chosen.files.length === 0 && !everything)) {
    // Without secrets there is no state to compare with.
    const compared = await Promise.all(
      chosen.files.map(async (file) => compareFiles(file.stack, await baselineOf(file), file)),
    );
    return { looked: [...compared, ...gone].map(withoutSecrets), skipped: [] };
  }
  const policyArgs = [
    ...(options.policyPack ?? []).map((path) => `--policy-pack=${resolve(path)}`),
    ...(options.policyPackConfig ?? []).map((path) => `--policy-pack-config=${resolve(path)}`),
  ];
  const { lookout, files, skipped, deployed } = await openLookout(chosen, project, { look: options.look, policyArgs });
  const looked = await sideBySide(files, async (file) => lookAtStack(file, await baselineOf(file), lookout));
  const covered = [...files, ...gone].map(({ stack }) => stack);
  const withoutFile = everything ? deployed.filter((stack) => !covered.includes(stack)).map(describeWithoutFile) : [];
  return { looked: [...looked, ...[...gone, ...withoutFile].map(withoutSecrets)], skipped };
}

/** Prints the preview and posts it to the pull request. */
async function tell(preview: Preview, { options, forge, surroundings }: Run): Promise<void> {
  const { print, warn, style } = surroundings;
  const markdown = (limit: number) => previewMarkdown(preview, { limit });
  if (options.format === "json") print(`${JSON.stringify(preview, null, 2)}\n`);
  else print(options.format === "markdown" ? `${markdown(Infinity)}\n` : previewText(preview, style));
  if (forge === undefined) return;
  const ok = !reaches(preview, alwaysRed) && !reaches(preview, options.failOn);
  const written = await forge.finish({ text: markdown(forge.limit), title: headline(preview), ok });
  await writeSummary(markdown(Infinity), process.env);
  if (!written.written) warn(`there is no comment: ${written.reason}`);
}
