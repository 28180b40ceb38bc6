/** Renders an image of a comment for the docs, in GitHub's style: `node test/previews/render.ts`. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseMarkdown } from "../../cli/preview/text/testing/read-markdown.ts";
import { startBrowser } from "../browser/browser.ts";
import { run } from "../support/command.ts";
import { ensureDebianPackages } from "../support/toolchain.ts";

// The recorded comment ends with a footer that has the test's dummy commit IDs.
const comment = readFileSync(join(import.meta.dirname, "comments", "rolling.md"), "utf8").replace(
  /^Commit a{10}.*/ms,
  "",
);
const image = join(import.meta.dirname, "../../docs/images/pull-request.png");
const style = `
  body { margin: 0; padding: 16px; font: 14px/1.5 "Liberation Sans", sans-serif; color: #1f2328; }
  article { border: 1px solid #d1d9e0; border-radius: 6px; }
  header { padding: 8px 16px; background: #f6f8fa; border-bottom: 1px solid #d1d9e0; border-radius: 6px 6px 0 0; color: #59636e; }
  section { padding: 0 16px; }
  code { padding: 2px 5px; background: #eff1f3; border-radius: 6px; font: 12px "Liberation Mono", monospace; }
  table { border-collapse: collapse; }
  td, th { padding: 6px 13px; border: 1px solid #d1d9e0; }
  tr:nth-child(even) { background: #f6f8fa; }
`;

await ensureDebianPackages(["chromium", "fonts-liberation", "pngquant"]);
const browser = await startBrowser();
try {
  const page = await browser.newPage({ viewport: { width: 920, height: 600 }, deviceScaleFactor: 2 });
  const { html } = parseMarkdown(comment);
  const author = "<header><b>github-actions</b> commented</header>";
  await page.setContent(`<!doctype html><style>${style}</style><article>${author}<section>${html}</section></article>`);
  await page.screenshot({ path: image, fullPage: true });
  await run("pngquant", ["--force", "--output", image, "64", image]);
} finally {
  await browser.close();
}
