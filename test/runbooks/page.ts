/** Extracts the commands and queries of a runbook verbatim. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";

const folder = join(import.meta.dirname, "..", "..", "docs", "runbooks");

export interface Block {
  section: string;
  /** Offset in the page. */
  at: number;
  language: "sh" | "promql";
  text: string;
}

interface Page {
  text: string;
  blocks: readonly Block[];
}

export async function readPage(name: string): Promise<Page> {
  const text = await readFile(join(folder, `${name}.md`), "utf8");
  const blocks = [...text.matchAll(/^ *```(sh|promql)\n([\s\S]*?)^ *```$/gm)].map(
    ({ index: at, 1: language, 2: block = "" }) => ({
      at,
      section: /^## (.*)$/gm.exec(text.slice(text.lastIndexOf("\n## ", at)))?.[1] ?? "",
      language: language as Block["language"],
      text: block.replaceAll(/^ +/gm, ""),
    }),
  );
  return { text, blocks };
}

/** Returns a phrase's offset in a page, ignoring line breaks, or -1 if it is absent. */
export function findPhrase(phrase: string, text: string): number {
  const pattern = phrase.split(" ").map((word) => word.replaceAll(/[^\w]/g, String.raw`\$&`));
  return new RegExp(pattern.join("\\s+")).exec(text)?.index ?? -1;
}
