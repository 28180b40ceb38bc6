/** `quorumkit preview --drift`: checks whether clusters still match their declaration. */
import type { CliContext } from "../options.ts";
import type { PreviewOptions } from "./command.ts";
import type { Forge } from "./forge/index.ts";
import { describeWithoutFile, detectDrift } from "./preview-stack.ts";
import type { Drift, StackDrift } from "./report.ts";
import { openProject, preparePreview, selectForge, selectStacks } from "./setup.ts";
import { mapConcurrent } from "./map-concurrent.ts";
import { driftMarkdown } from "./text/markdown.ts";
import { driftText } from "./text/plain.ts";
import { maskDrift } from "./text/secrets.ts";
import { driftHeadline } from "./text/phrases.ts";

const statusOrder: readonly StackDrift["answer"][] = ["differs", "unseen", "same"];

export async function driftCommand(options: PreviewOptions, context: CliContext): Promise<void> {
  const { directory, now, print, warn, style, exitWith } = context;
  const project = openProject(directory);
  const forge = await selectForge(options, project, now);
  const selection = await selectStacks(options, project);
  const { previewContext, files, deployed } = await preparePreview(selection, project, {
    probeNodes: true,
    policyArgs: [],
  });
  const results = await mapConcurrent(files, async (file) => {
    const { drift, secrets } = await detectDrift(file, previewContext, selection.git);
    return maskDrift(drift, secrets);
  });
  for (const { stack, reason } of selection.everything ? describeWithoutFile(deployed, files) : []) {
    results.push({ stack, answer: "unseen", reason, differences: [] });
  }
  const drift: Drift = {
    version: 1,
    commits: { head: selection.head, base: selection.base },
    stacks: results.toSorted((one, other) => statusOrder.indexOf(one.answer) - statusOrder.indexOf(other.answer)),
  };
  const markdown = (limit: number) => driftMarkdown(drift, { limit, at: new Date(now()) });
  if (options.format === "json") print(`${JSON.stringify(drift, null, 2)}\n`);
  else print(options.format === "markdown" ? `${markdown(Infinity)}\n` : driftText(drift, style));
  const written = await report(forge, drift, markdown);
  if (written?.written === false) warn(`could not update the drift issue: ${written.reason}`);
  const is = (status: StackDrift["answer"]) => results.some((stack) => stack.answer === status);
  if (is("unseen")) exitWith(4);
  else if (is("differs")) exitWith(3);
}

/** Updates the drift issue. Leaves it unchanged if no drift was found but a stack could not be checked. */
async function report(forge: Forge | undefined, drift: Drift, markdown: (limit: number) => string) {
  const differs = drift.stacks.some(({ answer }) => answer === "differs");
  if (!differs && drift.stacks.some(({ answer }) => answer === "unseen")) return undefined;
  return forge?.reportDrift({ title: driftHeadline(drift), text: differs ? markdown(forge.limit) : undefined });
}
