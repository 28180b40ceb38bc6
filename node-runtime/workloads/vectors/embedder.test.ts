import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { startTestNode } from "../../node/testing/in-process-node.ts";
import { assertProblem, VectorClient } from "./testing/client.ts";

test("failures of the embedding endpoint", async (t) => {
  /** The texts of each request, joined. */
  let requests: string[] = [];
  let getStatus = (_texts: string): number => 200;
  let retryAfter = "0";
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      const { input } = body as { input: string[] };
      requests.push(input.join(""));
      response.writeHead(getStatus(input.join("")), { "retry-after": retryAfter });
      response.end(JSON.stringify({ data: input.map(() => ({ embedding: [1, 1] })) }));
    });
  }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const embedding = { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, model: "m", batch_size: 2 };
  const client = new VectorClient((await startTestNode(t, { system: "grape", vectors: { embedding } })).url);
  await client.post("collections", { name: "default" });
  const write = (query: string, statusOf: typeof getStatus) => {
    requests = [];
    getStatus = statusOf;
    const documents = ["A", "B", "C", "D", "E"].map((id) => ({ id, content: id }));
    return client.send("POST", `documents/batch${query}`, { documents });
  };

  await t.test("a rejected text is named, and fails only its document in a partial batch", async () => {
    const failed = await write("", (texts) => (texts.includes("D") ? 400 : 200));
    assertProblem(failed, "embedding-failed", /^body documents\[3\]\.content \(ID "D"\): .* 400$/);
    assert.deepEqual(await client.listIds({}), []);
    for (const status of [400, 500]) {
      const { body } = await write("?partial=true", (texts) => (texts.includes("D") ? status : 200));
      assert.deepEqual(body["ids"], ["A", "B", "C", null, "E"]);
      assert.partialDeepStrictEqual(body, { written: 4, errors: [{ index: 3, id: "D" }] });
    }
  });

  await t.test("only the request that got 429 or 5xx is repeated", async () => {
    const statuses = [200, 429, 503];
    assert.equal((await write("", () => statuses.shift() ?? 200)).status, 200);
    assert.deepEqual(requests, ["AB", "CD", "CD", "CD", "E"]);
  });

  await t.test("retries end, and a partial batch keeps what was embedded", async () => {
    const { status, body } = await write("?partial=true", (texts) => (texts === "AB" ? 200 : 503));
    assert.deepEqual([status, body["ids"]], [207, ["A", "B", null, null, null]]);
    assert.deepEqual(requests, ["AB", "CD", "CD", "CD", "CD", "CD"]);
  });

  await t.test("an endpoint that rejects every text is not bisected", async () => {
    assertProblem(await write("?partial=true", () => 400), "embedding-failed");
    assert.deepEqual(requests, ["AB", "dimension"]);
  });

  await t.test("a Retry-After that is too long is passed on", async () => {
    retryAfter = "3600";
    assert.equal((await write("", () => 429)).headers.get("retry-after"), "3600");
    retryAfter = "20";
    assertProblem(await client.send("POST", "search", { query: "Q" }), "embedding-failed");
    assert.deepEqual(requests, ["AB", "Q"]);
  });
});
