/** The docs site, as `npm run docs:build` writes it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createReadStream, statSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { extname, join } from "node:path";
import { after, test } from "node:test";
import { run } from "../support/command.ts";
import { root } from "../support/toolchain.ts";
import { openPage, startBrowser } from "./browser.ts";

const site = await mkdtemp(join(tmpdir(), "quorumkit-docs-"));
await run("npm", ["run", "docs:build", "--", "--outDir", site], { cwd: root, timeout: 10 * 60_000 });

const types: Record<string, string> = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
};
// `vitepress preview` would listen on all addresses.
const server = createServer((request, response) => {
  const path = join(site, new URL(request.url ?? "/", "http://localhost").pathname);
  const file = [path, join(path, "index.html")].find((each) => statSync(each, { throwIfNoEntry: false })?.isFile());
  if (file === undefined) response.writeHead(404).end();
  else
    createReadStream(file).pipe(response.setHeader("content-type", types[extname(file)] ?? "application/octet-stream"));
}).listen(0, "127.0.0.1");
await once(server, "listening");
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const browser = await startBrowser();

after(async () => {
  await browser.close();
  server.close();
  await rm(site, { recursive: true });
});

const searches = {
  "deploy on Kubernetes": "/kubernetes.html",
  "rotate the CA": "/key-rotation.html",
  PITR: "/restore.html",
  "pod Pending": "/troubleshooting.html",
  "add a member": "/scaling.html",
};

for (const [query, path] of Object.entries(searches)) {
  test(`the first three results for "${query}" include ${path}`, async () => {
    const { page, problems } = await openPage(browser, url);
    await page.getByRole("button", { name: "Search" }).click();
    await page.getByPlaceholder("Search").fill(query);
    const results = page.locator(".VPLocalSearchBox a.result");
    await results.first().waitFor();
    const links = await Promise.all((await results.all()).slice(0, 3).map((result) => result.getAttribute("href")));
    assert.ok(
      links.some((link) => link?.startsWith(path)),
      links.join(", "),
    );
    assert.deepEqual(problems, []);
    await page.context().close();
  });
}

test("the runbook_url of an alert leads to its page", async () => {
  const { page } = await openPage(browser, `${url}/runbooks/NodeDown.md`);
  await page.getByRole("heading", { name: "NodeDown", level: 1 }).waitFor();
  assert.equal(page.url(), `${url}/runbooks/NodeDown.html`);
});

test("links lead to folder indexes, OpenAPI documents and the repository", async () => {
  const { page } = await openPage(browser, `${url}/node.html`);
  const statusOf = async (selector: string) => {
    const href = await page.locator(selector).first().getAttribute("href");
    return (await fetch(new URL(href ?? "missing", page.url()))).status;
  };
  assert.equal(await statusOf('main a[href$="openapi.json"]'), 200);
  assert.equal(await statusOf('main a[href*="reference/options/"]'), 200);
  await page.goto(`${url}/architecture.html`);
  assert.match(
    (await page.getByRole("link", { name: "cluster-spec.ts" }).getAttribute("href")) ?? "",
    /^https:.*\/main\/schema\/cluster-spec\.ts$/,
  );
});
