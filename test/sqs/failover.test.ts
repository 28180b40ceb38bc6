import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { run } from "../support/command.ts";
import { until } from "../support/until.ts";
import { signer, startCluster } from "./deployment.ts";
import { startCelery, startConsumer } from "./examples.ts";
import { python } from "./python.ts";

const perWorker = 5_000;

/** A message whose response is lost stays invisible for the visibility timeout, which Celery would set to 30 minutes. */
const createQueues = `
import boto3, os
sqs = boto3.client("sqs", endpoint_url=os.environ["ADDRESS"], region_name="us-east-1")
for name in ["celery", "orders"]:
    sqs.create_queue(QueueName=name, Attributes={"VisibilityTimeout": "15"})
`;

test("Celery and sqs-consumer process 10,000 tasks while the leader is killed three times", async (t) => {
  const { running, env } = await startCluster(t);
  await run(python, ["-c", createQueues], { env });
  const workers = { celery: startCelery(t, { ...env, ...signer }), consumer: startConsumer(t, env) };
  const waitForOrders = async (count: number): Promise<void> => {
    const isDone = () => Object.values(workers).every(({ shipped }) => new Set(shipped).size >= count);
    const hasFailed = () => Object.values(workers).some((worker) => !worker.isRunning());
    await until(`${count} orders are shipped`, 120_000, () => Promise.resolve(isDone() || hasFailed() || undefined));
    for (const worker of Object.values(workers)) assert.ok(worker.isRunning(), worker.log.slice(-60).join("\n"));
  };
  const killLeaders = async (): Promise<void> => {
    for (const share of [0.1, 0.35, 0.6]) {
      await waitForOrders(share * perWorker);
      const leader = await running.leader();
      t.diagnostic(`killing ${leader} after ${workers.celery.shipped.length} and ${workers.consumer.shipped.length}`);
      await running.kill(leader);
      await until(
        "a new leader",
        60_000,
        async () => (await running.leader(running.others(leader))) !== leader || undefined,
      );
      running.launch(leader);
      await running.ready();
    }
  };
  const options = { env: { ...env, PYTHONPATH: env.HOME }, timeout: 900_000 };
  await Promise.all([
    run(python, [join(import.meta.dirname, "produce.py"), String(perWorker)], options),
    killLeaders(),
  ]);
  await waitForOrders(perWorker);
  for (const [name, { shipped }] of Object.entries(workers)) {
    assert.deepEqual(new Set(shipped), new Set(Array.from({ length: perWorker }, (_, order) => String(order))), name);
    t.diagnostic(`${name} processed ${shipped.length - perWorker} tasks more than once`);
  }
});
