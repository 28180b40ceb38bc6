/** What depends on days passing. test/sqs runs the real clients. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";
import { until } from "../../../../test/support/until.ts";
import { call, callSqs, openApp, queueArn, readCounts } from "../testing/app.ts";
import { recount } from "../testing/nodes.ts";

const day = 86_400_000;

async function setUp(test: TestContext) {
  const opened = await openApp(test);
  const sqs = async (action: string, input: object) => {
    const response = await callSqs(opened.app, action, input);
    assert.equal(response.error, undefined);
    return response;
  };
  const receive = async (QueueUrl: string) =>
    ((await sqs("ReceiveMessage", { QueueUrl, VisibilityTimeout: 0 })).Messages ?? []).map(({ Body }) => Body);
  const wait = async (days: number) => {
    opened.clock.time += days * day;
    await opened.tasks.sweeper.sweep();
  };
  return { ...opened, sqs, receive, wait };
}

it("a new retention period applies to existing messages, which then become failed tasks", async (test) => {
  const { sqs, store, wait } = await setUp(test);
  await sqs("CreateQueue", { QueueName: "q" });
  for (const DelaySeconds of [0, 0, 900]) await sqs("SendMessage", { QueueUrl: "q", MessageBody: "m", DelaySeconds });
  await sqs("ReceiveMessage", { QueueUrl: "q" });
  await sqs("SetQueueAttributes", { QueueUrl: "q", Attributes: { MessageRetentionPeriod: "1209600" } });
  await wait(13);
  assert.equal((await recount(store)).pending, 3);
  await wait(1);
  assert.equal((await recount(store)).failed, 3);
});

it("a dead letter is hidden from workers for all types, and its retention restarts when it is moved back", async (test) => {
  const { app, sqs, receive, wait } = await setUp(test);
  await sqs("CreateQueue", { QueueName: "dlq" });
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: queueArn("dlq"), maxReceiveCount: 1 });
  await sqs("CreateQueue", { QueueName: "q", Attributes: { RedrivePolicy } });
  await sqs("SendMessage", { QueueUrl: "q", MessageBody: "poison" });
  assert.deepEqual([await receive("q"), await receive("q")], [["poison"], []]);
  for (const types of [undefined, "q,dlq"])
    assert.deepEqual((await call(app, "POST", "/api/tasks/claim", { worker_id: "w" }, types)).body, { tasks: [] });
  await wait(3);
  await sqs("StartMessageMoveTask", { SourceArn: queueArn("dlq") });
  await wait(3);
  assert.deepEqual([await receive("q"), await receive("q"), await receive("dlq")], [["poison"], [], ["poison"]]);

  await sqs("PurgeQueue", { QueueUrl: "dlq" });
  const { id } = (await call(app, "POST", "/api/tasks", { type: "q", payload: "native", max_attempts: 2 })).body;
  for (const queue of ["q", "q", "dlq", "dlq", "dlq"]) await receive(queue);
  const { body } = await call(app, "GET", `/api/tasks/${String(id)}`);
  assert.partialDeepStrictEqual(body, { type: "dlq", status: "pending", attempts: 4, deadline: null });
});

it("a raised retention saves the messages that its operation has not reached yet", async (test) => {
  const { sqs, store, tasks, wait } = await setUp(test);
  await sqs("CreateQueue", { QueueName: "q" });
  await sqs("SendMessage", { QueueUrl: "q", MessageBody: "m" });
  tasks.bulkRunner.start();
  await tasks.bulkRunner.stop();
  await tasks.policies.update("q", "test", ({ queue }) => ({ queue: queue && { ...queue, retention: 14 * day } }));
  await wait(5);
  assert.equal((await recount(store)).pending, 1);
  const [operation] = await tasks.bulk.list();
  assert.partialDeepStrictEqual(operation, { state: "running", changed: 1 });
  await assert.rejects(tasks.bulk.cancel(operation?.id ?? ""), { code: "conflict" });
});

it("a deleted message loses its body", async (test) => {
  const { app, sqs, store } = await setUp(test);
  await sqs("CreateQueue", { QueueName: "q" });
  const { MessageId } = await sqs("SendMessage", { QueueUrl: "q", MessageBody: "private" });
  const { Messages: [message] = [] } = await sqs("ReceiveMessage", { QueueUrl: "q" });
  await sqs("DeleteMessage", { QueueUrl: "q", ReceiptHandle: message?.["ReceiptHandle"] });
  const { body } = await call(app, "GET", `/api/tasks/${String(MessageId)}`);
  assert.partialDeepStrictEqual(body, { status: "completed", payload: null });
  assert.doesNotMatch(JSON.stringify(await store.range({ prefix: "tasks/" })), /private/);
});

it("a move skips and counts the dead letters of a deleted queue", async (test) => {
  const { app, sqs, receive } = await setUp(test);
  await sqs("CreateQueue", { QueueName: "dlq" });
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: "arn:aws:sqs:eu-west-1:1:dlq", maxReceiveCount: 1 });
  for (const name of ["retired", "q"]) {
    await sqs("CreateQueue", { QueueName: name, Attributes: { RedrivePolicy } });
    await sqs("SendMessage", { QueueUrl: name, MessageBody: name });
    assert.deepEqual([await receive(name), await receive(name)], [[name], []]);
  }
  const { Attributes } = await sqs("GetQueueAttributes", { QueueUrl: "q", AttributeNames: ["RedrivePolicy"] });
  assert.deepEqual(Attributes, { RedrivePolicy });
  await sqs("DeleteQueue", { QueueUrl: "retired" });
  await sqs("StartMessageMoveTask", { SourceArn: queueArn("dlq") });
  assert.deepEqual([await receive("q"), (await readCounts(app, "dlq"))["pending"]], [["q"], 1]);
  const { Results } = await sqs("ListMessageMoveTasks", { SourceArn: queueArn("dlq") });
  assert.partialDeepStrictEqual(Results, [{ Status: "FAILED", ApproximateNumberOfMessagesMoved: 1 }]);
  assert.match(JSON.stringify(Results), /1 messages were skipped.*retired, which does not exist/);
});

it("neither a pause nor a long poll survives the deletion of its queue", async (test) => {
  const { app, sqs, receive, tasks } = await setUp(test);
  await sqs("CreateQueue", { QueueName: "q" });
  await call(app, "POST", "/api/task-types/q/pause");
  const polling = sqs("ReceiveMessage", { QueueUrl: "q", WaitTimeSeconds: 20 });
  await until("the poll waits", 10_000, () => Promise.resolve(tasks.dispatcher.waiting || undefined));
  await sqs("DeleteQueue", { QueueUrl: "q" });
  assert.equal(tasks.dispatcher.waiting, 0);
  await sqs("CreateQueue", { QueueName: "q" });
  await sqs("SendMessage", { QueueUrl: "q", MessageBody: "new" });
  assert.deepEqual([(await polling).Messages, await receive("q")], [undefined, ["new"]]);
});
