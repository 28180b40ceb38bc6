import assert from "node:assert/strict";
import { describe, it } from "node:test";
import fastify from "fastify";
import { serializerCompiler, validatorCompiler } from "fastify-type-provider-zod";
import { openTestStore } from "../../store/testing/test-store.ts";
import { jsonNull, toJsonText, type JsonText } from "../../common/json-text.ts";
import { provideClientSignal } from "../../http/deadlines.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { TaskState } from "./task.ts";
import type { TasksWorkload } from "./index.ts";
import { createNode, recount, sumLedgers } from "./testing/nodes.ts";

async function submit(tasks: TasksWorkload, body: { type?: string; priority?: number; payload?: JsonText } = {}) {
  return (await tasks.service.submit({ type: "build", ...body }, "test")).state;
}

async function claimOne(tasks: TasksWorkload, workerId = "worker-1", types: string[] = []) {
  const [state] = await tasks.dispatcher.claim({ workerId, types, limit: 1, wait: 0 });
  return state;
}

describe("claims", () => {
  it("assign each of 500 tasks exactly once to 50 workers on three nodes that share a store", async (test) => {
    const store = await openTestStore(test);
    const nodes = ["node-1", "node-2", "node-3"].map((nodeId) => createNode(store, { nodeId }).tasks);
    const [first] = nodes;
    assert.ok(first);
    await Promise.all(
      Array.from({ length: 500 }, (_, n) => submit(first, { payload: toJsonText(n), priority: n % 10 })),
    );
    const won: TaskState[] = [];
    await Promise.all(
      Array.from({ length: 50 }, async (_, n) => {
        const tasks = nodes[n % nodes.length];
        assert.ok(tasks);
        for (;;) {
          const claimed = await claimOne(tasks, `worker-${n}`).catch((error: unknown) => {
            // A request that keeps losing gets 503 with Retry-After, and the worker retries.
            assert.ok(error instanceof ApiProblem && error.code === "overloaded");
            return null;
          });
          if (claimed === undefined) return;
          if (claimed !== null) won.push(claimed);
        }
      }),
    );
    assert.equal(won.length, 500);
    assert.equal(new Set(won.map(({ task }) => task.id)).size, 500);
    assert.equal((await recount(store)).running, 500);
    assert.equal((await sumLedgers(first)).counts.running, 500);
    for (const { task, claim } of won) {
      assert.equal((await first.service.complete(task.id, claim?.token ?? 0, jsonNull)).task.status, "completed");
    }
  });

  it("take the highest priority first, then the oldest, and only the requested types", async (test) => {
    const { tasks } = createNode(await openTestStore(test));
    await submit(tasks, { payload: toJsonText(1), priority: 1 });
    await submit(tasks, { payload: toJsonText(2), priority: 7 });
    await submit(tasks, { payload: toJsonText(3), priority: 7, type: "deploy" });
    await submit(tasks, { payload: toJsonText(4), priority: 1 });
    assert.equal((await claimOne(tasks, "w", ["deploy", "other"]))?.task.payload, "3");
    const rest = await tasks.dispatcher.claim({ workerId: "w", types: [], limit: 10, wait: 0 });
    assert.deepEqual(
      rest.map(({ task }) => Number(task.payload)),
      [2, 1, 4],
    );
    assert.equal(await claimOne(tasks), undefined);
  });

  it("return more tasks to one request than fit in one transaction", async (test) => {
    const { tasks } = createNode(await openTestStore(test));
    await Promise.all(Array.from({ length: 150 }, (_, n) => submit(tasks, { payload: toJsonText(n) })));
    const claimed = await tasks.dispatcher.claim({ workerId: "w", types: [], limit: 140, wait: 0 });
    assert.equal(claimed.length, 140);
    assert.equal((await sumLedgers(tasks)).counts.pending, 10);
  });

  it("wait for tasks that another node queues, and get one each", async (test) => {
    const store = await openTestStore(test);
    const here = createNode(store, { nodeId: "node-1" }).tasks;
    const there = createNode(store, { nodeId: "node-2" }).tasks;
    await here.start();
    test.after(() => here.stop());
    const waiting = ["a", "b"].map((workerId) =>
      here.dispatcher.claim({ workerId, types: ["build"], limit: 1, wait: 20_000 }),
    );
    await submit(there, { type: "other" });
    await submit(there, { payload: toJsonText(1) });
    await submit(there, { payload: toJsonText(2) });
    const claimed = (await Promise.all(waiting)).flat();
    assert.deepEqual(claimed.map(({ task }) => Number(task.payload)).sort(), [1, 2]);
  });

  it("return empty if the wait times out, the client disconnects or the node stops", async (test) => {
    const { tasks } = createNode(await openTestStore(test));
    await tasks.start();
    const gone = new AbortController();
    const base = { workerId: "w", types: [], limit: 1 };
    const left = tasks.dispatcher.claim({ ...base, wait: 60_000, signal: gone.signal });
    assert.deepEqual(await tasks.dispatcher.claim({ ...base, wait: 30 }), []);
    gone.abort();
    assert.deepEqual(await left, []);
    const stopped = tasks.dispatcher.claim({ ...base, wait: 60_000 });
    await tasks.stop();
    assert.deepEqual(await stopped, []);
  });

  it("do not delay a server that is closing", async (test) => {
    const { tasks } = createNode(await openTestStore(test));
    await tasks.start();
    test.after(() => tasks.stop());
    const app = fastify();
    app.setValidatorCompiler(validatorCompiler);
    app.setSerializerCompiler(serializerCompiler);
    app.addHook("onRequest", (request, reply, done) => {
      provideClientSignal(request, reply);
      done();
    });
    tasks.routes(app);
    const address = await app.listen({ port: 0, host: "127.0.0.1" });
    const response = fetch(`${address}/api/tasks/claim`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ worker_id: "worker-1", wait_seconds: 30 }),
    });
    const waits = async () => {
      while (tasks.dispatcher.waiting === 0) await new Promise((resolve) => setImmediate(resolve));
      return "waits";
    };
    assert.equal(await Promise.race([waits(), response]), "waits");
    const startedAt = performance.now();
    const closed = app.close();
    assert.deepEqual(await (await response).json(), { tasks: [] });
    // The client keeps its connection open for the next request.
    app.server.closeAllConnections();
    await closed;
    assert.ok(performance.now() - startedAt < 10_000);
  });

  it("are released if the client disconnects during the commit", async (test) => {
    const { tasks } = createNode(await openTestStore(test));
    const { task } = await submit(tasks);
    const gone = new AbortController();
    const claim = tasks.dispatcher.claim({ workerId: "w", types: [], limit: 1, wait: 0, signal: gone.signal });
    setImmediate(() => {
      gone.abort();
    });
    const claimed = await claim;
    await tasks.stop();
    const { status, attempts } = (await tasks.reader.get(task.id)).task;
    assert.deepEqual([claimed.length, status, attempts], [0, "pending", 0]);
    assert.equal((await sumLedgers(tasks)).totals.release, 1);
  });

  it("fence a worker that lost its claim", async (test) => {
    const clock = { time: 1_000_000 };
    const { tasks } = createNode(await openTestStore(test), { now: () => clock.time });
    const { task } = await submit(tasks);
    const first = await claimOne(tasks, "worker-1");
    clock.time += 31_000;
    await tasks.sweeper.sweep();
    const second = await claimOne(tasks, "worker-2");
    assert.ok(first?.claim && second?.claim);
    assert.equal(second.task.id, task.id);
    assert.equal(second.task.attempts, 2);
    assert.ok(second.claim.token > first.claim.token);
    const stale = { name: "ApiProblem", code: "fencing-token-stale" };
    await assert.rejects(tasks.service.complete(task.id, first.claim.token, toJsonText("old")), stale);
    await assert.rejects(tasks.service.heartbeat(task.id, first.claim.token), stale);
    await tasks.service.complete(task.id, second.claim.token, toJsonText("new"));
    const again = await tasks.service.complete(task.id, second.claim.token, toJsonText("newer"));
    assert.equal(again.task.result, '"new"');
    await assert.rejects(tasks.service.complete(task.id, first.claim.token, toJsonText("old")), stale);
  });
});

it("limit waiters to half of the connections; a further claim takes what is available or is rejected", async (test) => {
  const network = { max_concurrent_connections: 10 };
  const { tasks } = createNode(await openTestStore(test), { sections: { network } });
  const claim = (type: string, wait = 20_000) =>
    tasks.dispatcher.claim({ workerId: "w", types: [type], limit: 1, wait });
  const waiting = Array.from({ length: 5 }, () => claim("rare"));
  await assert.rejects(claim("build"), {
    code: "overloaded",
    headers: { "retry-after": "5", connection: "close" },
    message: /all types share a limit of 5 /,
  });
  assert.deepEqual(await claim("build", 0), []);
  await submit(tasks, { type: "build" });
  assert.equal((await claim("build")).length, 1);
  await submit(tasks, { type: "rare" });
  await tasks.dispatcher.stop();
  assert.equal((await Promise.all(waiting)).flat().length, 1);
});
