/** Renders Markdown for comments, step summaries and issues. */
import {
  type Commits,
  type Drift,
  inOrder,
  type OptionChange,
  type Preview,
  type StackDrift,
  type StackPreview,
  titles,
} from "../report.ts";
import { compose, list, paragraph, type Section, table } from "./blocks.ts";
import { code, codeBlock, named, namedInHtml, sentence, visible } from "./escape.ts";
import {
  basisOf,
  commonBasis,
  describeCommits,
  describeNamed,
  describeResource,
  driftHeadline,
  fewNames,
  headline,
  isQuiet,
  linesOfReason,
  listNames,
  verdictOf,
  whoIsRight,
} from "./words.ts";

/** Maximum displayed lengths of names, values, sentences and Pulumi output. */
const longest = { name: 60, value: 80, sentence: 1000, block: 4000 };
const manyNames = 20;

const codeName = (name: string): string => code(name, longest.name);
const plainName = (name: string): string => named(name, longest.name);
const say = (text: string): string => sentence(text, longest.sentence);

/** Renders a comment with every verdict and as many details as fit. */
export function previewMarkdown(preview: Preview, { limit }: { limit: number }): string {
  const stacks = inOrder(preview.stacks);
  const [first, ...others] = stacks.filter((stack) => !isQuiet(stack));
  // Use the single-stack layout only if the headline names that stack.
  const alone = first !== undefined && others.length === 0 && (stacks.length === 1 || first.verdict !== "nothing");
  const sections = alone ? [aloneSection(first)] : severalSections(stacks, limit);
  return compose({ top: topOf(stacks), sections, end: endOf(preview) }, limit, (names) =>
    leftOut(names, "--stack NAME"),
  );
}

/** Returns the text for a failure of the command itself. The error may be untrusted, so only the log shows it. */
export function brokenOff(commits: Commits): { title: string; text: string } {
  const why = "It ended before any stack had a verdict: the log of the job says why.";
  const text = ["**The preview failed**.", ...paragraph(why), ...paragraph(describeCommits(commits, named))].join("");
  return { title: titles.failed, text };
}

/** Renders the issue about drifted stacks. */
export function driftMarkdown(drift: Drift, { limit, at }: { limit: number; at: Date }): string {
  const of = (answer: StackDrift["answer"]) => drift.stacks.filter((stack) => stack.answer === answer);
  const unseen = of("unseen").map(({ stack, reason }) => `${codeName(stack)}: ${say(reason)}`);
  const same = of("same").map(({ stack }) => stack);
  const top = `**${driftHeadline(drift, plainName)}**.\n\nLast look: ${at.toISOString().slice(0, 16).replace("T", " ")} UTC.`;
  const sections = [
    ...of("differs").map((stack) => ({
      name: `differences of ${codeName(stack.stack)}`,
      pieces: differencesOf(stack),
    })),
    { name: "stacks that nobody could look at", pieces: list("Nobody could look at:", unseen) },
  ];
  const end = [
    ...paragraph(same.length === 0 ? "" : `As recorded: ${listNames(same, manyNames, codeName)}.`),
    ...paragraph(describeCommits(drift.commits, named)),
  ].join("");
  return compose({ top, sections, end }, limit, (names) => leftOut(names, "--drift --stack NAME"));
}

function topOf(stacks: readonly StackPreview[]): string {
  const common = commonBasis(stacks);
  return `**${headline({ stacks }, plainName)}**${common === undefined ? "" : `, ${common}`}.`;
}

/** Renders one line for the unchanged stacks, followed by the commits. */
function endOf({ stacks, untouched, skipped, commits }: Preview): string {
  const common = commonBasis(stacks);
  const quiet = stacks.length === 1 ? [] : stacks.filter(isQuiet);
  const parts = [...new Set(quiet.map((stack) => verdictOf(stack, common)))].map((verdict) => {
    const names = quiet.filter((stack) => verdictOf(stack, common) === verdict).map(({ stack }) => stack);
    return `${listNames(names, 10 * manyNames, codeName)}: ${verdict}.`;
  });
  const others = listNames(untouched, fewNames, codeName);
  if (others !== "") parts.push(`${others}: not touched by the changed files.`);
  if (skipped.length > 0)
    parts.push(`${listNames(skipped, fewNames, codeName)}: not in the backend, so not previewed.`);
  return [...paragraph(parts.join(" ")), ...paragraph(describeCommits(commits, named))].join("");
}

function leftOut(names: readonly string[], options: string): string {
  const what = listNames(names, 3, (name) => name);
  return `Left out from here on, for want of room: ${what}. It is all in the step summary of the job, and \`npx quorumkit preview ${options}\` prints it.`;
}

function aloneSection(stack: StackPreview): Section {
  const [why = ""] = linesOfReason(stack);
  const warnings = stack.warnings.map((warning) => `**Warning**: ${say(warning)}`);
  return { name: "details", pieces: [...paragraph(say(why)), ...list("", warnings), ...detailsOf(stack)] };
}

function severalSections(stacks: readonly StackPreview[], limit: number): Section[] {
  const telling = stacks.filter((stack) => !isQuiet(stack));
  const verdict = verdictItem(stacks);
  const inSight = (room: number) =>
    list(
      "",
      telling.map((stack) => {
        const [why = ""] = linesOfReason(stack);
        const warnings = stack.warnings.map((warning) => `\n  - **Warning**: ${sentence(warning, room)}`);
        return `${`${verdict(stack)} ${sentence(why, room)}`.trimEnd()}${warnings.join("")}`;
      }),
    );
  // Truncate sentences until half of the limit remains for the details, which repeat the long sentences.
  const room = [400, 200, 100, 50].find((length) => inSight(length).join("").length <= limit / 2) ?? 0;
  return [
    { name: "verdicts", pieces: inSight(room) },
    ...telling.map((stack) => ({
      name: `details of ${codeName(stack.stack)}`,
      summary: `${namedInHtml(stack.stack, longest.name)}: ${titles[stack.verdict]}`,
      pieces: [
        ...[...linesOfReason(stack).slice(0, 1), ...stack.warnings]
          .filter((text) => visible(text).length > room)
          .flatMap((text) => paragraph(say(text))),
        ...detailsOf(stack),
      ],
    })),
  ];
}

/** Returns a formatter for `**prod: rolls nodes**.` */
function verdictItem(stacks: readonly StackPreview[]): (stack: StackPreview) => string {
  const common = commonBasis(stacks);
  return (stack) => `**${plainName(stack.stack)}: ${titles[stack.verdict]}**${basisOf(stack, common)}.`;
}

/** Renders everything below the reason's first line and the warnings, most disruptive first. */
function detailsOf(stack: StackPreview): string[] {
  const { options, resources, order, alerts, dashboards, unchecked } = stack;
  const [, ...rest] = linesOfReason(stack);
  const changes = [
    ["Resources", resources.map((resource) => describeResource(resource, codeName)).join("; ")],
    ["Alerts", describeNamed(alerts, manyNames, codeName)],
    ["Dashboards", describeNamed(dashboards, manyNames, codeName)],
  ].filter(([, text]) => text !== "");
  return [
    ...paragraph(rest.length === 0 ? "" : codeBlock(rest.join("\n"), longest.block)),
    ...table(["Option", "Before", "After", "What it does", "Nodes"], options.map(optionRow)),
    ...list("What happens, one after the other:", order.map(say), { numbered: true }),
    ...changes.flatMap((change) => paragraph(`${change.join(": ")}.`)),
    ...list("What could not be checked:", unchecked.map(say)),
  ];
}

function optionRow({ option, before, after, effect, nodes }: OptionChange): string[] {
  const [old, now] = showDifference(visible(before), visible(after));
  const values = [old, now].map((value) => code(value, longest.value));
  return [codeName(option), ...values, say(effect), listNames(nodes, manyNames, plainName)];
}

/** Trims two long values to start near their first difference. */
function showDifference(before: string, after: string): [string, string] {
  let same = 0;
  while (same < before.length && before[same] === after[same]) same += 1;
  const from = Math.max(before.length, after.length) <= longest.value || same < longest.value / 2 ? 0 : same - 10;
  const show = (text: string) => (from === 0 ? text : `…${text.slice(from).replace(/^[\udc00-\udfff]/, "")}`);
  return [show(before), show(after)];
}

function differencesOf({ stack, reason, differences }: StackDrift): string[] {
  const rows = differences.map(({ resource, kind, what, right, remedy }) => [
    `${codeName(resource)} (${codeName(kind)})`,
    say(what),
    whoIsRight[right],
    say(remedy),
  ]);
  return [
    ...paragraph([`**${plainName(stack)}**`, ...(reason === "" ? [] : [say(reason)])].join(": ")),
    ...table(["Resource", "What differs", "Who is right", "What to do"], rows),
  ];
}
