import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { OnDemandWorker, WorkerClient } from "./worker-rpc.ts";

interface Api {
  count(): number;
  fail(name: string): void;
  failWithFunction(): void;
  post(event: string): void;
  exit(): void;
}

const source = `
  const { serve } = require(${JSON.stringify(`${import.meta.dirname}/worker-rpc.ts`)});
  let calls = 0;
  serve({
    count: () => (calls += 1),
    fail: (name) => Promise.reject(Object.assign(new Error("failed"), { name, errcode: 11 })),
    failWithFunction: () => Promise.reject(Object.assign(new Error("failed"), { retry() {} })),
    post: (event) => require("node:worker_threads").parentPort.postMessage(event),
    exit: () => process.exit(1),
  });
`;

class KnownError extends Error {}

test("delivers results in order, errors with their properties and class, and events", async (t) => {
  const events: string[] = [];
  const client = new WorkerClient<Api, string>(new Worker(source, { eval: true }), {
    callsPerMessage: () => 2,
    errorClasses: { KnownError },
    onEvent: (event) => events.push(event),
  });
  t.after(() => client.terminate());
  assert.deepEqual(await Promise.all([client.call("count"), client.call("count"), client.call("count")]), [1, 2, 3]);
  await assert.rejects(client.call("fail", "KnownError"), KnownError);
  await assert.rejects(client.call("fail", "OtherError"), { name: "OtherError", message: "failed", errcode: 11 });
  await assert.rejects(client.call("failWithFunction"), { message: "failed" });
  await client.call("post", "hello");
  assert.deepEqual(events, ["hello"]);
  await assert.rejects(client.call("exit"), /has stopped/);
  await assert.rejects(client.call("count"), /has stopped/);
});

test("an on-demand worker restarts after it has been idle, and after a crash", async (t) => {
  let exit: Promise<unknown> | undefined;
  const worker = new OnDemandWorker<Api>(() => {
    const thread = new Worker(source, { eval: true });
    exit = once(thread, "exit");
    return new WorkerClient(thread);
  }, 10);
  t.after(() => worker.close());
  const calls = [worker.call("count"), worker.call("count")];
  assert.equal(worker.pending, 2);
  assert.deepEqual(await Promise.all(calls), [1, 2]);
  await exit;
  assert.equal(await worker.call("count"), 1);
  await assert.rejects(worker.call("exit"), /has stopped/);
  assert.deepEqual([await worker.call("count"), worker.pending], [1, 0]);
});
