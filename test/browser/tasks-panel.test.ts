/** Daily work with tasks, on the status page of a real coordinator node in a real browser. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser } from "playwright-core";
import { openPage, startBrowser } from "./browser.ts";
import { startNode, type NodeProcess } from "./node.ts";
import {
  assertInert,
  clickAndConfirm,
  expectDetail,
  expectText,
  hostile,
  signIn,
  toShownJson,
  waitForPoll,
} from "./page-checks.ts";

let browser: Browser;
before(async () => {
  browser = await startBrowser();
});
after(() => browser.close());

const bigNumber = '{"id":9007199254740993}';
const shownBigNumber = '{\n  "id": 9007199254740993\n}';

/** Submits a task and claims it. Returns its path and fencing token. */
async function startTask(
  node: NodeProcess,
  task: unknown,
  worker = "worker-1",
): Promise<[path: string, token: number]> {
  const { id, type } = await node.call("/api/v1/tasks", task);
  const { tasks } = await node.call("/api/v1/tasks/claim", { worker_id: worker, types: [type] });
  const [claimed] = tasks as { claim: { fencing_token: number } }[];
  return [`/api/v1/tasks/${String(id)}`, claimed?.claim.fencing_token ?? assert.fail()];
}

async function failTask(node: NodeProcess, type: string): Promise<string> {
  const [path, token] = await startTask(node, { type });
  await node.call(`${path}/fail`, { fencing_token: token, error: "broken", retryable: false });
  return path;
}

test("opens, retries and cancels a task, and shows all its fields as text", async () => {
  await using node = await startNode();
  const fields = {
    type: "t".repeat(80),
    payload: { [hostile]: hostile },
    labels: { "<b>": hostile },
    idempotency_key: hostile,
  };
  const worker = hostile.replaceAll(/[^!-~]/g, "");
  const [path, token] = await startTask(node, fields, worker);
  const watched = await openPage(browser, node.url);
  const { page } = watched;
  await expectText(page, "#task-list td", worker);
  await assertInert(watched);
  await page.locator("#task-list button").click();
  await expectDetail(page, "Worker", worker);
  await expectDetail(page, "Idempotency key", hostile);
  await expectDetail(page, "Labels", toShownJson(fields.labels));
  await expectDetail(page, "Payload", toShownJson(fields.payload));
  await node.call(`${path}/fail`, {
    fencing_token: token,
    error: `${hostile}\n  at main`,
    details: hostile,
    retryable: false,
  });
  await expectDetail(page, "Error", `${hostile}\n  at main`);
  await expectDetail(page, "Error details", toShownJson(hostile));
  await assertInert(watched);

  await page.getByRole("button", { name: "Retry task" }).click();
  await expectText(page, "#details-outcome", "Requeued the task.");
  await expectDetail(page, "State", "pending");
  await clickAndConfirm(page, "Cancel task", "dismiss");
  await waitForPoll(page);
  assert.equal((await node.call(path))["status"], "pending");
  await clickAndConfirm(page, "Cancel task");
  await expectDetail(page, "State", "cancelled");
  assert.equal((await node.call(path))["status"], "cancelled");

  await page.keyboard.press("Escape");
  for (const label of ["Task type", "Task ID"]) await page.getByRole("searchbox", { name: label }).fill(hostile);
  await page.keyboard.press("Enter");
  await page.locator("#task-list .failure", { hasText: "type: must be" }).waitFor();
  assert.equal(await page.locator("dialog").isVisible(), false);
  const unknown = "01900000-0000-7000-8000-000000000000";
  await page.getByLabel("Task ID").fill(` ${unknown} `);
  await page.keyboard.press("Enter");
  await page.locator("#details-error", { hasText: `no task ${unknown}` }).waitFor();
  assert.equal(await page.locator("dialog dd, #details-actions button").count(), 0);
  await assertInert(watched);
  await page.context().close();
});

test("shows big integers exactly, and keeps a selection while the task changes", async () => {
  await using node = await startNode();
  const [path, token] = await startTask(node, `{"type":"build","payload":${bigNumber}}`);
  const { page } = await openPage(browser, node.url);
  await page.getByLabel("Task ID").fill(path.slice(-36));
  await page.keyboard.press("Enter");
  await expectDetail(page, "Payload", shownBigNumber);
  await page.locator("#details-blocks dd").selectText();
  const expiry = page.locator('dt:text-is("Claim expires") + dd');
  const former = await expiry.innerText();
  await waitForPoll(page);
  await node.call(`${path}/heartbeat`, { fencing_token: token });
  await expiry.filter({ hasNotText: former }).waitFor();
  assert.equal(await page.evaluate("getSelection().toString()"), shownBigNumber);
  await node.call(`${path}/complete`, `{"fencing_token":${token},"result":${bigNumber}}`);
  await expectDetail(page, "Result", shownBigNumber);
  assert.equal(await page.locator("#details-actions button").count(), 0);
  await page.context().close();
});

test("retries a task without its deadline if that has passed", async () => {
  await using node = await startNode();
  const { id } = await node.call("/api/v1/tasks", {
    type: "build",
    deadline: new Date(Date.now() + 5_000).toISOString(),
  });
  const { page } = await openPage(browser, node.url);
  await page.locator("#task-list button").click();
  await expectDetail(page, "State", "failed (deadline-exceeded)");
  assert.match(await clickAndConfirm(page, "Retry task"), /without a deadline\?$/);
  await expectDetail(page, "State", "pending");
  assert.equal((await node.call(`/api/v1/tasks/${String(id)}`))["deadline"], null);
  await page.context().close();
});

test("keeps the keyboard focus while tasks arrive", async () => {
  await using node = await startNode();
  const { id } = await node.call("/api/v1/tasks", { type: "build" });
  const { page } = await openPage(browser, node.url);
  const focused = "document.activeElement.dataset.key";
  await page.locator("#task-list button").waitFor();
  await page.locator("#task-list").press("Tab");
  await page.keyboard.press("Enter");
  await node.call("/api/v1/tasks", { type: "build" });
  await page.locator("#task-list button").nth(1).waitFor();
  await page.keyboard.press("Escape");
  await page.locator("#task-list button:focus").waitFor();
  // These would push the focused task off the page.
  for (let count = 0; count < 10; count += 1) await node.call("/api/v1/tasks", { type: "build" });
  await waitForPoll(page);
  assert.equal(await page.evaluate(focused), `Task ${String(id)}`);
  await page.getByRole("button", { name: "Pause build" }).focus();
  await node.call("/api/v1/tasks", { type: "build" });
  await expectText(page, "#type-list td:nth-child(2)", "13");
  assert.equal(await page.evaluate(focused), "pause build");
  await page.context().close();
});

test("pauses and resumes a type, filters by it, and retries its failed tasks", async () => {
  await using node = await startNode();
  const paths = [await failTask(node, "mail:eu"), await failTask(node, "mail:eu"), await failTask(node, "report")];
  const { page, problems } = await openPage(browser, node.url);
  await clickAndConfirm(page, "Pause mail:eu");
  await expectText(page, "#type-list .mark", "paused");
  await clickAndConfirm(page, "Retry failed tasks of mail:eu");
  await expectText(page, "#type-outcome", "Requeued 2 tasks of mail:eu.");
  const states = await Promise.all(paths.map(async (path) => (await node.call(path))["status"]));
  assert.deepEqual(states, ["pending", "pending", "failed"]);
  const claim = async () => ((await node.call("/api/v1/tasks/claim", { worker_id: "w" }))["tasks"] as unknown[]).length;
  assert.equal(await claim(), 0);
  await page.getByRole("button", { name: "Resume mail:eu" }).click();
  await expectText(page, "#type-outcome", "Resumed mail:eu.");
  assert.equal(await claim(), 1);
  await page.getByRole("button", { name: "report", exact: true }).click();
  await page.locator("#task-list button").nth(1).waitFor({ state: "detached" });
  await expectText(page, "#task-list .remark", "broken");
  assert.deepEqual(problems, []);
  await page.context().close();
});

test("retries more failed tasks than fit in one request", async () => {
  await using node = await startNode();
  const submissions = Array.from({ length: 501 }, () => ({ type: "mail" }));
  await node.call("/api/v1/tasks/batch", { tasks: submissions });
  for (let failed = 0; failed < submissions.length;) {
    const { tasks } = await node.call("/api/v1/tasks/claim", { worker_id: "w", limit: 100 });
    const reports = (tasks as { id: string; claim: { fencing_token: number } }[]).map(({ id, claim }) =>
      node.call(`/api/v1/tasks/${id}/fail`, { fencing_token: claim.fencing_token, error: "broken", retryable: false }),
    );
    failed += (await Promise.all(reports)).length;
  }
  const { page } = await openPage(browser, node.url);
  await clickAndConfirm(page, "Retry failed tasks of mail");
  await expectText(page, "#type-outcome", "Requeued 501 tasks of mail.");
  await expectText(page, "[data-state=pending]", "501 pending");
  await page.context().close();
});

test("lists the limits of a type and its schedules, and opens a schedule's last task", async () => {
  await using node = await startNode();
  await node.call(
    "/api/v1/task-types/report",
    { concurrency: 2, rate_limit: { limit: 10, period_seconds: 30 } },
    "PATCH",
  );
  await node.call("/api/v1/schedules/report/often", { cron: "*/2 * * * * *", payload: hostile }, "PUT");
  await node.call(
    "/api/v1/schedules/report/nightly",
    { cron: "0 3 * * *", time_zone: "Asia/Tokyo", paused: true },
    "PUT",
  );
  const watched = await openPage(browser, node.url);
  const { page } = watched;
  await expectText(page, "#type-list td", "2 at a time, 10 per 30 s");
  await page.locator("#schedule-list button").waitFor();
  const cells = await page.locator("#schedule-list tr:first-child td").allTextContents();
  assert.deepEqual(cells, ["nightly", "report", "0 3 * * *", "Asia/Tokyo", "paused", "–", "–"]);
  await assertInert(watched);
  await page.locator("#schedule-list button").click();
  await expectDetail(page, "Payload", toShownJson(hostile));
  await page.context().close();
});

test("explains a missing permission and changes nothing", async () => {
  const admin = "admin-token-4f1d0c7be2a95836";
  const reader = "reader-key-b8e3715fa0c4d962";
  const submitter = "submit-key-0c4d962b8e3715fa";
  const keys = [
    { key: reader, name: "reader", permissions: ["readonly"] },
    { key: submitter, name: "shop", permissions: ["submitter"], task_types: ["mail"] },
  ];
  await using node = await startNode({ security: { auth: { enabled: true }, admin_token: admin, api_keys: keys } });
  const path = await failTask(node, "mail");
  await failTask(node, "payroll");
  const { page } = await openPage(browser, node.url);
  const denied = (permission: string) =>
    `failed. Permission denied: this request requires the permission ${permission}, which reader does not have`;
  await signIn(page, reader);
  await clickAndConfirm(page, "Pause mail");
  await expectText(page, "#type-outcome", `Pause mail ${denied("tasks:manage")}`);
  await page.locator("#task-list button", { hasText: "mail" }).click();
  await page.getByRole("button", { name: "Retry task" }).click();
  await expectText(page, "#details-outcome", `Retry task …${path.slice(-8)} ${denied("tasks:submit")}`);
  await waitForPoll(page);
  assert.equal((await node.call(path))["status"], "failed");
  assert.equal(await page.locator("#type-list .mark").count(), 0);

  // A submitter may not read the node's status, but may work with its own tasks.
  await page.keyboard.press("Escape");
  await Promise.all([page.waitForEvent("load"), page.getByRole("button", { name: "Sign out" }).click()]);
  await signIn(page, submitter);
  await page.locator("#trouble", { hasText: "The node's status is hidden" }).waitFor();
  await page.locator("#task-list button").click();
  await page.getByRole("button", { name: "Retry task" }).click();
  await expectDetail(page, "State", "pending");
  assert.equal((await page.content()).includes("payroll"), false);

  await node.reload({ security: { auth: { enabled: true }, admin_token: admin } });
  await page.getByPlaceholder("API key or token").waitFor();
  assert.equal((await page.content()).includes(path.slice(-8)), false);
  await page.context().close();
});
