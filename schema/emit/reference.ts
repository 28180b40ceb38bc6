/** Generates docs/reference/options: one page per section of the model, and the pages for rules, presets and environment variables. */
import { z } from "zod";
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
import { firstRelease } from "./json-schema.ts";

const notice = "<!-- Generated from schema/ by `npm run generate`. Edit the schema, not this page. -->\n\n";

/** Returns a page with a table of all options in `schema`, which is located at `path`. */
export function sectionPage(schema: z.core.$ZodType, path: readonly string[]): string {
  const inner = unwrap(schema);
  const details = inner instanceof z.ZodObject ? sectionDetails.get(inner) : undefined;
  const heading = `# ${details?.title ?? snakeCase(path.at(-1) ?? "")}\n\n${details === undefined ? "" : describeOption(details, bold)}\n\n`;
  return `${notice}${heading}${optionTable(listOptions(schema, path))}`;
}

/** The index page explains the Apply column. */
function optionTable(options: readonly OptionNode[]): string {
  const rows = options.map((option) =>
    [
      `\`${optionName(option)}\``,
      typeOf(option.schema),
      defaultText(option),
      rangeText(option),
      option.details.apply,
      `${describeOption(option.details, bold)}${option.details.unit === undefined ? "" : ` Unit: ${option.details.unit}.`}${option.details.secret === true ? " **Secret.**" : ""}${(option.details.env ?? []).length === 0 ? "" : ` Variables: ${(option.details.env ?? []).map((name) => `\`${name}\``).join(", ")}.`}`,
      option.details.since ?? firstRelease,
    ].map(escapeCell),
  );
  return table(["Option", "Type", "Default", "Range", "Apply", "Meaning", "Since"], rows);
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
  const rows = rules.map((rule) => [`\`${rule.id}\``, rule.severity, rule.description].map(escapeCell));
  return `${notice}# Rules\n\nAn error refuses the spec; a warning is printed and the plan goes on. A rule about a planned option refuses only where that option is set, and warns of nothing.\n\n${table(["Rule", "Severity", "Meaning"], rows)}`;
}

/** Returns the page of environment variables that override a node's config file. */
export function environmentPage(options: readonly OptionNode[]): string {
  const rows = options.flatMap((option) =>
    (option.details.env ?? []).map((name) =>
      [`\`${name}\``, `\`${optionName(option)}\``, typeOf(option.schema), describeOption(option.details, bold)].map(
        escapeCell,
      ),
    ),
  );
  rows.sort((a, b) => ((a[0] ?? "") < (b[0] ?? "") ? -1 : 1));
  return `${notice}# Environment variables\n\nA variable takes precedence over the config file. For the admin token and the join token this includes the other form: \`QUORUMKIT_ADMIN_TOKEN\` overrides \`security.admin_token_file\`, with a warning if the tokens differ.\n\n${table(["Variable", "Option", "Type", "Meaning"], rows)}`;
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
  return `${notice}# Presets\n\nLater layers win: schema defaults, system, preset, size, then the stack file.\n\n${body.join("\n")}`;
}

export function indexPage(pages: readonly (readonly [file: string, title: string])[]): string {
  const list = pages.map(([file, title]) => `- [${title}](${file})`).join("\n");
  return `${notice}# Reference\n\nWhat a change to an option does to a running node (column Apply):\n\n- **hot**: taken over by a reload, nothing restarts;\n- **rolling**: nodes restart one at a time, the leader last;\n- **restart**: all nodes stop first;\n- **migrate**: data has to be moved; \`pulumi up\` refuses it and names the procedure.\n\nAn option that is marked **Planned** is checked, and nothing acts on it yet. Where it differs from its default, previews, \`quorumkit validate\` and nodes warn of it. Previews warn too where an option is set that only another target acts on.\n\n${list}\n`;
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |\n`;
  return line(head) + line(head.map(() => "---")) + rows.map(line).join("");
}

function bold(text: string): string {
  return `**${text}**`;
}

function escapeCell(text: string): string {
  return text.replaceAll("|", "\\|").replaceAll("\n", " ");
}
