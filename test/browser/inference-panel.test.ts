/** The status page of an ollamamax node in a real browser, mostly with stubbed responses. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { Gateway } from "../inference/gateway.ts";
import { openPage, startBrowser } from "./browser.ts";
import { createResponses, busy, createFleet, idle } from "./inference-responses.ts";
import { assertInert, clickAndConfirm, expectText, hostile, signIn } from "./page-checks.ts";
import { startStubNode } from "./stub-node.ts";

let browser: Browser;

before(async () => {
  browser = await startBrowser();
});

after(async () => {
  await browser.close();
});

/** Returns the visible text of a table's rows. */
async function readRows(page: Page, table: string): Promise<string[][]> {
  await page.locator(`${table} tbody`).waitFor();
  const rows = await page.locator(`${table} tbody tr`).all();
  return Promise.all(
    rows.map(async (row) =>
      (await row.locator("th, td").allInnerTexts()).map((text) => text.replaceAll(/\s+/g, " ").trim()),
    ),
  );
}

/** How much wider the page is than its window. */
const overflow = "document.documentElement.scrollWidth - innerWidth";

test("shows stats, model servers and model locations for a small cluster", async () => {
  const fleet = createFleet(3, 3);
  const [first, second, third] = fleet.backends;
  assert.ok(first && second && third);
  Object.assign(first, { warmth: 0.4 });
  Object.assign(second, { healthy: false, reason: "connection refused", breaker: "open", latency_ms: null });
  Object.assign(third, { draining: true, via: "direct", url: "http://10.4.0.17:11434" });
  const copies = fleet.models[0]?.copies;
  assert.ok(copies?.[1]);
  copies[1].digest = "0".repeat(64);
  await using node = await startStubNode(createResponses(fleet, busy));
  const { page, problems, requests } = await openPage(browser, node.url);
  assert.deepEqual(await readRows(page, "#backend-list"), [
    [
      "ollamamax-dev-1/local 0.9.6",
      "healthy warming up, at 40 % of its traffic share",
      "closed",
      "0/4",
      "32.4 ms",
      "3, 1 loaded",
      "this node",
      "Drain",
    ],
    ["ollamamax-dev-2/local 0.9.6", "down", "open", "1/4", "–", "3, 1 loaded", "through ollamamax-dev-2", "Drain"],
    ["ollamamax-dev-3/local 0.9.6", "drained", "closed", "2/4", "54.4 ms", "0", "http://10.4.0.17:11434", "Undrain"],
  ]);
  assert.equal(await page.locator("#backend-count").textContent(), "2 of 3 healthy");
  assert.deepEqual(await page.locator("#model-grid thead th").allTextContents(), [
    "Model",
    "Size",
    "Replicas",
    "ollamamax-dev-1",
    "ollamamax-dev-2",
    "ollamamax-dev-3",
  ]);
  assert.deepEqual(await readRows(page, "#model-grid"), [
    ["gemma3:1b", "1.3 GiB", "2/2", "on disk", "1.56 GiB loaded, 1.56 GiB in memory, out of rotation", "not present"],
    [
      "llama3.2:1b",
      "307 MiB",
      "2/2",
      "369 MiB loaded, 369 MiB in memory",
      "on disk, different version, out of rotation",
      "not present",
    ],
    ["qwen2.5-coder:1b", "7.3 GiB", "2/2", "on disk", "on disk, out of rotation", "not present"],
  ]);
  const stats = await page.locator("#inference-stats > div").allInnerTexts();
  assert.deepEqual(
    stats.map((text) => text.replaceAll(/\s+/g, " ")),
    [
      "Requests 42.7 /s",
      "Tokens 1,873 /s",
      "In flight 11",
      "Queued 3",
      "First token p50 87.3 ms",
      "First token p95 1.24 s",
      "Overhead p50 0.31 ms",
      "Overhead p99 1.92 ms",
      "Retries 2",
      "Aborted streams 0",
    ],
  );
  assert.equal(await page.locator("#tasks").isVisible(), false);
  assert.deepEqual(problems, []);
  assert.deepEqual(
    requests.filter((url) => !url.startsWith(`${node.url}/`)),
    [],
  );
  await page.context().close();
});

test("fits many nodes and models in the window and scrolls with the keyboard", async () => {
  const fleet = createFleet(15, 40);
  fleet.models[39]?.copies.splice(0);
  await using node = await startStubNode(createResponses(fleet, busy));
  for (const width of [1280, 390]) {
    const { page, problems } = await openPage(browser, node.url, { viewport: { width, height: 800 } });
    const [top] = await readRows(page, "#model-grid");
    assert.deepEqual(top?.slice(2, 4), ["0/2", "not present"]);
    assert.equal(await page.locator("#model-grid tbody tr").count(), 40);
    const headings = page.locator("#model-grid thead abbr");
    assert.deepEqual((await headings.allTextContents()).slice(-2), ["14", "15"]);
    assert.equal(await headings.last().getAttribute("title"), "ollamamax-dev-15");
    assert.equal(
      await page.locator("#model-count").textContent(),
      "40, 1 under-replicated, node names omit the prefix ollamamax-dev-",
    );
    assert.equal(await page.evaluate(overflow), 0, `at ${width}`);
    const region = page.getByRole("region", { name: "Models" });
    await region.focus();
    const scrolled = page.evaluate(
      "new Promise((done) => document.querySelector('#model-grid').addEventListener('scroll', done, { once: true }))",
    );
    await page.keyboard.press("End");
    await scrolled;
    assert.deepEqual(problems, []);
    await page.context().close();
  }
});

test("shows changes on the next poll and keeps the scroll position", async () => {
  const fleet = createFleet(7, 40);
  await using node = await startStubNode(createResponses(fleet, idle));
  const { page } = await openPage(browser, node.url);
  await readRows(page, "#model-grid");
  await page.evaluate("document.querySelector('#model-grid').scrollTop = 200");
  const [first] = fleet.backends;
  assert.ok(first);
  Object.assign(first, { healthy: false, reason: "no answer within 5 s" });
  node.answers = createResponses(fleet, busy);
  await page.locator("#problem-list dd", { hasText: "no answer within 5 s" }).waitFor();
  assert.equal(await page.locator("#inference-stats dd").first().textContent(), "42.7 /s");
  assert.equal(await page.locator("#backend-count").textContent(), "6 of 7 healthy");
  assert.equal(await page.evaluate("document.querySelector('#model-grid').scrollTop"), 200);
  await page.context().close();
});

test("shows a notice if the cluster has no model servers", async () => {
  await using node = await startStubNode(createResponses(createFleet(0, 0), idle));
  const { page, problems } = await openPage(browser, node.url);
  await page.getByText("No model servers. Configure them in inference.backends.").waitFor();
  await page.getByText("No model server has a model yet.").waitFor();
  assert.equal(await page.locator("#model-key").isVisible(), false);
  const figures = await page.locator("#inference-stats dd").allTextContents();
  assert.deepEqual(figures, ["0 /s", "0 /s", "0", "0", "–", "–", "–", "–", "0", "0"]);
  assert.deepEqual(problems, []);
  await page.context().close();
});

test("names the data that failed to load and shows the rest", async () => {
  const responses = createResponses(createFleet(2, 2), busy);
  responses["/api/v1/inference/stats"] = { status: 503, body: { detail: "not now" } };
  await using node = await startStubNode(responses);
  const { page } = await openPage(browser, node.url);
  await page.locator("#trouble", { hasText: "inference: not now" }).waitFor();
  assert.equal((await readRows(page, "#backend-list")).length, 2);
  await page.context().close();
});

test("shows names and reasons as text, and keeps a selected reason while the load changes", async () => {
  const fleet = createFleet(1, 1);
  const backend = fleet.backends[0] ?? assert.fail();
  const model = fleet.models[0] ?? assert.fail();
  const crash = `it logged a crash: ${hostile}\nSIGABRT`;
  Object.assign(backend, {
    id: hostile,
    node_id: hostile,
    version: hostile,
    url: hostile,
    via: "direct",
    reason: crash,
  });
  Object.assign(model, { name: hostile, reason: hostile });
  await using node = await startStubNode(createResponses(fleet, busy));
  const watched = await openPage(browser, node.url);
  const { page } = watched;
  const [[name] = []] = await readRows(page, "#model-grid");
  assert.equal(name, hostile);
  const problems = await page.locator("#problem-list :is(dt, dd)").allTextContents();
  assert.deepEqual(problems, [`Model server ${hostile}`, crash, `Model ${hostile}`, hostile]);
  await page.locator("#problem-list dd").first().selectText();
  backend.load = 3;
  await page.locator("#backend-list .load", { hasText: "3/4" }).waitFor();
  assert.equal(await page.evaluate("getSelection().toString()"), crash);
  await assertInert(watched);
  await page.context().close();
});

test("shows why a real gateway cannot load a model, and lets an administrator drain the model server", async (t) => {
  const admin = "admin-token-4f1d0c7be2a95836";
  const faults = [
    { kind: "error", message: "llama runner process has terminated: cudaMalloc failed: out of memory" },
  ] as const;
  const gateway = await Gateway.start(t, { mocks: { gpu: { faults } }, more: { security: { admin_token: admin } } });
  await (await gateway.generate()).text();
  const watched = await openPage(browser, gateway.url);
  const { page } = watched;
  await page.locator("#problem-list dd", { hasText: /cannot load tiny:latest: .*out of memory/ }).waitFor();
  await clickAndConfirm(page, "Drain node-1/gpu");
  await expectText(page, "#backend-outcome", "Drain node-1/gpu failed. Sign in first.");
  assert.equal((await gateway.backend("node-1/gpu")).draining, false);
  await assertInert(watched);
  await page.getByRole("button", { name: "Sign in…" }).click();
  await signIn(page, admin);
  await clickAndConfirm(page, "Drain node-1/gpu");
  await expectText(page, "#backend-list .mark", "drained");
  await page.getByRole("button", { name: "Undrain node-1/gpu" }).click();
  await expectText(page, "#backend-outcome", "Undrained node-1/gpu.");
  assert.equal((await gateway.backend("node-1/gpu")).draining, false);
  await page.context().close();
});

test("hides the panel for another system or if the routes are missing", async () => {
  const responses = createResponses(createFleet(1, 1), busy);
  const ready = responses["/api/v1/ready"];
  assert.ok(ready);
  const other = { ...responses, "/api/v1/ready": { ...ready, body: { ...(ready.body as object), system: "maif" } } };
  const without = Object.fromEntries(Object.entries(responses).filter(([path]) => !path.includes("/inference/")));
  for (const [given, requested] of [
    [other, false],
    [without, true],
  ] as const) {
    await using node = await startStubNode({ ...given });
    const { page, requests } = await openPage(browser, node.url);
    // The config is rendered last.
    await page.locator("#config").waitFor();
    for (const id of ["inference", "trouble"]) assert.equal(await page.locator(`#${id}`).isVisible(), false);
    assert.equal(
      requests.some((url) => url.includes("/api/v1/inference/")),
      requested,
    );
    await page.context().close();
  }
});
