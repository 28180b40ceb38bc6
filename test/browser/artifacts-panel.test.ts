/** The status page of a real maif node in a real browser. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { run } from "../support/command.ts";
import { folderFor } from "../support/temporary.ts";
import { openPage, startBrowser } from "./browser.ts";
import { startNode } from "./node.ts";
import { assertInert, expectDetail, hostile } from "./page-checks.ts";

let browser: Browser;
before(async () => {
  browser = await startBrowser();
});
after(() => browser.close());

async function push(url: string, path: string, body: string, headers: Record<string, string> = {}): Promise<void> {
  const response = await fetch(`${url}/api/v1/artifacts/${path}`, { method: "PUT", body, headers });
  assert.equal(response.status, 201, await response.text());
}

/** Waits until a list starts with `first`, and returns its first column. */
async function readColumn(page: Page, list: string, first: string): Promise<string[]> {
  await page.locator(`#${list}-list tbody tr:first-child td:first-child`).getByText(first, { exact: true }).waitFor();
  return page.locator(`#${list}-list td:first-child`).allInnerTexts();
}

test("pages and filters repositories, and shows their tags and versions as text", async () => {
  await using node = await startNode({ system: "maif" });
  const watched = await openPage(browser, node.url);
  const { page, problems } = watched;
  await page.getByText("No repositories found.").waitFor();
  const filename = hostile.replaceAll(/["/]/g, "");
  for (let number = 10; number < 21; number += 1) {
    await push(node.url, `apps/app-${number}`, `app ${number}`);
    await push(node.url, `models/tiny?tag=v${number}&filename=${encodeURIComponent(filename)}`, `model ${number}`);
  }
  await page.locator("#artifact-totals", { hasText: "12 repositories" }).waitFor();
  await page.locator("#repository-next").click();
  assert.deepEqual(await readColumn(page, "repository", "apps/app-20"), ["apps/app-20", "models/tiny"]);
  assert.equal(await page.locator("#repository-next").isDisabled(), true);
  // The filter starts from the first page again.
  await page.getByLabel("Repository prefix").fill("apps/app-11");
  assert.deepEqual(await readColumn(page, "repository", "apps/app-11"), ["apps/app-11"]);
  await page.getByLabel("Repository prefix").fill("mod");
  await page.getByRole("button", { name: "models/tiny" }).click();
  assert.equal((await readColumn(page, "version", "11")).length, 10);
  const cells = await page.locator("#version-list td").allInnerTexts();
  assert.deepEqual(cells.slice(0, 4), ["11", "v20", "8 B", `file: ${filename}`]);
  await page.locator("#version-next").click();
  assert.deepEqual(await readColumn(page, "version", "1"), ["1"]);
  await page.locator("#version-previous").click();
  await readColumn(page, "version", "11");
  assert.equal((await readColumn(page, "tag", "v10")).length, 10);
  await assertInert(watched);
  await page.locator("#tag-next").click();
  assert.deepEqual(await readColumn(page, "tag", "v20"), ["v20"]);
  await page.getByRole("button", { name: "v20" }).click();
  await expectDetail(page, "Version", "11");
  await expectDetail(page, "Type", `file: ${filename}`);
  await assertInert(watched);
  assert.deepEqual(problems, []);
  await page.context().close();
});

test("shows what a credential may read, and a download command that works", async (t) => {
  const admin = "admin-token-4f1d0c7be2a95836";
  const key = "team-key-b8e3715fa0c4d962";
  await using node = await startNode({
    system: "maif",
    security: {
      auth: { enabled: true },
      admin_token: admin,
      api_keys: [{ key, name: "ci", permissions: ["data:read", "data:write"], repositories: ["team-a/*"] }],
    },
  });
  await push(node.url, "team-a/report", "content", { authorization: `Bearer ${key}` });
  await push(node.url, "team-b/secret", "other content", { authorization: `Bearer ${admin}` });
  const { page } = await openPage(browser, node.url);
  const input = page.getByPlaceholder("API key or token");
  await input.fill(key);
  assert.equal(await page.locator("#artifacts").isVisible(), false);
  await input.press("Enter");
  assert.deepEqual(await readColumn(page, "repository", "team-a/report"), ["team-a/report"]);
  await page.getByRole("button", { name: "team-a/report" }).click();
  assert.match(await page.locator("#version-list td:last-child").innerText(), /\bci$/);
  const folder = folderFor(t);
  const command = await page.locator("#pull-command").innerText();
  await run("bash", ["-c", command], { cwd: folder, env: { ...process.env, TOKEN: key } });
  assert.equal(await readFile(join(folder, "report"), "utf8"), "content");

  await node.reload({ security: { auth: { enabled: true }, admin_token: admin } });
  await input.waitFor();
  assert.equal((await page.content()).includes("team-a/report"), false);
  await page.context().close();
});

test("shows when images expire and why, and undeletes a tag of a deleted repository", async () => {
  const retention = { max_age: "7d", tags: [{ repositories: ["*"], tags: ["pr-*"], keep_pushed_within: "14d" }] };
  await using node = await startNode({ system: "maif", artifacts: { retention } });
  for (const [index, tag] of ["prod", "prod", "pr-1", "old"].entries())
    await push(node.url, `app?tag=${tag}`, `${index}`);
  await push(node.url, "gone?tag=v1", "content");
  await fetch(`${node.url}/api/v1/artifacts/app?version=1`);
  for (const path of ["app/-/versions/4", "gone"])
    await fetch(`${node.url}/api/v1/artifacts/${path}`, { method: "DELETE" });
  const { page, problems } = await openPage(browser, node.url);
  await page.getByRole("button", { name: "app", exact: true }).click();
  await page.locator("#image-list tr", { hasText: /pr-1 until .*tags pushed within 14d/ }).waitFor();
  await page.locator("#deleted-list tr", { hasText: /tag old.*a client has deleted it/ }).waitFor();
  await page.getByLabel("Only untagged").check();
  await page.locator("#image-list tbody tr:only-child", { hasText: /untagged.*max_age keeps it for 7d/ }).waitFor();

  await page.getByLabel("Recently deleted").check();
  await page.getByRole("button", { name: "gone" }).click();
  await page.getByRole("button", { name: "Undelete tag v1" }).click();
  await page.getByText("Undeleted the tag v1.").waitFor();
  assert.equal(await (await fetch(`${node.url}/api/v1/artifacts/gone?tag=v1`)).text(), "content");
  assert.deepEqual(problems, []);
  await page.context().close();
});
