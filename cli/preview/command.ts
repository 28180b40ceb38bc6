/** `quorumkit preview`: what a change does to running clusters, for a terminal, a program or a pull request. */
import { setTimeout as wait } from "node:timers/promises";
import type { Project } from "../../components/plan/stack-file/project.ts";
import type { Surroundings } from "../options.ts";
import { stackAt } from "./changed.ts";
import { type Forge, openForge, writeSummary } from "./forge/index.ts";
import { type Looked, lookAtStack } from "./look.ts";
import { listed } from "./clusters.ts";
import { compareFiles } from "./plans.ts";
import { bare, inOrder, type Preview, type StackPreview, type Verdict, verdicts, worstOf } from "./report.ts";
import { type Chosen, chooseStacks, openLookout, openProject } from "./setup.ts";
import { sideBySide } from "./side-by-side.ts";
import { brokenOff, previewMarkdown, withheldMarkdown } from "./text/markdown.ts";
import { previewText } from "./text/plain.ts";
import { findSecret } from "./text/secrets.ts";
import { headline } from "./text/words.ts";

export interface PreviewOptions {
  stack?: readonly string[];
  since?: string;
  format: "text" | "markdown" | "json";
  look: boolean;
  comment?: "github" | "gitlab";
  failOn?: Verdict;
}

/** From these on the commit status is red, whatever `--fail-on` says. */
const alwaysRed: Verdict = "refused";

/** Runs the command. */
export async function previewCommand(options: PreviewOptions, surroundings: Surroundings): Promise<void> {
  const { directory, exitWith, now } = surroundings;
  const project = openProject(directory);
  const forge = options.comment && openForge(options.comment, { env: process.env, now, wait });
  const started = await forge?.begin();
  if (started?.written === false && forge?.trusted === true) surroundings.warn(started.reason);
  const run = { options, project, forge, surroundings };
  const result = await previewAll(run).catch(async (error: unknown) => {
    // Nobody would know else that there is no result: the comment says that it is being previewed.
    await forge?.finish({ ...brokenOff(forge.commits), ok: false });
    throw error;
  });
  await tell(result, run);
  if (reaches(result.preview, options.failOn)) exitWith(1);
}

/** A preview, and what must not be in any text about it. */
interface Result {
  preview: Preview;
  secrets: readonly string[];
}

async function previewAll(run: Run): Promise<Result> {
  const chosen = await chooseStacks(run.options, run.project);
  const looked = await lookAtAll(chosen, run);
  const preview: Preview = {
    version: 1,
    commits: run.forge?.commits ?? { head: chosen.head, base: chosen.base },
    stacks: inOrder(looked.map((each) => refuseWithout(chosen.missing.get(each.preview.stack) ?? [], each.preview))),
    untouched: chosen.untouched,
  };
  return { preview, secrets: looked.flatMap((each) => each.secrets) };
}

/** Nodes can't start without what their options name. */
function refuseWithout(missing: readonly string[], preview: StackPreview): StackPreview {
  if (missing.length === 0 || preview.verdict === "failed") return preview;
  const reason = `Its file names ${listed(missing)}, which this change deletes. ${preview.reason}`.trimEnd();
  return { ...preview, verdict: "refused", reason };
}

/** Whether a verdict is as bad as this one, or worse. */
function reaches({ stacks }: Pick<Preview, "stacks">, verdict: Verdict | undefined): boolean {
  return verdict !== undefined && verdicts.indexOf(worstOf(stacks)) <= verdicts.indexOf(verdict);
}

/** What runs the previews. */
interface Run {
  options: PreviewOptions;
  project: Project;
  forge: Forge | undefined;
  surroundings: Surroundings;
}

async function lookAtAll(chosen: Chosen, run: Run): Promise<Looked[]> {
  const { git, base, gone } = chosen;
  const others = gone.map((preview) => ({ preview, secrets: [] }));
  if (chosen.files.length === 0) return others;
  if (run.forge?.trusted === false) {
    // Without secrets there is no state to compare with.
    const compared = chosen.files.map(async (file) => {
      return { preview: await compareFiles(file.stack, await stackAt(git, base, file.path), file), secrets: [] };
    });
    return [...(await Promise.all(compared)), ...others];
  }
  const { lookout, files } = await openLookout(chosen, run.project, run.options.look);
  const looked = await sideBySide(files, async (file) => {
    return lookAtStack(file, await stackAt(git, base, file.path), lookout);
  });
  return [...looked, ...others];
}

/** Prints it, and writes it where the pull request is. A text in which a secret was found is held back. */
async function tell({ preview, secrets }: Result, { options, forge, surroundings }: Run): Promise<void> {
  const { print, warn, style } = surroundings;
  const markdown = (limit: number) => {
    const text = previewMarkdown(preview, { limit });
    return findSecret(text, secrets) ? withheldMarkdown(preview) : text;
  };
  const shown = findSecret(JSON.stringify(preview), secrets) ? withoutDetails(preview) : preview;
  if (options.format === "json") print(`${JSON.stringify(shown, null, 2)}\n`);
  else print(options.format === "markdown" ? `${markdown(Infinity)}\n` : previewText(shown, style));
  if (forge === undefined) return;
  const ok = !reaches(preview, alwaysRed) && !reaches(preview, options.failOn);
  const written = await forge.finish({ text: markdown(forge.limit), title: headline(preview), ok });
  await writeSummary(markdown(Infinity), process.env);
  if (!written.written) warn(`there is no comment: ${written.reason}`);
}

function withoutDetails({ stacks, ...preview }: Preview): Preview {
  const reason =
    "The details were held back, since a secret stands in them as plain text, such as in a label or a URL: " +
    "encrypt it there, too (`pulumi config set --secret`).";
  return { ...preview, stacks: stacks.map(({ stack, verdict, basis }) => bare(stack, { verdict, basis, reason })) };
}
