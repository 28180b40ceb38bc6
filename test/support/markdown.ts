/** Reads the commands and examples of a documentation page, so that tests run exactly what users copy. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./toolchain.ts";

/** An `sh` code block of a page. */
export interface Step {
  /** The nearest heading above the block. */
  heading: string;
  commands: string;
  /** The next code block under the same heading, if its language is `text` or `json`. */
  output?: string;
}

/** Matches a heading, or a fenced code block, which is indented if it is in a list. */
const headingOrBlock = /^#+ (?<title>[^\n]*)|^(?<indent> *)```(?<language>\w*)\n(?<body>.*?)^\k<indent>```$/gms;

function dedent(body: string, indent: string): string {
  return body.replaceAll(new RegExp(`^${indent}`, "gm"), "");
}

export function parseSteps(markdown: string): Step[] {
  const steps: Step[] = [];
  let heading = "";
  let previous: Step | undefined;
  for (const { groups = {} } of markdown.matchAll(headingOrBlock)) {
    const { title, indent = "", language, body = "" } = groups;
    const text = dedent(body, indent);
    heading = title ?? heading;
    if (previous !== undefined && (language === "text" || language === "json")) previous.output = text;
    previous = language === "sh" ? { heading, commands: text } : undefined;
    if (previous !== undefined) steps.push(previous);
  }
  return steps;
}

/** @param page relative to the repository */
export function readSteps(page: string): Step[] {
  return parseSteps(readFileSync(join(root, page), "utf8"));
}

/**
 * Returns the content of each `sh` code block.
 * @param page relative to the repository
 */
export function readShellBlocks(page: string): string[] {
  return readSteps(page).map(({ commands }) => commands);
}

/** Returns the first code block of a page in docs/ that is in a language and contains a string. */
export function findCodeBlock(page: string, language: string, part = ""): string {
  for (const { groups = {} } of readFileSync(join(root, "docs", `${page}.md`), "utf8").matchAll(headingOrBlock)) {
    const text = dedent(groups["body"] ?? "", groups["indent"] ?? "");
    if (groups["language"] === language && text.includes(part)) return text;
  }
  assert.fail(`docs/${page}.md has no ${language} block with "${part}"`);
}

/** Returns the first `sh` block of a page in docs/ that contains a string. */
export function findCommands(page: string, part: string): string {
  return findCodeBlock(page, "sh", part);
}

/** Whether a page shows this whole output. Whitespace is ignored, and `...` on the page stands for any text. */
export function matchesOutput(shown: string, actual: string): boolean {
  const compact = (text: string) => text.replaceAll(/\s/g, "");
  const parts = shown.split("...").map((part) => compact(part).replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&"));
  return new RegExp(`^${parts.join(".*")}$`).test(compact(actual));
}
