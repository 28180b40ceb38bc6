/** Usability of the status page: on a phone, by keyboard, in a background tab and in dark mode. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser } from "playwright-core";
import { openPage, startBrowser } from "./browser.ts";
import { startNode, type NodeProcess } from "./node.ts";

let browser: Browser;
let node: NodeProcess;

before(async () => {
  [browser, node] = await Promise.all([startBrowser(), startNode({ node: { id: `node-${"x".repeat(58)}` } })]);
  const labels = { note: "l".repeat(200) };
  for (let index = 0; index < 5; index += 1) await node.call("/api/v1/tasks", { type: "t".repeat(60), labels });
  await node.call("/api/maintenance/enable", { reason: "r".repeat(300) });
});

after(async () => {
  await browser.close();
  await node[Symbol.asyncDispose]();
});

test("fits the width of a phone", async () => {
  const { page, problems } = await openPage(browser, node.url, {
    viewport: { width: 360, height: 780 },
    hasTouch: true,
  });
  await page.locator("#maintenance").waitFor();
  await page.locator("#task-list table").waitFor();
  await page.evaluate(`for (const group of document.querySelectorAll("details")) group.open = true;`);
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 360);
  assert.deepEqual(problems, []);
  await page.context().close();
});

test("is fully accessible by keyboard", async () => {
  const { page, problems } = await openPage(browser, node.url);
  await page.locator("#config-groups details").first().waitFor();
  await page.keyboard.press("Tab");
  assert.equal(await page.evaluate("document.activeElement.textContent"), "Skip to content");
  await page.keyboard.press("Enter");
  assert.equal(await page.evaluate("document.activeElement.id"), "content");
  await page.keyboard.press("Tab");
  assert.equal(await page.evaluate("document.activeElement.id"), "type-list");
  await page.locator("#schedule-list").press("Tab");
  const chart = page.getByRole("slider", { name: "Requests, chart" });
  assert.equal(await page.evaluate("document.activeElement.getAttribute('aria-label')"), "Requests, chart");
  await page.locator('.chart:first-child .line[d^="M"]').waitFor({ state: "attached", timeout: 15_000 });
  await page.keyboard.press("Home");
  assert.match((await chart.getAttribute("aria-valuetext")) ?? "", /^\d\d:\d\d:\d\d: [\d.]+ \/s$/);
  await page.keyboard.press("Escape");
  assert.match((await chart.getAttribute("aria-valuetext")) ?? "", /^now: [\d.]+ \/s$/);
  await page.locator("details[data-name=api] summary").focus();
  await page.keyboard.press("Enter");
  await page.locator('dt:text-is("api.port")').waitFor();
  assert.deepEqual(problems, []);
  await page.context().close();
});

test("stops polling in the background and polls immediately when visible again", async () => {
  const context = await browser.newContext();
  const page = await context.newPage();
  await page.clock.install();
  await page.goto(node.url);
  await page.locator("#task-list table").waitFor();
  // The first request of each poll.
  const rounds: string[] = [];
  page.on("request", (request) => {
    if (request.url().endsWith("/api/v1/ready")) rounds.push(request.url());
  });
  const next = page.waitForRequest("**/api/v1/ready");
  await page.clock.runFor(3_500);
  await next;
  await page.evaluate(setHidden(true));
  const before = rounds.length;
  await page.clock.runFor(120_000);
  assert.equal(rounds.length, before);
  const seen = page.waitForRequest("**/api/v1/ready");
  await page.evaluate(setHidden(false));
  await seen;
  await context.close();
});

/** Simulates the tab being hidden or shown. */
function setHidden(hidden: boolean): string {
  return `Object.defineProperty(document, "hidden", { value: ${hidden}, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));`;
}

test("follows the preferred colour scheme", async () => {
  const backgrounds = await Promise.all(
    (["light", "dark"] as const).map(async (colorScheme) => {
      const { page } = await openPage(browser, node.url, { colorScheme });
      const background = await page.evaluate<string>("getComputedStyle(document.body).backgroundColor");
      await page.context().close();
      return background;
    }),
  );
  assert.deepEqual(backgrounds, ["rgb(245, 246, 248)", "rgb(15, 18, 22)"]);
});
