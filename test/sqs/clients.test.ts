/** The examples of docs/sqs.md with both forms of credentials: on one node, and through the load balancer with TLS. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { run, tryRun } from "../support/command.ts";
import { until } from "../support/until.ts";
import { type Environment, hashedKey, security, signer, startCluster, startSingleNode } from "./deployment.ts";
import { readExample, startCelery, startConsumer } from "./examples.ts";
import { python } from "./python.ts";

async function testExamples(t: TestContext, env: Environment): Promise<void> {
  const boto3 = `${readExample("boto3")}\nprint(queue)\nsqs.send_message(QueueUrl=queue, MessageBody="order 2")`;
  const [body, queueUrl = ""] = (await run(python, ["-c", boto3], { env })).split("\n");
  assert.deepEqual([body, new URL(queueUrl).origin], ["order 1", env.ADDRESS]);

  const delay = (order: string) =>
    run(python, ["-c", `import tasks; tasks.ship.delay("${order}")`], { env, cwd: env.HOME });
  const workers = [startConsumer(t, env), startCelery(t, env)];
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
  await delay("order 3");
  await waitFor([["order 2"], ["order 3"]]);
  await delay("order 4");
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
  for (const status of [429, 503]) assert.match(metrics, new RegExp(`status="${status}"\\} [1-9]`));
});
