/** Generates docs/reference/options: one page per section of the model, and the pages for rules, presets and environment variables. */
import * as z from "zod";
import { describeImpact } from "../kit/impact.ts";
import { describeOption } from "../kit/inactive-options.ts";
import { snakeCase, wirePath } from "../kit/naming.ts";
import {
  defaultOf,
  isOptional,
  listOptions,
  rangeOf,
  sectionDetails,
  typeOf,
  unwrap,
  type OptionNode,
} from "../kit/walk.ts";
import type { Rule } from "../rules/rule.ts";

const notice = "<!-- Generated from schema/ by `npm run generate`. Edit the schema, not this page. -->\n\n";

/** Returns a page with a table of all options in `schema`, which is located at `path`. */
export function sectionPage(schema: z.core.$ZodType, path: readonly string[]): string {
  const inner = unwrap(schema);
  const details = inner instanceof z.ZodObject ? sectionDetails.get(inner) : undefined;
  const heading = `# ${details?.title ?? snakeCase(path.at(-1) ?? "")}\n\n${details === undefined ? "" : describeOption(details, bold)}\n\n`;
  return `${notice}${heading}${optionTable(listEffectiveOptions(schema, path))}`;
}

/** Lists the options that the reference shows. */
export function listEffectiveOptions(schema: z.core.$ZodType, path: readonly string[] = []): OptionNode[] {
  return listOptions(schema, path).filter(({ details }) => details.retired === undefined);
}

export function sectionPageName(section: string): string {
  return `${snakeCase(section).replaceAll("_", "-")}.md`;
}

/** Three columns, so that the descriptions stay readable on a narrow page. */
function optionTable(options: readonly OptionNode[]): string {
  const rows = options.map((option) => [
    `\`${optionName(option)}\``,
    defaultText(option),
    // The facts include the impact.
    `${describeOption({ ...option.details, impact: "none" }, bold)} ${factsText(option)}`,
  ]);
  return table(["Option", "Default", "Description"], rows);
}

function factsText(option: OptionNode): string {
  const { unit, apply, impact, secret, env = [], since = "" } = option.details;
  const facts = {
    Type: typeOf(option.schema),
    Range: rangeText(option),
    Unit: unit ?? "",
    "Apply mode": apply,
    Impact: describeImpact(impact),
    Environment: env.map((name) => `\`${name}\``).join(", "),
    Since: since,
  };
  const sentences = Object.entries(facts).flatMap(([name, value]) => (value === "" ? [] : [`_${name}:_ ${value}.`]));
  return [...sentences, ...(secret === true ? [bold("Secret.")] : [])].join(" ");
}

/** Returns the option's snake_case path. `[]` stands for a list index and `*` for a map key. */
function optionName(option: OptionNode): string {
  return wirePath(option.path).replaceAll(".[]", "[]");
}

function defaultText(option: OptionNode): string {
  const value = defaultOf(option.schema);
  if (value !== undefined) return `\`${JSON.stringify(value)}\``;
  return isOptional(option.schema) ? "none" : "required";
}

function rangeText(option: OptionNode): string {
  const range = rangeOf(option.schema);
  if (range === undefined) return "";
  if (range.min !== undefined && range.max !== undefined) return `${range.min} to ${range.max}`;
  return range.min === undefined ? `at most ${range.max ?? ""}` : `at least ${range.min}`;
}

export function rulesPage(rules: readonly Pick<Rule<never>, "id" | "severity" | "description">[]): string {
  const rows = rules.map((rule) => [`\`${rule.id}\``, rule.severity, rule.description]);
  return `${notice}# Rules\n\nThese validation rules check combinations of options. An error rejects the spec. A warning is printed, and the deployment continues.\n\n${table(["Rule", "Severity", "Description"], rows)}`;
}

/** Returns the page of environment variables that override a node's config file. */
export function environmentPage(options: readonly OptionNode[]): string {
  const rows = options.flatMap((option) =>
    (option.details.env ?? []).map((name) => [
      `\`${name}\``,
      `\`${optionName(option)}\``,
      typeOf(option.schema),
      describeOption(option.details, bold),
    ]),
  );
  rows.sort((a, b) => ((a[0] ?? "") < (b[0] ?? "") ? -1 : 1));
  return `${notice}# Environment variables\n\nEnvironment variables override a node's config file. For the admin token and the join token, a variable also overrides the alternative option: \`QUORUMKIT_ADMIN_TOKEN\` overrides \`security.admin_token_file\`, with a warning if the tokens differ.\n\n${table(["Variable", "Option", "Type", "Description"], rows)}`;
}

export function presetsPage(
  groups: readonly { title: string; presets: readonly (readonly [string, unknown])[] }[],
): string {
  const body = groups.map(({ title, presets }) => {
    const parts = presets.map(
      ([name, values]) => `### ${name}\n\n\`\`\`json\n${JSON.stringify(values, null, 2)}\n\`\`\`\n`,
    );
    return `## ${title}\n\n${parts.join("\n")}`;
  });
  return `${notice}# Presets\n\nPresets are named sets of defaults. Values are merged in this order, and later ones take precedence: the schema's defaults, \`system\`, \`preset\`, \`size\`, and the stack file.\n\n${body.join("\n")}`;
}

export function indexPage(pages: readonly (readonly [file: string, title: string])[]): string {
  const list = pages.map(([file, title]) => `- [${title}](${file})`).join("\n");
  return `${notice}# Option reference\n\nThese pages list every option of the cluster spec and the node config. Stack files use the snake_case names shown here, and TypeScript uses camelCase.\n\nThe apply mode shows how a change reaches a running cluster:\n\n- **hot**: The nodes reload the option without a restart.\n- **rolling**: The nodes restart one at a time, the leader last.\n- **restart**: The nodes restart one at a time, but they must all have the same value, so requests can fail until the last one has restarted.\n- **migrate**: The change requires a data migration. \`pulumi up\` rejects it. [Move the data](../../move.md) to a new stack instead.\n\nThe impact shows which changes delete or hide data, lock clients out, or weaken a protection. [Previews report them](../../pull-requests.md#impacts), and warn if you set an option that applies only to a different target. [Retired options](../../migration.md#retired-options) are still accepted, but are not listed here.\n\n${list}\n`;
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.map(escapeCell).join(" | ")} |\n`;
  return line(head) + line(head.map(() => "---")) + rows.map(line).join("");
}

function bold(text: string): string {
  return `**${text}**`;
}

function escapeCell(text: string): string {
  return text.replaceAll("|", "\\|").replaceAll("\n", " ");
}
