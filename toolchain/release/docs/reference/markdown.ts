/** Markdown helpers for the generated reference pages. */
import { escapeCell, table } from "@quorumkit/schema/internal/emit/reference.ts";

/** Joins the blocks of a page, below a notice that names its source. */
export function formatPage(source: string, blocks: readonly string[]): string {
  const notice = `<!-- Generated from ${source} by \`npm run generate\`. Edit the source, not this page. -->`;
  return `${[notice, ...blocks.map((block) => block.trimEnd()).filter((block) => block !== "")].join("\n\n")}\n`;
}

export function formatTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return table(
    head,
    rows.map((row) => row.map(escapeCell)),
  );
}

export function code(text: string): string {
  return `\`${text}\``;
}
