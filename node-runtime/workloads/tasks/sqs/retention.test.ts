/** What depends on days passing. test/sqs runs the real clients. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";
import { call, openApp } from "../testing/app.ts";
import { recount } from "../testing/nodes.ts";

const day = 86_400_000;
const arn = (name: string) => `arn:aws:sqs:us-east-1:000000000000:${name}`;

async function setUp(test: TestContext) {
  const opened = await openApp(test);
  const sqs = async (action: string, input: object) => {
    const headers = { "content-type": "application/x-amz-json-1.0" };
    const response = await opened.app.inject({
      method: "POST",
      url: `/sqs/${action}`,
      headers,
      payload: JSON.stringify(input),
    });
    assert.equal(response.statusCode, 200, response.body);
    return response.json<{ Messages?: { Body: string }[] }>();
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
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: arn("dlq"), maxReceiveCount: 1 });
  await sqs("CreateQueue", { QueueName: "q", Attributes: { RedrivePolicy } });
  await sqs("SendMessage", { QueueUrl: "q", MessageBody: "poison" });
  assert.deepEqual([await receive("q"), await receive("q")], [["poison"], []]);
  for (const types of [undefined, "q,dlq"])
    assert.deepEqual((await call(app, "POST", "/api/tasks/claim", { worker_id: "w" }, types)).body, { tasks: [] });
  await wait(3);
  await sqs("StartMessageMoveTask", { SourceArn: arn("dlq") });
  await wait(3);
  assert.deepEqual([await receive("q"), await receive("q"), await receive("dlq")], [["poison"], [], ["poison"]]);

  await sqs("PurgeQueue", { QueueUrl: "dlq" });
  const { id } = (await call(app, "POST", "/api/tasks", { type: "q", payload: "native", max_attempts: 2 })).body;
  for (const queue of ["q", "q", "dlq", "dlq", "dlq"]) await receive(queue);
  const { body } = await call(app, "GET", `/api/tasks/${String(id)}`);
  assert.partialDeepStrictEqual(body, { type: "dlq", status: "pending", attempts: 4, deadline: null });
});
