/** No generated request may kill or hang a node that has 1 GiB of memory. `npm run bench -- --only overload` has the costs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, testSeed } from "../support/random.ts";
import { nodeCommand } from "../support/runtime.ts";
import { GrapeCluster } from "../vectors/grape-cluster.ts";
import { searchCosts } from "./search.ts";
import { createSend, findFault, listCases, mebibyte, send, systems } from "./systems.ts";

for (const system of systems) {
  test(`${system} survives its most expensive requests`, async (t) => {
    const costs = await searchCosts(t, system, { command: nodeCommand, seed: testSeed, finalists: 0 });
    assert.deepEqual(
      costs.filter(({ fault }) => fault !== undefined),
      [],
    );
    assert.ok(costs.length > 100);
  });
}

test("no document that Grape accepts blocks later writes to Weaviate", async (t) => {
  const cluster = await GrapeCluster.create(t, 1, { vectors: { dimension: 4 } });
  await cluster.launch("node-1");
  const { url } = cluster.running.setup("node-1");
  const random = new Random(testSeed);
  const cases = (await listCases("grape", url, random))
    .flat()
    .filter(({ name }) => /^POST \/api\/v1\/(documents|search):/.test(name));
  for (const { name, build, maxBytes } of cases) {
    for (const bytes of [mebibyte / 2 - 100, 60_000, 8_000, 500]) {
      const response = await send(url, build(Math.min(bytes, maxBytes)));
      assert.ok(response.status < 500 && findFault(response) === undefined, `${name}: ${response.text.slice(0, 300)}`);
      if (response.status === 200) break;
    }
  }
  const request = createSend(url);
  for (const distance of ["cosine", "dot", "l2"]) {
    for (const dimension of [1, 65_535]) {
      const collection = `${distance}-${dimension}`;
      await request("POST", "/api/v1/collections", { name: collection, dimension, distance });
      const documents = [2e-18, -3e15, 3e15].map((value) => ({
        id: String(value).padEnd(512, " "),
        content: "\0\ufffe\u{10ffff}",
        vector: Array.from({ length: dimension }, () => value),
      }));
      await request("POST", "/api/v1/documents/batch", { collection, documents });
    }
  }
  // With their keywords, these documents exceed the 100 MiB of a gRPC message.
  const createDocument = () => ({ content: `${"\ufdfa".repeat(40_000)} ${random.number()}` });
  await request("POST", "/api/v1/documents/batch", { documents: Array.from({ length: 100 }, createDocument) });
  await request("POST", "/api/v1/documents", { id: "last", content: "afterwards" });
  assert.partialDeepStrictEqual(await request("POST", "/api/v1/search", { query: "afterwards" }), {
    results: [{ id: "last" }],
  });
});
