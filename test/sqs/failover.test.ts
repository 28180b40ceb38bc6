import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { run } from "../support/command.ts";
import { until } from "../support/until.ts";
import { monitorKey, signer, startCluster } from "./deployment.ts";
import { startCelery, startConsumer, startWorker } from "./examples.ts";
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
  const workers = {
    celery: startCelery(t, { ...env, ...signer }, { exitsOnFailedPoll: true }),
    consumer: startConsumer(t, env),
  };
  const args = [join(import.meta.dirname, "produce.py"), String(perWorker)];
  const producer = startWorker(t, python, args, env.HOME, { ...env, PYTHONPATH: env.HOME });
  const waitForOrders = async (count: number): Promise<void> => {
    const isDone = () => Object.values(workers).every(({ shipped }) => new Set(shipped).size >= count);
    const hasFailed = () => Object.values(workers).some((worker) => !worker.isRunning());
    await until(`${count} orders are shipped`, 360_000, () =>
      Promise.resolve(isDone() || hasFailed() || undefined),
    ).finally(() => {
      const logs = [producer, ...Object.values(workers)].map(({ log }) => log.slice(-40).join("\n"));
      assert.ok(isDone(), logs.join("\n\n"));
    });
  };
  const findLeader = (ids: string[]): Promise<string> =>
    until("one of these members leads", 180_000, async () => {
      const options = { headers: { "x-api-key": monitorKey } };
      const { leader } = await running.expectOk(ids[0] ?? "", "/api/v1/cluster/leader", options);
      return ids.find((id) => id === leader);
    });

  for (const share of [0.1, 0.35, 0.6]) {
    await waitForOrders(share * perWorker);
    const leader = await findLeader(running.others());
    t.diagnostic(
      `killing ${leader} after ${workers.celery.shipped.length} and ${workers.consumer.shipped.length} tasks`,
    );
    await running.kill(leader);
    await findLeader(running.others(leader));
    running.launch(leader);
    await running.ready();
  }
  await waitForOrders(perWorker);
  assert.equal(await producer.ended, 0, producer.log.join("\n"));
  for (const [name, { shipped }] of Object.entries(workers)) {
    assert.deepEqual(new Set(shipped), new Set(Array.from({ length: perWorker }, (_, order) => String(order))), name);
    t.diagnostic(`${name} processed ${shipped.length - perWorker} tasks more than once`);
  }
});
