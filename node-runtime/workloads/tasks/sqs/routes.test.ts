/** What the comparison with moto in test/sqs cannot cover. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { SQS } from "@aws-sdk/client-sqs";
import { call, startTestNode } from "../../../node/testing/in-process-node.ts";

async function start(t: TestContext) {
  const { url } = await startTestNode(t);
  const credentials = { accessKeyId: "unused", secretAccessKey: "unused" };
  const sqs = new SQS({ endpoint: url, region: "any", defaultsMode: "standard", maxAttempts: 1, credentials });
  const create = async (QueueName: string, Attributes = {}) => {
    const { QueueUrl } = await sqs.createQueue({ QueueName, Attributes });
    return { QueueUrl };
  };
  return { url, sqs, create };
}

test("a queue delivers native tasks, and deleting the message completes the task", async (t) => {
  const { url, sqs, create } = await start(t);
  const queue = await create("orders");
  const { body } = await call(url, "/api/v1/tasks", { method: "POST", body: { type: "orders", payload: { a: 1 } } });
  const { Messages: [message] = [] } = await sqs.receiveMessage(queue);
  assert.deepEqual([message?.MessageId, message?.Body], [body["id"], '{"a":1}']);
  const handle = { ReceiptHandle: message?.ReceiptHandle };
  await assert.rejects(sqs.deleteMessage({ ...(await create("other")), ...handle }), {
    name: "ReceiptHandleIsInvalid",
  });
  await sqs.deleteMessage({ ...queue, ...handle });
  assert.equal((await call(url, `/api/v1/tasks/${String(body["id"])}`)).body["status"], "completed");
});

test("a move task returns dead letters to their source", async (t) => {
  const { sqs, create } = await start(t);
  const arn = "arn:aws:sqs:us-east-1:000000000000:dead";
  const dead = await create("dead");
  const queue = await create("orders", {
    RedrivePolicy: JSON.stringify({ deadLetterTargetArn: arn, maxReceiveCount: 1 }),
  });
  const receive = async (from: typeof queue) =>
    (await sqs.receiveMessage({ ...from, VisibilityTimeout: 0, MessageSystemAttributeNames: ["All"] })).Messages?.[0];
  await sqs.sendMessage({ ...queue, MessageBody: "a" });
  const handle = { ReceiptHandle: (await receive(queue))?.ReceiptHandle, VisibilityTimeout: 5 };
  await assert.rejects(sqs.changeMessageVisibility({ ...queue, ...handle }), { name: "MessageNotInflight" });
  assert.equal(await receive(queue), undefined);
  assert.match(String((await receive(dead))?.Attributes?.DeadLetterQueueSourceArn), /:orders$/);
  await sqs.startMessageMoveTask({ SourceArn: arn });
  assert.equal((await receive(queue))?.Attributes?.ApproximateReceiveCount, "1");
});

test("maxReceiveCount defaults to 10", async (t) => {
  const { sqs, create } = await start(t);
  const deadLetterTargetArn = "arn:aws:sqs:us-east-1:000000000000:dead";
  await create("dead");
  const queue = await create("orders", { RedrivePolicy: JSON.stringify({ deadLetterTargetArn }) });
  const { Attributes } = await sqs.getQueueAttributes({ ...queue, AttributeNames: ["RedrivePolicy"] });
  assert.deepEqual(JSON.parse(Attributes?.RedrivePolicy ?? ""), { deadLetterTargetArn, maxReceiveCount: 10 });
});

test("lists queues in pages", async (t) => {
  const { sqs, create } = await start(t);
  const urls = (await Promise.all(["a", "a-b", "b"].map((name) => create(name)))).map(({ QueueUrl }) => QueueUrl);
  const first = await sqs.listQueues({ MaxResults: 2 });
  const rest = await sqs.listQueues({ MaxResults: 2, NextToken: first.NextToken });
  assert.deepEqual([first.QueueUrls, rest.QueueUrls, rest.NextToken], [urls.slice(0, 2), urls.slice(2), undefined]);
});

test("names what it does not support", async (t) => {
  const { sqs, create } = await start(t);
  await assert.rejects(create("a", { KmsMasterKeyId: "key" }), { name: "UnsupportedOperation", message: /encrypted/ });
  await assert.rejects(sqs.removePermission({ QueueUrl: "a", Label: "b" }), {
    message: /RemovePermission is not supported/,
  });
});
