/** Renders terminal output. Nothing is truncated, because users come here for what a comment omits. */
import { block, type Style } from "../../options.ts";
import {
  type Drift,
  sortByVerdict,
  type Preview,
  type StackDrift,
  type StackPreview,
  type Verdict,
} from "../report.ts";
import { sanitize } from "./escape.ts";
import {
  describeNamed,
  describeResource,
  maxMinorNames,
  isQuiet,
  getReasonLines,
  listNames,
  type TextFormatter,
  formatVerdict,
  sourceOfTruthLabels,
} from "./phrases.ts";

type Colour = Parameters<Style>[0];

const colours: Readonly<Record<Verdict, Colour>> = {
  failed: "red",
  refused: "red",
  unknown: "red",
  "deletes-data": "red",
  "revokes-access": "red",
  "interrupts-writes": "red",
  "restarts-nodes": "yellow",
  "rolls-nodes": "yellow",
  hot: "green",
  nothing: "green",
};

const statusLabels: Readonly<Record<StackDrift["answer"], [Colour, string]>> = {
  differs: ["yellow", "drift detected"],
  unseen: ["red", "could not be checked"],
  same: ["green", "no drift"],
};

const noStack = "No stacks found. Create one with `pulumi stack init NAME`.";

const show: TextFormatter = (text) => sanitize(text);

/** Renders a preview, worst stack first. */
export function previewText({ stacks, untouched, skipped }: Preview, style: Style): string {
  const title = (stack: StackPreview) =>
    `${style("bold", show(stack.stack))}: ${style(colours[stack.verdict], formatVerdict(stack, undefined))}`;
  const ordered = sortByVerdict(stacks);
  const rest = [
    ...ordered.filter(isQuiet).map(title),
    ...(untouched.length === 0
      ? []
      : [`Not affected by the changed files: ${listNames(untouched, maxMinorNames, show)}`]),
    ...(skipped.length === 0 ? [] : [`Skipped, not found in the backend: ${listNames(skipped, maxMinorNames, show)}`]),
  ];
  return join([
    ...ordered.filter((stack) => !isQuiet(stack)).map((stack) => [title(stack), ...renderDetails(stack, style)]),
    rest.length > 0 ? rest : ordered.length > 0 ? [] : [noStack],
  ]);
}

/** Renders a drift report, drifted stacks first. */
export function driftText({ stacks }: Drift, style: Style): string {
  if (stacks.length === 0) return join([[noStack]]);
  return join(
    stacks.map(({ stack, answer, reason, differences }) => [
      `${style("bold", show(stack))}: ${style(...statusLabels[answer])}`,
      ...(answer === "same" ? [] : indent(getReasonLines({ reason }))),
      ...differences.flatMap(({ resource, kind, what, right, remedy }) =>
        block(`  ${show(resource)} (${show(kind)}): ${show(what)}`, [
          `  source of truth: ${sourceOfTruthLabels[right]}`,
          `  ${style("cyan", show(remedy))}`,
        ]),
      ),
    ]),
  );
}

function renderDetails(stack: StackPreview, style: Style): string[] {
  const { options, resources, order, alerts, dashboards, warnings, unchecked } = stack;
  const changes = [
    ...resources.map((resource) => describeResource(resource, show)),
    ...Object.entries({ alerts, dashboards })
      .map(([title, names]) => [title, describeNamed(names, Infinity, show)] as const)
      .filter(([, text]) => text !== "")
      .map((parts) => parts.join(" ")),
  ];
  const lines = [
    ...warnings.map((warning) => `${style("yellow", "warning")}: ${show(warning)}`),
    ...getReasonLines(stack),
    ...block(
      "Options:",
      options.flatMap(({ option, before, after, effect, nodes }) => [
        `${show(option)}: ${show(before)} -> ${show(after)}`,
        style("dim", `  ${effect === "" ? "" : `${show(effect)}; `}${listNames(nodes, Infinity, show)}`),
      ]),
    ),
    ...block(
      "Rollout order:",
      order.map((step, index) => `${index + 1}. ${show(step)}`),
    ),
    ...block("Resource changes:", changes),
    ...block("Not checked:", unchecked.map(show)),
  ];
  return indent(lines);
}

function indent(lines: readonly string[]): string[] {
  return lines.map((line) => (line === "" ? "" : `  ${line}`));
}

function join(paragraphs: readonly (readonly string[])[]): string {
  return `${paragraphs
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join("\n"))
    .join("\n\n")}\n`;
}
