/** Reads the structure of the manual from its Markdown files. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

interface Section {
  title: string;
  pages: { title: string; path: string }[];
}

/** Returns the anchor that GitHub gives a heading, so that links work there and on the site. */
export function slugify(heading: string): string {
  return heading
    .trim()
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, "")
    .replaceAll(" ", "-");
}

/** Returns the sections of the index page, each with the pages that its list items begin with. */
export function readIndex(docs: string): Section[] {
  const [, ...sections] = readFileSync(join(docs, "README.md"), "utf8").split(/^## /m);
  return sections.map((section) => ({
    title: section.slice(0, section.indexOf("\n")),
    pages: [...section.matchAll(/^- \[(.+?)\]\(([\w/-]+\.md)\)/gm)].map(([, title = "", path = ""]) => ({
      title,
      path,
    })),
  }));
}

/** Returns the pages in a folder of the manual, without its index. */
export function listFolder(docs: string, folder: string): Section["pages"] {
  return globSync(`${folder}/*.md`, { cwd: docs, exclude: ["**/README.md"] })
    .sort()
    .map((path) => ({ title: /^# (.+)$/m.exec(readFileSync(join(docs, path), "utf8"))?.[1] ?? path, path }));
}
