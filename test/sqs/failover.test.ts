import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { run } from "../support/command.ts";
import { until } from "../support/until.ts";
import { type Environment, monitorKey, signer, startCluster } from "./deployment.ts";
import {
  sendCeleryTask,
  startBlockingCelery,
  startCelery,
  startConsumer,
  startWorker,
  type Worker,
} from "./examples.ts";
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
    celery: await startCelery(t, { ...env, ...signer }),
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

async function expectShipped(worker: Worker, env: Environment, order: string): Promise<void> {
  await until(`${order} is sent`, 180_000, () => sendCeleryTask(env, order).then(() => true));
  await until(`${order} is shipped`, 180_000, () =>
    Promise.resolve(worker.shipped.includes(order) || !worker.isRunning() || undefined),
  ).finally(() => {
    assert.ok(worker.shipped.includes(order), worker.log.join("\n"));
  });
}

test("a Celery worker survives the loss of the quorum and of all nodes, and its polls count as errors", async (t) => {
  const { running, env, metricsUrl } = await startCluster(t);
  await run(python, ["-c", createQueues], { env });
  const worker = await startCelery(t, env);
  const countErrors = async (): Promise<number> => {
    const metrics = await (await fetch(metricsUrl)).text();
    return Number(/requests_total\{kind="write",status="503"\} (\d+)/.exec(metrics)?.[1] ?? 0);
  };
  await expectShipped(worker, env, "before");
  const ids = running.others();
  for (const victims of [ids.slice(0, 2), ids.slice(2)]) {
    await Promise.all(victims.map((id) => running.kill(id)));
    const wanted = (await countErrors()) + 3;
    const hasPolled = async () => (await countErrors()) >= wanted || !worker.isRunning() || undefined;
    await until("three more polls have failed", 180_000, hasPolled);
    assert.ok(worker.isRunning(), worker.log.join("\n"));
  }
  for (const id of ids) running.launch(id);
  await running.ready();
  await expectShipped(worker, env, "after");
});

test("a Celery worker without the event loop trusts AWS_CA_BUNDLE, and survives the load balancer's outage", async (t) => {
  const { env, restartBalancer } = await startCluster(t);
  await run(python, ["-c", createQueues], { env });
  const worker = startBlockingCelery(t, env);
  await expectShipped(worker, env, "before");
  const hasNoticed = () => worker.log.some((line) => line.includes("Cannot connect")) || !worker.isRunning();
  await restartBalancer(() => until("it fails to connect", 180_000, () => Promise.resolve(hasNoticed() || undefined)));
  await expectShipped(worker, env, "after");
});
