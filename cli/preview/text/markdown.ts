/** Renders Markdown for comments, step summaries and issues. */
import {
  type Commits,
  type Drift,
  sortByVerdict,
  type OptionChange,
  type Preview,
  type StackDrift,
  type StackPreview,
  verdictTitles,
} from "../report.ts";
import { compose, list, paragraph, type Section, table } from "./blocks.ts";
import { code, codeBlock, formatName, formatHtmlName, sentence, sanitize } from "./escape.ts";
import {
  formatBasis,
  commonBasis,
  describeCommits,
  describeNamed,
  describeResource,
  driftHeadline,
  maxMinorNames,
  headline,
  isQuiet,
  getReasonLines,
  listNames,
  formatVerdict,
  sourceOfTruthLabels,
} from "./phrases.ts";

/** Maximum displayed lengths of names, values, sentences and Pulumi output. Of the values, only certificates are longer. */
const maxLengths = { name: 60, option: 300, value: 600, sentence: 4000, block: 4000 };
const maxNamesPerLine = 20;

const codeName = (name: string): string => code(name, maxLengths.name);
const plainName = (name: string): string => formatName(name, maxLengths.name);
const prose = (text: string): string => sentence(text, maxLengths.sentence);

/** Renders a comment with every verdict and as many details as fit. */
export function previewMarkdown(preview: Preview, { limit }: { limit: number }): string {
  const stacks = sortByVerdict(preview.stacks);
  const [first, ...others] = stacks.filter((stack) => !isQuiet(stack));
  // Use the single-stack layout only if the headline names that stack.
  const alone = first !== undefined && others.length === 0 && (stacks.length === 1 || first.verdict !== "nothing");
  const sections = alone ? [singleStackSection(first)] : multiStackSections(stacks, limit);
  return compose({ top: renderHeader(stacks), sections, end: renderFooter(preview) }, limit, (names) =>
    describeOmitted(names, "--stack NAME"),
  );
}

/** Returns the text for a failure of the command itself. The error may be untrusted, so only the log shows it. */
export function abortedPreview(commits: Commits): { title: string; text: string } {
  const why = "The command exited before it reached a verdict for any stack. See the job log for the cause.";
  const text = ["**The preview failed**.", ...paragraph(why), ...paragraph(describeCommits(commits, formatName))].join(
    "",
  );
  return { title: verdictTitles.failed, text };
}

export function driftMarkdown(drift: Drift, { limit, at }: { limit: number; at: Date }): string {
  const withStatus = (status: StackDrift["answer"]) => drift.stacks.filter((stack) => stack.answer === status);
  const unchecked = withStatus("unseen").map(({ stack, reason }) => `${codeName(stack)}: ${prose(reason)}`);
  const same = withStatus("same").map(({ stack }) => stack);
  const top = `**${driftHeadline(drift, plainName)}**.\n\nLast checked: ${at.toISOString().slice(0, 16).replace("T", " ")} UTC.`;
  const sections = [
    ...withStatus("differs").map((stack) => ({
      name: `drift of ${codeName(stack.stack)}`,
      pieces: renderDifferences(stack),
    })),
    { name: "unchecked stacks", pieces: list("Could not be checked:", unchecked) },
  ];
  const end = [
    ...paragraph(same.length === 0 ? "" : `No drift: ${listNames(same, maxNamesPerLine, codeName)}.`),
    ...paragraph(describeCommits(drift.commits, formatName)),
  ].join("");
  return compose({ top, sections, end }, limit, (names) => describeOmitted(names, "--drift --stack NAME"));
}

function renderHeader(stacks: readonly StackPreview[]): string {
  const common = commonBasis(stacks);
  return `**${headline({ stacks }, plainName)}**${common === undefined ? "" : `, ${common}`}.`;
}

/** Renders one line for the unchanged stacks, followed by the commits. */
function renderFooter({ stacks, untouched, skipped, commits }: Preview): string {
  const common = commonBasis(stacks);
  const quiet = stacks.length === 1 ? [] : stacks.filter(isQuiet);
  const parts = [...new Set(quiet.map((stack) => formatVerdict(stack, common)))].map((verdict) => {
    const names = quiet.filter((stack) => formatVerdict(stack, common) === verdict).map(({ stack }) => stack);
    return `${listNames(names, 10 * maxNamesPerLine, codeName)}: ${verdict}.`;
  });
  const others = listNames(untouched, maxMinorNames, codeName);
  if (others !== "") parts.push(`${others}: not affected by the changed files.`);
  if (skipped.length > 0)
    parts.push(`${listNames(skipped, maxMinorNames, codeName)}: skipped, not found in the backend.`);
  return [...paragraph(parts.join(" ")), ...paragraph(describeCommits(commits, formatName))].join("");
}

function describeOmitted(names: readonly string[], options: string): string {
  const what = listNames(names, 3, (name) => name);
  return `Truncated to fit the size limit. Omitted: ${what}. For the full report, see the job summary or run \`npx quorumkit preview ${options}\`.`;
}

function singleStackSection(stack: StackPreview): Section {
  const [why = ""] = getReasonLines(stack);
  const warnings = stack.warnings.map((warning) => `**Warning**: ${prose(warning)}`);
  return { name: "details", pieces: [...paragraph(prose(why)), ...list("", warnings), ...renderDetails(stack)] };
}

function multiStackSections(stacks: readonly StackPreview[], limit: number): Section[] {
  const notable = stacks.filter((stack) => !isQuiet(stack));
  const common = commonBasis(stacks);
  const renderVerdicts = (maxLength: number) =>
    list(
      "",
      notable.map((stack) => {
        const [why = ""] = getReasonLines(stack);
        const warnings = stack.warnings.map((warning) => `\n  - **Warning**: ${sentence(warning, maxLength)}`);
        const verdict = `**${plainName(stack.stack)}: ${verdictTitles[stack.verdict]}**${formatBasis(stack, common)}.`;
        return `${`${verdict} ${sentence(why, maxLength)}`.trimEnd()}${warnings.join("")}`;
      }),
    );
  // Truncate sentences until half of the limit remains for the details, which repeat the long sentences.
  const maxLength = [400, 200, 100, 50].find((length) => renderVerdicts(length).join("").length <= limit / 2) ?? 0;
  return [
    { name: "verdicts", pieces: renderVerdicts(maxLength) },
    ...notable.map((stack) => ({
      name: `details of ${codeName(stack.stack)}`,
      summary: `${formatHtmlName(stack.stack, maxLengths.name)}: ${verdictTitles[stack.verdict]}`,
      pieces: [
        ...[...getReasonLines(stack).slice(0, 1), ...stack.warnings]
          .filter((text) => sanitize(text).length > maxLength)
          .flatMap((text) => paragraph(prose(text))),
        ...renderDetails(stack),
      ],
    })),
  ];
}

/** Renders everything below the reason's first line and the warnings, most disruptive first. */
function renderDetails(stack: StackPreview): string[] {
  const { options, resources, order, alerts, dashboards, unchecked } = stack;
  const [, ...rest] = getReasonLines(stack);
  const changes = [
    ["Resources", resources.map((resource) => describeResource(resource, codeName)).join("; ")],
    ["Alerts", describeNamed(alerts, maxNamesPerLine, codeName)],
    ["Dashboards", describeNamed(dashboards, maxNamesPerLine, codeName)],
  ].filter(([, text]) => text !== "");
  return [
    ...paragraph(rest.length === 0 ? "" : codeBlock(rest.join("\n"), maxLengths.block)),
    ...table(["Option", "Before", "After", "Effect", "Nodes"], options.map(optionRow)),
    ...list("Rollout order:", order.map(prose), { numbered: true }),
    ...changes.flatMap((change) => paragraph(`${change.join(": ")}.`)),
    ...list("Not checked:", unchecked.map(prose)),
  ];
}

function optionRow({ option, before, after, effect, nodes }: OptionChange): string[] {
  const [old, now] = showDifference(sanitize(before), sanitize(after));
  const values = [old, now].map((value) => code(value, maxLengths.value));
  return [code(option, maxLengths.option), ...values, prose(effect), listNames(nodes, maxNamesPerLine, plainName)];
}

/** Trims two long values to start near their first difference. */
function showDifference(before: string, after: string): [string, string] {
  let same = 0;
  while (same < before.length && before[same] === after[same]) same += 1;
  const from = Math.max(before.length, after.length) <= maxLengths.value || same < maxLengths.value / 2 ? 0 : same - 10;
  const show = (text: string) => (from === 0 ? text : `…${text.slice(from).replace(/^[\udc00-\udfff]/, "")}`);
  return [show(before), show(after)];
}

function renderDifferences({ stack, reason, differences }: StackDrift): string[] {
  const rows = differences.map(({ resource, kind, what, right, remedy }) => [
    `${codeName(resource)} (${codeName(kind)})`,
    prose(what),
    sourceOfTruthLabels[right],
    prose(remedy),
  ]);
  return [
    ...paragraph([`**${plainName(stack)}**`, ...(reason === "" ? [] : [prose(reason)])].join(": ")),
    ...table(["Resource", "Difference", "Source of truth", "Fix"], rows),
  ];
}
