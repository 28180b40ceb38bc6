/** Runbooks for the alerts of one task type, while a second type is healthy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { RunbookRunner } from "./runbook-runner.ts";

interface Claimed {
  tasks: { id: string; claim: { fencing_token: number } }[];
}

test("task types", async (t) => {
  const runner = await RunbookRunner.start(t, {
    nodes: { tasks: { retry: { max_attempts: 1 } } },
    spec: { observability: { alerts: { thresholds: { queue_wait: "2s" } } } },
  });
  const { cluster, prometheus } = runner.observed;
  const send = (method: string, path: string, body?: unknown) =>
    cluster.expectOk("node-1", `/api/v1/${path}`, { method, body, headers: runner.admin });
  const submit = async (type: string, count = 1) => {
    for (let index = 0; index < count; index += 1) await send("POST", "tasks", { type, payload: {} });
  };
  const claim = async (type: string) => {
    const request = { worker_id: "worker", types: [type], limit: 10, wait_seconds: 1, lease_seconds: 300 };
    const result = await send("POST", "tasks/claim", request);
    return (result as unknown as Claimed).tasks;
  };
  const finish = (tasks: Claimed["tasks"], end: "complete" | "fail" = "complete") => {
    const body = end === "fail" ? { error: "no disk" } : { result: 1 };
    return Promise.all(
      tasks.map(({ id, claim: { fencing_token } }) => send("POST", `tasks/${id}/${end}`, { fencing_token, ...body })),
    );
  };
  const work = async (type: string, end?: "fail") => finish(await claim(type), end);
  const completeRequeued = async (type: string) => {
    assert.notDeepEqual(await work(type), []);
  };
  const ofType = (type: string) => ({ labels: { type }, names: { TYPE: type, DLQ: `${type}.dead` } });

  const stop = new AbortController();
  const healthyType = (async () => {
    while (!stop.signal.aborted) {
      await submit("email", 5);
      await work("email");
      await delay(500);
    }
  })();
  try {
    await runner.follow({ alert: "TasksNotClaimed", ...ofType("invoices"), cause: () => submit("invoices") });

    let running: Claimed["tasks"] = [];
    await runner.follow({
      alert: "QueueTimeHigh",
      ...ofType("render"),
      cause: async () => {
        await submit("render");
        running = await claim("render");
        await submit("render", 3);
      },
      actions: { "add workers": async () => finish([...running, ...(await claim("render"))]) },
    });

    await runner.follow({
      alert: "TasksFailing",
      ...ofType("build"),
      cause: async () => {
        for (let count = 0; count < 5; count += 1) {
          await submit("build");
          await work("build", "fail");
          await delay(500);
        }
      },
      actions: { "If the fix takes time": () => completeRequeued("build") },
    });

    await runner.follow({
      alert: "TasksDeadLettered",
      ...ofType("payment"),
      cause: async () => {
        await send("PATCH", "task-types/payment", { dead_letter_queue: "payment.dead" });
        await submit("payment", 2);
        await work("payment", "fail");
      },
      actions: { "SQS clients can use": () => completeRequeued("payment") },
    });

    await runner.follow({
      alert: "QueueFull",
      ...ofType("import"),
      cause: async () => {
        await send("PATCH", "task-types/import", { max_queued: 10, paused: true });
        await submit("import", 10);
      },
    });

    const unexpected = [
      'type=~".all."',
      // On a busy host, even the healthy type can wait for two seconds.
      'type="email",alertname!="QueueTimeHigh"',
      'type=~"import|payment.dead",alertname=~"TasksNotClaimed|QueueTimeHigh"',
      'type="render",alertname="TasksNotClaimed"',
    ];
    for (const matchers of unexpected) {
      assert.deepEqual(await prometheus.query(`max_over_time(ALERTS{alertstate="firing",${matchers}}[1h])`), []);
    }
  } finally {
    stop.abort();
    await healthyType;
  }
});
