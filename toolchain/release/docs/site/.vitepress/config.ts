/** The docs site: `npm run docs` serves it, and `npm run docs:build` writes it to dist/docs. */
import { cpSync, globSync, mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join, posix } from "node:path";
import process from "node:process";
import { type DefaultTheme, defineConfig, type MarkdownRenderer } from "vitepress";
import { root } from "../../../kit/paths.ts";
import { listFolder, readIndex, slugify } from "../../pages.ts";

const docs = join(root, "docs");
const repository = process.env["DOCS_REPOSITORY_URL"] ?? "https://github.com/quorumkit/quorumkit/blob/main";

const renameIndex = (path: string): string => path.replace(/(^|\/)README\.md/, "$1index.md");

function toSidebarItem({ title, path }: { title: string; path: string }): DefaultTheme.SidebarItem {
  const item = { text: title, link: `/${renameIndex(path)}` };
  if (basename(path) !== "README.md") return item;
  return { ...item, collapsed: true, items: listFolder(docs, dirname(path)).map(toSidebarItem) };
}

/** The pages are written for GitHub. This adapts what VitePress would treat differently. */
function adaptMarkdown(markdown: MarkdownRenderer): void {
  markdown.core.ruler.before("normalize", "strip-comments", (state) => {
    state.src = state.src.replaceAll(/^<!--.*-->$/gm, "");
  });
  markdown.core.ruler.push("adapt-links", ({ tokens, env }) => {
    const { relativePath = "" } = env as { relativePath?: string };
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      // Keeps Vue from evaluating {{ }}.
      if (token.type === "code_inline") token.attrSet("v-pre", "");
      const href = token.attrGet("href");
      if (href === null || /^(\w+:|#)/.test(href)) continue;
      const target = posix.join("docs", posix.dirname(relativePath), href);
      token.attrSet("href", target.startsWith("docs/") ? renameIndex(href) : `${repository}/${target}`);
      // Bypasses the router, which knows only pages.
      if (href.endsWith(".json")) token.attrSet("target", "_blank");
    }
  });
}

/** Alerts link to `runbooks/NAME.md`, so the site redirects those paths to its pages. */
function writeRunbookRedirects(output: string, base: string): void {
  for (const { path } of listFolder(docs, "runbooks")) {
    mkdirSync(join(output, path));
    const page = `${base}${path.replace(/\.md$/, ".html")}`;
    writeFileSync(
      join(output, path, "index.html"),
      `<!doctype html><meta http-equiv="refresh" content="0; url=${page}">\n`,
    );
  }
}

export default defineConfig({
  title: "quorumkit",
  description: "Pulumi components for clusters that must not lose data",
  srcDir: docs,
  outDir: join(root, "dist", "docs"),
  cacheDir: join(root, "node_modules", ".cache", "vitepress"),
  rewrites: renameIndex,
  head: [
    ["link", { rel: "icon", href: "data:," }],
    // Long option and metric names would push the descriptions off the page.
    ["style", {}, ".vp-doc td:not(:last-child) { max-width: 21em; overflow-wrap: break-word }"],
  ],
  transformPageData({ frontmatter, relativePath }) {
    if (/^reference\/(options|metrics)/.test(relativePath)) frontmatter["aside"] = false;
  },
  markdown: {
    html: false,
    attrs: { disable: true },
    anchor: { slugify },
    languageAlias: { promql: "hcl" },
    config: adaptMarkdown,
  },
  themeConfig: {
    search: { provider: "local", options: { detailedView: true } },
    outline: [2, 3],
    sidebar: readIndex(docs)
      .filter(({ pages }) => pages.length > 0)
      .map(({ title, pages }) => ({
        text: title,
        collapsed: false,
        items: pages.map(toSidebarItem),
      })),
  },
  buildEnd({ outDir, site }) {
    for (const file of globSync("*.json", { cwd: docs })) cpSync(join(docs, file), join(outDir, file));
    writeRunbookRedirects(outDir, site.base);
  },
});
