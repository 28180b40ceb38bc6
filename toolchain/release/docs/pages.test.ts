import assert from "node:assert/strict";
import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { root } from "../kit/paths.ts";
import { listFolder, readIndex, slugify } from "./pages.ts";
import { referencePages } from "./reference/write.ts";

const docs = join(root, "docs");
const pages = globSync(["*.md", "docs/**/*.md", "examples/README.md", "examples/*/README.md"], { cwd: root });
const readProse = (page: string) => readFileSync(join(root, page), "utf8").replaceAll(/^( *)```.*?^\1```$/gms, "");

function listAnchors(page: string): string[] {
  return [...readProse(page).matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) => slugify(heading));
}

test("every relative link leads to an existing file and heading", () => {
  const broken = pages.flatMap((page) =>
    [...readProse(page).matchAll(/\]\((?!\w+:)([^)#\s]*)(?:#([^)]+))?\)/g)].flatMap(([link, path = "", anchor]) => {
      const target = path === "" ? page : join(dirname(page), path);
      const exists = existsSync(join(root, target)) && (anchor === undefined || listAnchors(target).includes(anchor));
      return exists ? [] : [`${page}: ${link.slice(1)}`];
    }),
  );
  assert.deepEqual(broken, []);
});

test("the index lists every page, or the index of its folder", () => {
  const listed = readIndex(docs)
    .flatMap((section) => section.pages)
    .flatMap((page) => [page, ...(page.path.endsWith("README.md") ? listFolder(docs, dirname(page.path)) : [])]);
  assert.deepEqual(["README.md", ...listed.map(({ path }) => path)].sort(), globSync("**/*.md", { cwd: docs }).sort());
});

for (const [path, generate] of Object.entries(referencePages)) {
  test(`${path} is up to date`, async () => {
    assert.ok(readFileSync(join(root, path), "utf8") === (await generate()), "run `npm run generate`");
  });
}
