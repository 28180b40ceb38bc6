/** Checks the exact text of a real node's status page in a real browser. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { openPage, startBrowser } from "./browser.ts";
import { runtimeVersion } from "../support/runtime.ts";
import { startNode } from "./node.ts";
import { expectText } from "./page-checks.ts";

let browser: Browser;

before(async () => {
  browser = await startBrowser();
});

after(async () => {
  await browser.close();
});

async function readFact(page: Page, name: string): Promise<string | null> {
  return page
    .locator("#facts > div")
    .filter({ has: page.getByText(name, { exact: true }) })
    .locator("dd")
    .textContent();
}

test("shows the node's identity, health and load", async () => {
  await using node = await startNode({
    node: { id: "coordinator-1", region: "eu-north", labels: { team: "platform" } },
    cluster: { name: "build-farm" },
  });
  const { page, problems, requests } = await openPage(browser, node.url);
  await expectText(page, "#node-id", "coordinator-1");
  await expectText(page, "#state", "Healthy");
  assert.equal(await page.title(), "Healthy: coordinator-1");
  await expectText(page, "#subtitle", `system coordinator · cluster build-farm · leader · version ${runtimeVersion}`);
  assert.equal(await readFact(page, "Cluster"), "build-farm");
  assert.equal(await readFact(page, "Role"), "member, leader in term 1");
  assert.equal(await readFact(page, "API"), node.url.replace("http://", ""));
  assert.equal(await readFact(page, "Location"), "eu-north");
  assert.equal(await readFact(page, "Labels"), "team=platform");
  assert.match((await page.locator("#freshness").textContent()) ?? "", /^up .+ · updated \d\d:\d\d:\d\d$/);
  const marks = await page.locator(".check .mark").allTextContents();
  assert.ok(marks.length >= 4);
  assert.deepEqual(new Set(marks), new Set(["healthy"]));
  // The first sample arrives within 5 s.
  await page
    .locator(".chart .line")
    .first()
    .and(page.locator('[d^="M"]'))
    .waitFor({ state: "attached", timeout: 15_000 });
  assert.equal(await page.locator(".chart").count(), 8);
  const [summary] = await page.locator(".chart figcaption").allTextContents();
  assert.match(summary ?? "", /^Requests over the last 5 minutes: now [\d.]+ \/s; between [\d.]+ and [\d.]+ \/s\.$/);
  assert.deepEqual(problems, []);
  assert.deepEqual(
    requests.filter((url) => !url.startsWith(`${node.url}/`)),
    [],
  );
  await page.context().close();
});

test("shows a task from submission to completion", async () => {
  await using node = await startNode();
  const { page, problems } = await openPage(browser, node.url);
  await expectText(page, "#task-list", "No tasks found.");
  const { id } = (await node.call("/api/v1/tasks", { type: "build" })) as { id: string };
  await expectText(page, "#task-list .tag", "pending");
  await expectText(page, "[data-state=pending]", "1 pending");
  assert.equal(await page.locator("#task-list code").getAttribute("title"), id);
  const claimed = (await node.call("/api/v1/tasks/claim", { worker_id: "worker-7" })) as {
    tasks: { claim: { fencing_token: number } }[];
  };
  await expectText(page, "#task-list .tag", "running");
  await expectText(page, "#task-list td:nth-child(5)", "worker-7");
  await node.call(`/api/v1/tasks/${id}/complete`, { fencing_token: claimed.tasks[0]?.claim.fencing_token });
  await expectText(page, "#task-list .tag", "completed");
  await expectText(page, "[data-state=completed]", "1 completed");
  await expectText(page, "#operation-list tbody tr:nth-child(1) td:nth-child(4)", "running → completed");
  const changes = await page.locator("#operation-list td:nth-child(4)").allTextContents();
  assert.deepEqual(changes, ["running → completed", "pending → running", "new → pending"]);
  await page.getByRole("button", { name: "0 failed" }).click();
  await expectText(page, "#task-list", "No tasks found.");
  assert.equal(await page.locator("[data-state=failed]").getAttribute("aria-pressed"), "true");
  await page.keyboard.press("Enter");
  await expectText(page, "#task-list .tag", "completed");
  assert.deepEqual(problems, []);
  await page.context().close();
});

test("announces maintenance mode and renders its reason as plain text", async () => {
  await using node = await startNode();
  const { page, problems } = await openPage(browser, node.url);
  await expectText(page, "#state", "Healthy");
  assert.equal(await page.locator("#maintenance").isVisible(), false);
  const reason = `<img src="/none" onerror="document.title='hacked'">`;
  await node.call("/api/maintenance/enable", { reason });
  await page.locator("#maintenance").waitFor();
  const text = (await page.locator("#maintenance").textContent()) ?? "";
  assert.match(text, /^Maintenance since \d\d:\d\d:\d\d: /);
  assert.ok(text.endsWith(`: ${reason}. New tasks and claims are rejected; no tasks are running.`), text);
  assert.equal(await page.locator("img").count(), 0);
  await node.call("/api/maintenance/disable", {});
  await page.locator("#maintenance").waitFor({ state: "hidden" });
  assert.deepEqual(problems, []);
  await page.context().close();
});

test("sends a credential if the node requires one, and shows no secrets", async () => {
  const admin = "admin-token-4f1d0c7be2a95836";
  const key = "reader-key-b8e3715fa0c4d962";
  await using node = await startNode({
    security: {
      auth: { enabled: true },
      admin_token: admin,
      api_keys: [{ key, name: "Reader", permissions: ["data:read"] }],
    },
  });
  const { page, problems, requests } = await openPage(browser, node.url);
  await expectText(page, "#credential-text", "This node requires authentication.");
  await expectText(page, "#state", "Ready");
  const input = page.getByPlaceholder("API key or token");
  await input.fill("wrong-key-000000000000");
  await input.press("Enter");
  await expectText(page, "#credential-text", "The node rejected this credential: unknown credential");
  assert.equal(await page.locator("#config").isVisible(), false);
  await input.fill(key);
  await input.press("Enter");
  await expectText(page, "#state", "Healthy");
  // The header may update before the rest of the page is rendered.
  await page.locator("#credential").waitFor({ state: "hidden" });
  // Security options are visible only to administrators, and secrets are never shown.
  await page.getByRole("searchbox", { name: "Search" }).fill("security");
  await expectText(page, "#config-found", "0 options");
  await page.reload();
  await input.fill(admin);
  await input.press("Enter");
  await expectText(page, "#state", "Healthy");
  await page.locator("#credential").waitFor({ state: "hidden" });
  await page.getByRole("searchbox", { name: "Search" }).fill("security admin_token");
  await expectText(page, "#config-found", "1 option");
  await expectText(page, ".options > div:visible dd.secret", "(hidden)");
  await page.getByRole("searchbox", { name: "Search" }).fill("security key");
  await expectText(page, '.options > div:has(dt:text-is("security.api_keys[0].key")) dd', "(hidden)");
  const everything = [await page.content(), await page.innerText("body"), page.url(), ...requests].join("\n");
  for (const secret of [admin, key]) assert.equal(everything.includes(secret), false);
  assert.equal(await page.evaluate("localStorage.length + sessionStorage.length + document.cookie.length"), 0);
  assert.equal(await input.inputValue(), "");
  // The browser logs each rejected request.
  assert.deepEqual(
    problems.filter((problem) => !problem.includes("status of 401")),
    [],
  );
  await page.context().close();
});

test("reports an unreachable node and recovers when it is back", async () => {
  await using node = await startNode();
  const { page, problems } = await openPage(browser, node.url);
  await expectText(page, "#state", "Healthy");
  // The header may update before the first poll has finished.
  await page.locator("#facts").getByText("member, leader in term 1").waitFor();
  await page.clock.install();
  await node.kill();
  await expectText(page, "#state", "Unreachable");
  const text = (await page.locator("#no-answer-text").textContent()) ?? "";
  assert.match(text, /^No response since \d\d:\d\d:\d\d \(.+\)\. Showing the last known data\.$/);
  await expectText(page, "#node-id", "node-1");
  assert.equal(await page.title(), "Unreachable: node-1");
  // Otherwise the page may reconnect automatically and hide the button.
  await page.clock.pauseAt(Date.now() + 60_000);
  await node.start();
  await Promise.all([page.waitForResponse("**/api/v1/ready"), page.getByRole("button", { name: "Retry now" }).click()]);
  await page.clock.resume();
  await expectText(page, "#state", "Healthy");
  assert.equal(await page.locator("#no-answer").isVisible(), false);
  await page.locator("#facts").getByText("member, leader in term 2").waitFor();
  // The browser logs each failed request.
  assert.deepEqual(
    problems.filter((problem) => !problem.includes("net::ERR_")),
    [],
  );
  await page.context().close();
});

for (const [system, workload] of Object.entries({
  coordinator: "tasks",
  ollamamax: "inference",
  grape: "vectors",
  maif: "artifacts",
})) {
  test(`shows the workload of ${system} first, and no sections of other systems`, async () => {
    await using node = await startNode({ system });
    const { page, problems } = await openPage(browser, node.url);
    await page.locator("#config").waitFor();
    assert.equal(await page.locator("main > section:visible").first().getAttribute("data-workload"), workload);
    assert.equal(await page.locator(`[data-workload]:not([data-workload=${workload}]):visible`).count(), 0);
    const groups = await page.locator("#config summary").allTextContents();
    assert.deepEqual(groups.join("\n").match(/^(?:tasks|inference|vectors|artifacts)\b/gm), [workload]);
    assert.deepEqual(problems, []);
    await page.context().close();
  });
}

test("shows why a reload was rejected", async () => {
  await using node = await startNode();
  const { page } = await openPage(browser, node.url);
  await expectText(page, "#state", "Healthy");
  await node.reload({ cluster: { name: "renamed" } });
  await page.locator("#facts dd", { hasText: "rejected: " }).waitFor({ timeout: 20_000 });
  assert.match((await readFact(page, "Latest reload")) ?? "", /rejected: .*needs a restart: cluster\.name/);
});
