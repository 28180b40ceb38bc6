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

async function failTask(node: NodeProcess, type: string, error = "broken", labels = {}): Promise<string> {
  const [path, token] = await startTask(node, { type, labels });
  await node.call(`${path}/fail`, { fencing_token: token, error, retryable: false });
  return path;
}

async function createDeadLetter(node: NodeProcess, type: string, queue: string): Promise<string> {
  await node.call(`/api/v1/task-types/${type}`, { dead_letter_queue: queue }, "PATCH");
  const [path, token] = await startTask(node, { type, max_attempts: 1 });
  await node.call(`${path}/fail`, { fencing_token: token, error: "broken" });
  return path;
}

const admin = "admin-token-4f1d0c7be2a95836";
const submitter = "submit-key-0c4d962b8e3715fa";
const teamKey = { key: submitter, name: "shop", permissions: ["submitter"], task_types: ["mail"] };
const teamConfig = { security: { auth: { enabled: true }, admin_token: admin, api_keys: [teamKey] } };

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
  await expectText(page, "#bulk-list td", "2 changed, 0 skipped");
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

test("retries more failed tasks than fit in one request, without tasks:manage", async () => {
  await using node = await startNode(teamConfig);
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
  await signIn(page, submitter);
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
  await page.locator("#schedule-list .link").waitFor();
  const cells = await page.locator("#schedule-list tr:first-child td").allTextContents();
  assert.deepEqual(cells, ["nightly", "report", "0 3 * * *", "Asia/Tokyo", "paused", "–", "–", "ResumeRun now"]);
  await assertInert(watched);
  await page.locator("#schedule-list .link").click();
  await expectDetail(page, "Payload", toShownJson(hostile));
  await page.context().close();
});

test("explains a missing permission and changes nothing", async () => {
  const reader = "reader-key-b8e3715fa0c4d962";
  const keys = [{ key: reader, name: "reader", permissions: ["readonly"] }, teamKey];
  await using node = await startNode({ security: { auth: { enabled: true }, admin_token: admin, api_keys: keys } });
  const path = await failTask(node, "mail");
  const shortId = `…${path.slice(-27, -23)}…${path.slice(-4)}`;
  await failTask(node, "payroll");
  const { page } = await openPage(browser, node.url);
  const denied = (permission: string) =>
    `failed. Permission denied: this request requires the permission ${permission}, which reader does not have`;
  await signIn(page, reader);
  await clickAndConfirm(page, "Pause mail");
  await expectText(page, "#type-outcome", `Pause mail ${denied("tasks:manage")}`);
  await page.locator("#task-list button", { hasText: "mail" }).click();
  await page.getByRole("button", { name: "Retry task" }).click();
  await expectText(page, "#details-outcome", `Retry task ${shortId} ${denied("tasks:submit")}`);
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
  assert.equal((await page.content()).includes(shortId), false);
  await page.context().close();
});

test("sorts troubled types first across API pages, counts dead letters, and redrives them", async () => {
  await using node = await startNode();
  for (const prefix of ["a", "b"]) {
    const tasks = Array.from({ length: 501 }, (_, index) => ({ type: `${prefix}${index}` }));
    await node.call("/api/v1/tasks/batch", { tasks });
  }
  await failTask(node, "x-failing");
  const path = await createDeadLetter(node, "y-mail", "z-dead");
  await node.call("/api/v1/tasks", { type: "z-dead" });
  const { page, problems } = await openPage(browser, node.url);
  await expectText(page, ".tile", "2 dead letters");
  await expectText(page, ".tile", "1,002 pending");
  const names = await page.locator("#type-list .link").allTextContents();
  assert.deepEqual(names.slice(0, 4), ["y-mail", "z-dead", "x-failing", "a0"]);
  const cells = await page.locator("#type-list tbody tr:nth-child(2) td").allTextContents();
  assert.deepEqual(cells.slice(1, 8), ["0", "0", "0", "0", "0", "0", "2"]);
  await expectText(page, "#type-list .remark", "1 in z-dead");
  await expectText(page, "#task-list .tag", "dead letter");

  assert.match(await clickAndConfirm(page, "Redrive dead letters of z-dead"), /returns to the type that it came from/);
  await page.locator("#bulk-list td", { hasText: /^1 changed, 1 skipped.*is not a dead letter/ }).waitFor();
  assert.partialDeepStrictEqual(await node.call(path), { type: "y-mail", status: "pending" });
  await expectText(page, ".tile", "1,003 pending");
  assert.deepEqual(problems, []);
  await page.context().close();
});

test("filters by label and error, and changes only the matching tasks in bulk", async () => {
  await using node = await startNode();
  const labels = { customer: `a=${hostile}` };
  const matching = await failTask(node, "mail", hostile, labels);
  const others = [
    await failTask(node, "mail", "timeout", labels),
    await failTask(node, "mail", hostile),
    await failTask(node, "report", hostile, labels),
  ];
  const { id: waiting } = await node.call("/api/v1/tasks", { type: "mail" });
  const watched = await openPage(browser, node.url);
  const { page } = watched;
  await page.getByRole("button", { name: "mail", exact: true }).click();
  await clickAndConfirm(page, "Cancel matching tasks of mail");
  await expectText(page, ".tile", "1 cancelled");
  assert.equal((await node.call(`/api/v1/tasks/${String(waiting)}`))["status"], "cancelled");

  const label = page.getByRole("searchbox", { name: "Label" });
  await label.fill("customer");
  await page.locator("#task-list .failure", { hasText: "label" }).waitFor();
  assert.equal(await page.locator("#task-actions button").count(), 0);
  await label.fill("__proto__=x");
  await clickAndConfirm(page, "Delete matching tasks of mail");
  await page.locator("#task-outcome .failure").waitFor();

  await label.fill(`customer=${labels.customer}`);
  await page.getByRole("searchbox", { name: "Error" }).fill(hostile);
  await page.locator("[data-state=failed]").click();
  await waitForPoll(page);
  assert.equal(await page.locator("#task-list code").getAttribute("title"), matching.slice(-36));
  assert.deepEqual(await page.locator("#task-actions button").allTextContents(), ["Retry", "Delete"]);
  assert.deepEqual((await clickAndConfirm(page, "Delete matching tasks of mail")).split("\n"), [
    "Delete all matching tasks of mail (at most 3)? They are deleted permanently, with their payloads and results.",
    "",
    "States: failed",
    `Label: customer=${labels.customer}`,
    `Error contains: ${hostile}`,
  ]);
  await expectText(page, "#task-list", "No tasks found.");
  await assert.rejects(node.call(matching), /404/);
  for (const path of others) assert.equal((await node.call(path))["status"], "failed");
  await assertInert(watched);
  await page.context().close();
});

test("shows the progress of a bulk operation, and stops it", async () => {
  await using node = await startNode();
  for (let count = 0; count < 3; count += 1) await failTask(node, "mail");
  // The retry waits as soon as the type is full.
  await node.call("/api/v1/task-types/mail", { max_queued: 1 }, "PATCH");
  const watched = await openPage(browser, node.url);
  const { page } = watched;
  await clickAndConfirm(page, "Retry failed tasks of mail");
  await page.locator("#bulk-list td", { hasText: "1 changed of at most 3, 0 skipped" }).waitFor();
  await expectText(page, "#type-list .mark", "full");
  await assertInert(watched);
  await page.getByRole("button", { name: "Stop bulk operation" }).click();
  await expectText(page, "#bulk-list .tag", "cancelled");
  await expectText(page, ".tile", "2 failed");
  await page.context().close();
});

test("opens a link to a task after a team signs in, and counts dead letters in a queue that it cannot read", async () => {
  await using node = await startNode(teamConfig);
  const path = await failTask(node, "mail");
  await createDeadLetter(node, "mail", "dead");
  await createDeadLetter(node, "payroll", "dead");
  const link = `${node.url}/#task=${path.slice(-36)}`;
  const { page } = await openPage(browser, link);
  await page.getByPlaceholder("API key or token").fill(submitter);
  await page.keyboard.press("Enter");
  await expectDetail(page, "Link", link);
  await page.keyboard.press("Escape");
  await expectText(page, ".tile", "1 dead letters");
  await page.getByRole("button", { name: "mail", exact: true }).click();
  await clickAndConfirm(page, "Delete matching tasks of mail");
  await page.locator("#task-outcome .failure", { hasText: "requires the permission tasks:manage" }).waitFor();
  assert.equal((await node.call(path))["status"], "failed");
  assert.equal(await page.locator("dialog").isVisible(), false);
  assert.equal((await page.content()).includes("payroll"), false);
  await page.context().close();
});

test("pauses, resumes and runs a declared schedule", async () => {
  await using node = await startNode({ tasks: { schedules: [{ type: "report", name: "yearly", cron: "@yearly" }] } });
  const path = "/api/v1/schedules/report/yearly";
  const { page, problems } = await openPage(browser, node.url);
  await expectText(page, "#schedule-list .remark", "declared in the stack file");
  await clickAndConfirm(page, "Pause schedule report/yearly");
  await expectText(page, "#schedule-list .mark", "paused");
  await page.getByRole("button", { name: "Resume schedule report/yearly" }).click();
  await expectText(page, "#schedule-outcome", "Resumed schedule report/yearly.");
  assert.equal((await node.call(path))["paused"], false);
  await clickAndConfirm(page, "Run now schedule report/yearly");
  await page.locator("#schedule-list .link").click();
  await expectDetail(page, "Labels", toShownJson({ schedule: "yearly", slot: "manual" }));
  assert.deepEqual(problems, []);
  await page.context().close();
});
