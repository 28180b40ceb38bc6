/** Tests client-supplied task contents on a full node, as raw bytes. Parsing the responses would itself round numbers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checksumOf } from "@quorumkit/schema";
import { openTestStore } from "../../store/testing/test-store.ts";
import { toJsonText } from "../../common/json-text.ts";
import { startTestNode, temporaryDirectory } from "../../node/testing/in-process-node.ts";
import { idempotencyKey, taskKey } from "./layout.ts";
import { taskBody } from "./task.ts";
import { createNode } from "./testing/nodes.ts";

async function send(url: string, path: string, body?: string | Uint8Array<ArrayBuffer>) {
  const post = { method: "POST", headers: { "content-type": "application/json" } };
  const response = await fetch(`${url}/api/tasks${path}`, body === undefined ? {} : { ...post, body });
  const text = await response.text();
  const { id = "", detail = "" } = JSON.parse(text) as { id?: string; detail?: string };
  return { status: response.status, text, id, detail, token: /"fencing_token":(\d+)/.exec(text)?.[1] ?? "" };
}

function assertContains({ text }: { text: string }, part: string): void {
  assert.ok(text.includes(part), `${part.slice(0, 200)} in ${text.slice(0, 1_000)}`);
}

const odd = String.raw`{"id": 9007199254740993, "limit": 1e400, "price": 1.10, "2": -0, "1": "\ud800",
  "__proto__": {"a": 1}, "constructor": {"prototype": 1}, "payload": "}"}`;

test("large-numbers: returns payload, details and result verbatim, even after a restart", async (t) => {
  const dataDirectory = await temporaryDirectory(t);
  const node = await startTestNode(t, {}, { dataDirectory });
  const { url } = node;
  const submitted = await send(url, "", `\ufeff{"payload": ${odd}, "type": "invoice"}`);
  const { id } = submitted;
  const first = await send(url, "/claim", '{"worker_id":"w"}');
  const failed = await send(url, `/${id}/fail`, `{"fencing_token":${first.token},"error":"x","details":${odd}}`);
  for (const response of [failed, await send(url, "")]) assertContains(response, `"details":${odd}}`);
  const retried = await send(url, `/${id}/retry`, "{}");
  const second = await send(url, "/claim", '{"worker_id":"w"}');
  const completed = await send(url, `/${id}/complete`, `{"fencing_token":${second.token},"result":[${odd}]}`);
  await node.stop();
  const read = await send((await startTestNode(t, {}, { dataDirectory })).url, `/${id}`);
  for (const response of [submitted, first, failed, retried, second, completed, read])
    assertContains(response, `"payload":${odd},`);
  for (const response of [completed, read]) assertContains(response, `"result":[${odd}],`);
});

test("large-numbers: an idempotency key distinguishes adjacent numbers but ignores whitespace and key order", async (t) => {
  const { url } = await startTestNode(t);
  const submit = async (payload: string) =>
    (await send(url, "", `{"type":"invoice","idempotency_key":"once","payload":${payload}}`)).status;
  assert.equal(await submit('{"a":1,"id":9007199254740993}'), 201);
  assert.equal(await submit('{ "id": 9007199254740993, "a": 1.0 }'), 200);
  assert.equal(await submit('{"a":1,"id":9007199254740992}'), 409);
});

test("deep-payload: rejects a too deep payload or result with a 400 that states the depth, and returns an allowed one", async (t) => {
  const { url } = await startTestNode(t);
  const nested = (levels: number) => "[".repeat(levels) + "]".repeat(levels);
  const submit = (levels: number) => send(url, "", `{"type":"a","idempotency_key":"k","payload":${nested(levels)}}`);
  const allowed = await submit(999);
  assertContains(allowed, `"payload":${nested(999)},`);
  const { token } = await send(url, "/claim", '{"worker_id":"w"}');
  const result = await send(url, `/${allowed.id}/complete`, `{"fencing_token":${token},"result":${nested(5_000)}}`);
  for (const { status, detail } of [await submit(5_000), result]) {
    assert.deepEqual([status, detail], [400, "body: is nested 5001 levels deep; the limit is 1000"]);
  }
  assertContains(await send(url, `/${allowed.id}`), '"status":"running"');
});

test("rejects a body that cannot be stored verbatim with an explanatory 400, and creates no task", async (t) => {
  const { url } = await startTestNode(t);
  for (const [body, expectedDetail] of [
    [Buffer.from('{"type":"a","payload":"Söhne"}', "latin1"), /^body: is not UTF-8$/],
    ['{"type":"a",\n"payload":[hunter2]}', /^body: is not JSON: expected a value or "\]" at line 2, column 12$/],
    ['{"type":"a","labels":{"__proto__":"x"}}', /^body: contains the key __proto__/],
    ["", /got nothing/],
  ] as const) {
    const { status, detail } = await send(url, "", body);
    assert.equal(status, 400);
    assert.match(detail, expectedDetail);
  }
  assertContains(await send(url, ""), '"tasks":[]');
});

test("whitespace and escapes do not count towards the payload size", async (t) => {
  const { url } = await startTestNode(t, { tasks: { max_payload_size: "1Ki" } });
  const response = await send(url, "", `{"type":"a","payload":[ 1e400, "${"\\u00e9".repeat(500)}" ]}`);
  assertContains(response, `"payload":[1e400,"${"é".repeat(500)}"],`);
});

test("reads a task that was stored with plain JSON.stringify, and finds it by its idempotency key", async (t) => {
  const store = await openTestStore(t);
  const id = "0197a000-0000-7000-8000-000000000000";
  const payload = { b: [0.1, "é"], a: 1e21 };
  const error = { reason: "error", message: "disk full", details: { free: 0 } };
  const stored = {
    id,
    type: "a",
    payload,
    priority: 5,
    labels: { payload: "x" },
    deadline: null,
    timeout: null,
    maxAttempts: 1,
    idempotency: { key: "once", digest: checksumOf({ type: "a", payload }) },
    status: "failed",
    submittedAt: 1,
    attempts: 1,
    queuedAt: 1,
    notBefore: null,
    startedAt: 2,
    finishedAt: 3,
    result: null,
    error,
    endedClaim: null,
  };
  await store.txn({
    then: [
      { operation: "put", key: taskKey(id), value: JSON.stringify(stored) },
      { operation: "put", key: idempotencyKey("once"), value: id },
    ],
  });
  const again = { type: "a", payload: toJsonText(payload), idempotency_key: "once" };
  const { state, created } = await createNode(store).tasks.service.submit(again, "client");
  assert.equal(created, false);
  assert.partialDeepStrictEqual(JSON.parse(taskBody(state, true)), {
    id,
    payload,
    result: null,
    error,
    labels: stored.labels,
  });
});
