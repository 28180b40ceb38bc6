/** Markdown helpers for the generated reference pages. */
export { table as formatTable } from "@quorumkit/schema/internal/emit/reference.ts";

/** Joins the blocks of a page, below a notice that names its source. */
export function formatPage(source: string, blocks: readonly string[]): string {
  const notice = `<!-- Generated from ${source} by \`npm run generate\`. Edit the source, not this page. -->`;
  return `${[notice, ...blocks.map((block) => block.trimEnd()).filter((block) => block !== "")].join("\n\n")}\n`;
}

export function code(text: string): string {
  return `\`${text}\``;
}
