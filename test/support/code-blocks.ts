/** Reads the examples of a documentation page that are not commands. For commands, see markdown.ts. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./toolchain.ts";

/** Returns the first code block of a page in docs/ that is in a language and contains a string. */
export function findCodeBlock(page: string, language: string, part: string): string {
  const markdown = readFileSync(join(root, "docs", `${page}.md`), "utf8");
  const blocks = markdown.matchAll(new RegExp(`^( *)\`\`\`${language}\\n(.*?)^\\1\`\`\`$`, "gms"));
  const block = Array.from(blocks, ([, indent, body = ""]) => body.replaceAll(new RegExp(`^${indent}`, "gm"), "")).find(
    (text) => text.includes(part),
  );
  assert.ok(block !== undefined, `docs/${page}.md has no ${language} block with "${part}"`);
  return block;
}
