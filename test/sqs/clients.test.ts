/** The examples of docs/sqs.md with both forms of credentials: on one node, and through the load balancer with TLS. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { parseAllDocuments } from "yaml";
import { run, tryRun } from "../support/command.ts";
import { until } from "../support/until.ts";
import { type Environment, hashedKey, security, signer, startCluster, startSingleNode } from "./deployment.ts";
import { readExample, sendCeleryTask, startCelery, startConsumer } from "./examples.ts";
import { python } from "./python.ts";

async function testExamples(t: TestContext, env: Environment): Promise<void> {
  const boto3 = `${readExample("boto3")}\nprint(queue)\nsqs.send_message(QueueUrl=queue, MessageBody="order 2")`;
  const [body, queueUrl = ""] = (await run(python, ["-c", boto3], { env })).split("\n");
  assert.deepEqual([body, new URL(queueUrl).origin], ["order 1", env.ADDRESS]);

  const workers = [startConsumer(t, env), await startCelery(t, env)];
  const log = () => workers.flatMap((worker) => worker.log).join("\n");
  const waitFor = (expected: string[][]) =>
    until("the orders are shipped", 90_000, () => {
      assert.deepEqual(
        workers.map(({ shipped }) => shipped),
        expected,
        log(),
      );
      return Promise.resolve(true);
    });
  await sendCeleryTask(env, "order 3");
  await waitFor([["order 2"], ["order 3"]]);
  await sendCeleryTask(env, "order 4");
  await waitFor([["order 2"], ["order 3", "order 4"]]);
  assert.doesNotMatch(log(), /0123456789/);
}

async function testCredentials(t: TestContext, env: Environment): Promise<void> {
  await t.test("an API key as the access key ID", (step) => testExamples(step, env));
  await t.test("a signature", (step) => testExamples(step, { ...env, ...signer }));
  await t.test("wrong credentials", async () => {
    for (const wrong of [
      { AWS_ACCESS_KEY_ID: signer.AWS_ACCESS_KEY_ID },
      { AWS_ACCESS_KEY_ID: "app", AWS_SECRET_ACCESS_KEY: hashedKey },
    ]) {
      const { stderr } = await tryRun(python, ["-c", readExample("boto3")], { env: { ...env, ...wrong } });
      assert.match(stderr, /\(SignatureDoesNotMatch\).*set the access key ID to an API key/);
    }
  });
}

test("on one node", async (t) => {
  await testCredentials(t, await startSingleNode(t, { security }));
});

test("a queue moves from moto with its settings and messages", async (t) => {
  const env = await startSingleNode(t, { security });
  await run(python, [join(import.meta.dirname, "move.py"), readExample("Move from SQS")], { env });
});

test("on three members, through the load balancer with TLS", async (t) => {
  await testCredentials(t, (await startCluster(t)).env);
});

test("the clients retry if the load balancer throttles them", async (t) => {
  const { env, metricsUrl } = await startCluster(t, { rate_limits: { api: { requests_per_second: 1, burst: 0 } } });
  // The standard mode retries by the error's name, and not every 429.
  await testExamples(t, { ...env, AWS_RETRY_MODE: "standard", AWS_MAX_ATTEMPTS: "20" });
  const metrics = await (await fetch(metricsUrl)).text();
  assert.match(metrics, /status="429"\} [1-9]/);
});

/** boto3 with the protocol of its earlier releases. */
const queryClient = `
import os, boto3
from botocore import parsers, serialize
sqs = boto3.client("sqs", endpoint_url=os.environ["ADDRESS"], region_name="us-east-1")
sqs.meta.service_model.resolved_protocol = "query"
sqs.meta.service_model.metadata.update(protocol="query", protocols=["query"])
sqs._serializer = serialize.create_serializer("query")
sqs.list_queues()
`;

test("a client of the XML protocol can read its error", async (t) => {
  const env = await startSingleNode(t, { security });
  const { stderr } = await tryRun(python, ["-c", queryClient], { env });
  assert.match(stderr, /\(AWS.SimpleQueueService.UnsupportedOperation\).*only the JSON protocol/);
});

/** What KEDA 2.20's scaler does with the metadata of its trigger: it adds up these attributes. */
const kedaScaler = `
import json, os, sys, boto3
trigger = json.loads(sys.argv[1])
sqs = boto3.client("sqs", endpoint_url=os.environ["ADDRESS"], region_name=trigger["awsRegion"])
names = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]
attributes = sqs.get_queue_attributes(QueueUrl=trigger["queueURL"], AttributeNames=names)["Attributes"]
print(sum(int(attributes[name]) for name in names))
`;

const fillQueue = `
import os, boto3
sqs = boto3.client("sqs", endpoint_url=os.environ["ADDRESS"], region_name="us-east-1")
queue = sqs.create_queue(QueueName="celery", Attributes={"VisibilityTimeout": "900"})["QueueUrl"]
for delay in [0, 0, 0, 900]:
    sqs.send_message(QueueUrl=queue, MessageBody="a", DelaySeconds=delay)
sqs.receive_message(QueueUrl=queue)
`;

test("KEDA's request counts the waiting and in-flight messages, with a key that can only read", async (t) => {
  const key = "the-key-of-keda-0123456789";
  const kedaKey = { name: "keda", key_hash: hash("sha256", key), permissions: ["tasks:read"], task_types: ["celery"] };
  const api_keys = [...(security["api_keys"] as object[]), kedaKey];
  const env = await startSingleNode(t, { security: { ...security, api_keys } });
  await run(python, ["-c", fillQueue], { env });
  const { spec } = parseAllDocuments(readExample("KEDA")).at(-1)?.toJS() as {
    spec: { triggers: [{ metadata: object }] };
  };
  const args = ["-c", kedaScaler, JSON.stringify(spec.triggers[0].metadata)];
  await until("the depth is 3", 60_000, async () => {
    assert.equal(await run(python, args, { env: { ...env, AWS_ACCESS_KEY_ID: key } }), "3\n");
    return true;
  });
});
