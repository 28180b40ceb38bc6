import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";
import { callSqs, openApp, queueArn } from "../testing/app.ts";
import { indexKeys } from "../testing/nodes.ts";

const QueueUrl = "q.fifo";

async function setUp(test: TestContext, attributes: object = {}) {
  const opened = await openApp(test, { retention: { max_finished_tasks: 0 } });
  const sqs = (action: string, input: object = {}) => callSqs(opened.app, action, { QueueUrl, ...input });
  const Attributes = { FifoQueue: "true", ContentBasedDeduplication: "true" };
  await sqs("CreateQueue", { QueueName: "dead.fifo", Attributes });
  await sqs("CreateQueue", { QueueName: QueueUrl, Attributes: { ...Attributes, ...attributes } });
  /** The group is the first letter. */
  const send = (MessageBody: string, more = {}) =>
    sqs("SendMessage", { MessageBody, MessageGroupId: MessageBody[0], ...more });
  const handles = new Map<string | undefined, string | undefined>();
  const receive = async (MaxNumberOfMessages = 10, more = {}) => {
    const { Messages = [] } = await sqs("ReceiveMessage", { MaxNumberOfMessages, ...more });
    for (const { Body, ReceiptHandle } of Messages) handles.set(Body, ReceiptHandle);
    return Messages.map(({ Body }) => Body).join(" ");
  };
  const remove = (body: string) => sqs("DeleteMessage", { ReceiptHandle: handles.get(body) });
  const wait = async (seconds: number) => {
    opened.clock.time += seconds * 1_000;
    await opened.tasks.sweeper.sweep();
  };
  return { ...opened, sqs, send, receive, remove, wait };
}

it("a group is delivered in order, and waits while its first message is in flight", async (test) => {
  const { send, receive, remove, wait } = await setUp(test);
  for (const body of ["a1", "a2", "a3", "b1"]) await send(body);
  assert.deepEqual([await receive(1), await receive(), await receive()], ["a1", "b1", ""]);
  await wait(30);
  assert.equal(await receive(), "a1 b1 a2 a3");
  await send("a4");
  await remove("a1");
  await remove("a3");
  assert.equal(await receive(), "");
  await wait(30);
  assert.equal(await receive(), "a2 b1 a4");
});

it("a duplicate is dropped for five minutes, even after its original was deleted", async (test) => {
  const { sqs, send, receive, remove, wait, store } = await setUp(test);
  await wait(200);
  const first = await send("a1");
  assert.equal(await receive(), "a1");
  await remove("a1");
  await wait(299);
  assert.deepEqual([await send("a1"), await receive()], [first, ""]);
  await wait(1);
  const second = await send("a1");
  assert.ok(BigInt(String(second["SequenceNumber"])) > BigInt(String(first["SequenceNumber"])));
  const Entries = ["x", "y"].map((Id) => ({
    Id,
    MessageBody: Id,
    MessageGroupId: "g",
    MessageDeduplicationId: "same",
  }));
  await sqs("SendMessageBatch", { Entries });
  assert.equal(await receive(), "a1 x");
  await sqs("PurgeQueue");
  await wait(600);
  assert.deepEqual(
    (await indexKeys(store)).filter((key) => !key.startsWith("tasks/policy/")),
    [],
  );
});

it("a purge forgets the deduplication IDs", async (test) => {
  const { sqs, send, receive } = await setUp(test);
  await send("a1");
  await sqs("PurgeQueue");
  await send("a1");
  await send("a1");
  assert.equal(await receive(), "a1");
});

it("a high-throughput queue deduplicates within each group", async (test) => {
  const Attributes = { DeduplicationScope: "messageGroup", FifoThroughputLimit: "perMessageGroupId" };
  const { sqs, send, receive } = await setUp(test, Attributes);
  for (const body of ["a1", "a2", "b1"]) await send(body, { MessageDeduplicationId: "same" });
  assert.equal(await receive(), "a1 b1");
  assert.deepEqual(
    (await sqs("GetQueueAttributes", { AttributeNames: Object.keys(Attributes) }))["Attributes"],
    Attributes,
  );
});

it("a repeated receive attempt gets the same messages and restarts their timeout, until one is deleted", async (test) => {
  const { sqs, send, receive, remove, wait } = await setUp(test);
  for (const body of ["a1", "b1", "c1"]) await send(body);
  const attempt = { ReceiveRequestAttemptId: "attempt" };
  const first = await sqs("ReceiveMessage", { MaxNumberOfMessages: 2, ...attempt });
  await wait(20);
  assert.deepEqual(await sqs("ReceiveMessage", { MaxNumberOfMessages: 2, ...attempt }), first);
  await wait(20);
  assert.deepEqual(
    [await receive(10, { ReceiveRequestAttemptId: "other" }), await receive(2, attempt)],
    ["c1", "a1 b1"],
  );
  await remove("a1");
  await send("d1");
  assert.equal(await receive(2, attempt), "d1");
});

it("a dead letter unblocks its group, and a redrive appends it", async (test) => {
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: queueArn("dead.fifo"), maxReceiveCount: 1 });
  const {
    sqs,
    send,
    receive,
    remove,
    wait,
    clock,
    tasks: { reader },
  } = await setUp(test, { RedrivePolicy });
  for (const body of ["a1", "a2", "a3"]) await send(body);
  assert.equal(await receive(2), "a1 a2");
  await wait(30);
  assert.equal(await receive(), "a3");
  const { tasks } = await reader.list({ types: ["dead.fifo"], status: "pending", limit: 1, order: "ascending" });
  assert.equal(tasks[0]?.task.deadline, clock.time + 4 * 86_400_000);
  await sqs("StartMessageMoveTask", { SourceArn: queueArn("dead.fifo") });
  assert.equal(await receive(), "");
  await remove("a3");
  assert.equal(await receive(), "a1 a2");
});

it("the parameters must fit the kind of the queue", async (test) => {
  const { sqs, send } = await setUp(test, { ContentBasedDeduplication: "false" });
  await sqs("CreateQueue", { QueueName: "standard" });
  const responses = [
    await send("a"),
    await send("a", { MessageDeduplicationId: "1", DelaySeconds: 5 }),
    await send("a", { MessageDeduplicationId: "1", MessageGroupId: undefined }),
    await sqs("CreateQueue", { QueueName: "other.fifo" }),
    await sqs("CreateQueue", { QueueName: "other", Attributes: { FifoQueue: "true" } }),
    await sqs("StartMessageMoveTask", { SourceArn: queueArn("dead.fifo"), DestinationArn: queueArn("standard") }),
  ];
  const invalid = "InvalidParameterValueException";
  assert.deepEqual(
    responses.map(({ error }) => error),
    [invalid, invalid, "MissingRequiredParameterException", invalid, invalid, invalid],
  );
});
