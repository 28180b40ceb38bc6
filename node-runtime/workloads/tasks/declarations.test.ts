import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";
import { assertRejected, call, callSqs, finishAll, openApp, readCounts, submitMany } from "./testing/app.ts";

async function setUp(test: TestContext) {
  const opened = await openApp(test);
  const deploy = (options: Record<string, unknown>) => {
    opened.reconfigure(options);
    return opened.tasks.sweeper.sweep();
  };
  const read = async (path: string) => (await call(opened.app, "GET", `/api/${path}`)).body;
  return { ...opened, deploy, read };
}

it("a declared setting cannot be changed, and its removal leaves what the API has set", async (test) => {
  const { app, deploy, read } = await setUp(test);
  await call(app, "PATCH", "/api/task-types/a", { concurrency: 1, max_queued: 7 });
  await deploy({ types: [{ name: "a", concurrency: 5, retry: { delay: "10s" } }] });
  const declared = { concurrency: 5, retry_delay_seconds: 10, declared: ["concurrency", "retry_delay_seconds"] };
  assert.partialDeepStrictEqual(await read("task-types/a"), { ...declared, max_queued: 7 });
  assertRejected(await call(app, "PATCH", "/api/task-types/a", { concurrency: null }), 409, "declared");
  assert.equal((await call(app, "PATCH", "/api/task-types/a", { concurrency: 5, paused: true })).status, 200);
  await deploy({ types: [{ name: "a", concurrency: 6 }] });
  assert.partialDeepStrictEqual(await read("task-types/a"), {
    concurrency: 6,
    retry_delay_seconds: null,
    paused: true,
  });
  await deploy({});
  assert.partialDeepStrictEqual(await read("task-types/a"), { concurrency: null, max_queued: 7, paused: true });
});

it("a type's longer retention applies before the default that the same deployment lowers", async (test) => {
  const { app, clock, tasks, reconfigure } = await setUp(test);
  await submitMany(app, 1, { type: "a" });
  await finishAll(app, "a");
  clock.time += 3_600_000;
  const retention = { finished_tasks: "1m" };
  reconfigure({ retention, types: [{ name: "a", retention: { finished_tasks: "7d" } }] });
  await tasks.retention.step();
  await tasks.sweeper.sweep();
  assert.equal((await readCounts(app, "a"))["completed"], 1);
});

it("a declared queue works with SQS clients, which can tag it, but not change or delete it", async (test) => {
  const { app, deploy } = await setUp(test);
  const queue = { name: "q", sqs: { visibility_timeout: "1m" }, dead_letter_queue: "dead", retry: { max_attempts: 1 } };
  await deploy({ types: [queue, { name: "dead", sqs: {} }] });
  const sqs = (action: string, input = {}) => callSqs(app, action, { QueueUrl: "q", ...input });
  const responses = [
    await sqs("CreateQueue", { QueueName: "q", Attributes: { VisibilityTimeout: "60" } }),
    await sqs("TagQueue", { Tags: { team: "x" } }),
    await sqs("SetQueueAttributes", { Attributes: { VisibilityTimeout: "5" } }),
    await sqs("SetQueueAttributes", { Attributes: { RedrivePolicy: "" } }),
    await sqs("DeleteQueue"),
  ];
  assert.deepEqual(
    responses.map(({ error }) => error),
    [undefined, undefined, ...Array<string>(3).fill("UnsupportedOperation")],
  );
  await sqs("SendMessage", { MessageBody: "poison" });
  for (let receives = 0; receives < 2; receives += 1) await sqs("ReceiveMessage", { VisibilityTimeout: 0 });
  await deploy({});
  assert.equal((await sqs("SendMessage", { MessageBody: "m" })).error, "QueueDoesNotExist");
  assert.equal((await readCounts(app, "dead"))["pending"], 1);
});

it("a declared schedule stays paused through a deployment, and one from the API is left alone", async (test) => {
  const { app, deploy, read } = await setUp(test);
  await call(app, "PUT", "/api/schedules/a/own", { cron: "@daily" });
  const schedule = { type: "a", name: "nightly", cron: "@daily", payload: '{"dry_run": true}' };
  await deploy({ schedules: [schedule] });
  const path = "/api/schedules/a/nightly";
  assertRejected(await call(app, "PUT", path, { cron: "@hourly" }), 409, "declared");
  assertRejected(await call(app, "DELETE", path), 409, "declared");
  await call(app, "POST", `${path}/pause`);
  await deploy({ schedules: [{ ...schedule, cron: "@weekly" }] });
  const expected = { cron: "@weekly", paused: true, declared: true, payload: { dry_run: true } };
  assert.partialDeepStrictEqual(await read("schedules/a/nightly"), expected);
  await deploy({});
  assert.deepEqual(
    ((await read("schedules"))["schedules"] as { name: string }[]).map(({ name }) => name),
    ["own"],
  );
});

it("an adopted queue keeps the attributes that are not declared", async (test) => {
  const { app, deploy } = await setUp(test);
  await callSqs(app, "CreateQueue", { QueueName: "q", Attributes: { MessageRetentionPeriod: "1209600" } });
  await deploy({ types: [{ name: "q", sqs: { visibility_timeout: "15m" } }] });
  const { Attributes } = await callSqs(app, "GetQueueAttributes", { QueueUrl: "q", AttributeNames: ["All"] });
  assert.partialDeepStrictEqual(Attributes, { MessageRetentionPeriod: "1209600", VisibilityTimeout: "900" });
});
