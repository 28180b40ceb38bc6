import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { startTestNode } from "../../node/testing/in-process-node.ts";
import { testApiContract } from "./testing/api-contract.ts";
import { VectorClient } from "./testing/client.ts";

async function start(t: TestContext, vectors: object) {
  const node = await startTestNode(t, { system: "grape", vectors: { dimension: 3, ...vectors } });
  return { client: new VectorClient(node.url) };
}

testApiContract(start);

test("text is embedded, and a failing endpoint changes nothing and reveals no key", async (t) => {
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      const { input } = body as { input: string[] };
      if (input.includes("fail"))
        response.writeHead(401).end(JSON.stringify({ error: `bad ${request.headers.authorization}` }));
      else
        response.end(
          JSON.stringify({
            data: input.map((text, index) => ({ index, embedding: [/cat|kitten/.test(text) ? 1 : -1, 1] })).reverse(),
          }),
        );
    });
  }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  const { client } = await start(t, { embedding: { url, model: "m", api_key: "embedding-secret", batch_size: 2 } });
  await client.post("documents/batch", { documents: ["car", "cat", "bus"].map((id) => ({ id, content: id })) });
  assert.deepEqual(await client.searchIds({ query: "kitten", top_k: 1 }), ["cat"]);
  const failed = await client.send("POST", "documents/batch", {
    documents: ["a", "b", "fail"].map((id) => ({ id, content: id })),
  });
  assert.deepEqual(
    [failed.status, failed.body["detail"]],
    [502, "cannot embed text with model m: the endpoint responded with 401: bad Bearer (hidden)"],
  );
  const { body } = await client.send("GET", "collections/default");
  assert.deepEqual([body["documents"], body["dimension"], body["embedding_model"]], [3, 2, "m"]);
});
