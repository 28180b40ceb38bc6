import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { NoQuorumError } from "../../store/errors.ts";
import { assertRejected, call, claimOne, openApp, start } from "./testing/app.ts";
import { indexKeys, recount } from "./testing/nodes.ts";

const base = "/api/tasks";
const at = (seconds: number) => new Date(start + seconds * 1000).toISOString();

describe("a task", () => {
  it("waits for its start time, its worker's retry delay and a delayed release", async (test) => {
    const { app, clock, tasks } = await openApp(test, { default_deadline: "1h" });
    const { body } = await call(app, "POST", base, { type: "a", delay_seconds: 7200 });
    assert.deepEqual([body["status"], body["not_before"], body["deadline"]], ["scheduled", at(7200), at(10_800)]);
    const claimAt = async (seconds: number) => {
      clock.time = start + seconds * 1000 - 1;
      await tasks.sweeper.sweep();
      assert.deepEqual((await call(app, "POST", `${base}/claim`, { worker_id: "w" })).body, { tasks: [] });
      clock.time += 1;
      await tasks.sweeper.sweep();
      return claimOne(app);
    };
    const { id, token } = await claimAt(7200);
    await call(app, "POST", `${base}/${id}/fail`, { fencing_token: token, error: "busy", retry_after_seconds: 600 });
    const second = await claimAt(7800);
    await call(app, "POST", `${base}/${id}/release`, { fencing_token: second.token, delay_seconds: 5 });
    assert.equal((await claimAt(7805)).task.attempts, 2);

    assert.equal((await call(app, "POST", base, { type: "a", not_before: at(0) })).body["status"], "pending");
    for (const bad of [{ not_before: at(9000) }, { deadline: at(7806) }, { delay_seconds: -1 }])
      assertRejected(await call(app, "POST", base, { type: "a", delay_seconds: 60, ...bad }), 400, "invalid-request");
  });

  it("has the lease of its claim, which a heartbeat keeps or shortens", async (test) => {
    const { app, clock, store, tasks } = await openApp(test);
    await call(app, "POST", base, { type: "a" });
    const { id, token, task } = await claimOne(app, base, { lease_seconds: 1800 });
    assert.equal(task.claim?.expires_at, at(1800));
    const heartbeat = async (more: object) =>
      (await call(app, "POST", `${base}/${id}/heartbeat`, { fencing_token: token, ...more })).body["claim"];
    clock.time += 100_000;
    assert.partialDeepStrictEqual(await heartbeat({}), { expires_at: at(1900) });
    assert.partialDeepStrictEqual(await heartbeat({ lease_seconds: 2 }), { expires_at: at(102) });
    clock.time += 2_000;
    await tasks.sweeper.sweep();
    assert.equal((await recount(store)).pending, 1);
    assert.deepEqual(
      (await indexKeys(store)).filter((key) => key.includes("/due/")),
      [],
    );
  });
});

describe("a batch", () => {
  it("keeps order and JSON text, and can be repeated", async (test) => {
    const { app, store } = await openApp(test);
    const elements = Array.from(
      { length: 150 },
      (_, n) => `{"type":"a","idempotency_key":"k${n}","payload": [9007199254740993, "],\\"", {"n":${n}}]}`,
    );
    const send = async () => {
      const headers = { "content-type": "application/json" };
      const response = await app.inject({
        method: "POST",
        url: `${base}/batch`,
        headers,
        payload: `{"tasks": [ ${elements.join(" ,")} ]}`,
      });
      const { created, tasks } = response.json<{ created: number; tasks: { id: string }[] }>();
      return { created, ids: tasks.map(({ id }) => id) };
    };
    const { created, ids } = await send();
    assert.deepEqual([created, ids], [150, ids.toSorted()]);
    assert.deepEqual(await send(), { created: 0, ids });
    assert.equal((await recount(store)).pending, 150);
    const { body } = await app.inject(`${base}/${ids[7] ?? ""}`);
    assert.ok(body.includes('"payload":[9007199254740993, "],\\"", {"n":7}]'), body);
  });

  it("changes nothing if one task is rejected or they do not all fit", async (test) => {
    const { app, store } = await openApp(test, { max_queued: 3, max_payload_size: "1Ki" });
    await call(app, "POST", base, { type: "a", idempotency_key: "used" });
    const good = { type: "a", idempotency_key: "new" };
    for (const [others, status, code, detail] of [
      [[{ type: "a", priorty: 1 }], 400, "invalid-request", /tasks\[1\].*priorty/],
      [[7], 400, "invalid-request", /tasks\[1\]/],
      [[good], 400, "invalid-request", /tasks\[1\]: an earlier task/],
      [[{ type: "a", payload: "x".repeat(2000) }], 413, "body-too-large", /tasks\[1\]: payload/],
      [[{ type: "a", idempotency_key: "used", priority: 1 }], 409, "conflict", /used/],
      [[{ type: "a" }, { type: "a" }], 429, "queue-full", /is 3 \(tasks.max_queued\), and this would need 4/],
      [[{ type: "b" }], 403, "forbidden", /only for tasks of type a/],
    ] as const) {
      const response = await call(app, "POST", `${base}/batch`, { tasks: [good, ...others] }, "a");
      assertRejected(response, status, code);
      assert.match(String(response.body["detail"]), detail);
    }
    for (const body of [{}, { tasks: [] }, { tasks: good }])
      assertRejected(await call(app, "POST", `${base}/batch`, body), 400, "invalid-request");
    assert.equal((await recount(store)).pending, 1);
  });

  it("names the queued tasks if it is interrupted", async (test) => {
    const { app, store, tasks } = await openApp(test);
    const txn = store.txn.bind(store);
    let transactions = 0;
    store.txn = (request) =>
      (transactions += 1) === 2 ? Promise.reject(new NoQuorumError("no leader")) : txn(request);
    const response = await call(app, "POST", `${base}/batch`, {
      tasks: Array.from({ length: 1_000 }, () => ({ type: "a" })),
    });
    assertRejected(response, 503, "no-quorum");
    const queued = (await tasks.reader.list({ limit: 1000, order: "ascending" })).tasks.map(({ task }) => task.id);
    assert.ok(queued.length > 0);
    assert.deepEqual(
      (response.body["task_ids"] as unknown[]).filter((id) => id !== null),
      queued,
    );
  });
});

it("an idempotency key belongs to its type, also after the other type's task is deleted", async (test) => {
  const { app, store } = await openApp(test);
  const submit = (type: string) => call(app, "POST", base, { type, idempotency_key: "order-1" }, type);
  const [report, email] = await Promise.all([submit("report"), submit("email")]);
  assert.deepEqual([report.status, email.status, email.body["idempotency_key"]], [201, 201, "order-1"]);
  assert.equal((await submit("report")).body["id"], report.body["id"]);
  await call(app, "POST", `${base}/${String(report.body["id"])}/purge`);
  assert.equal((await submit("email")).body["id"], email.body["id"]);
  await call(app, "POST", `${base}/${String(email.body["id"])}/purge`);
  assert.deepEqual(await indexKeys(store), []);
});
