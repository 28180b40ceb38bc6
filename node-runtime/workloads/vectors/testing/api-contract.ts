/** The behavior of the API that every engine must have. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { VectorClient } from "./client.ts";

/** Starts a node or a cluster with these `vectors` options. */
export type StartEngine = (t: TestContext, vectors: object) => Promise<{ client: VectorClient }>;

export function testApiContract(start: StartEngine): void {
  test("the API", async (t) => {
    const { client } = await start(t, {
      dimension: 3,
      max_documents: 8,
      max_collections: 2,
      writes: { max_body: "1Mi" },
    });

    await t.test("an invalid batch names each fault and writes nothing, unless it is partial", async () => {
      const vectors = [
        [1, 0, 0],
        [1, 0],
        [1, "1", 0],
        [1e39, 0, 0],
        [0, 0, 0],
        [1e-30, 1e-30, 1e-30],
        [null, 1, 1],
      ];
      const documents = [...vectors.map((vector, at) => ({ id: `v${at}`, vector })), { id: "v0", vector: [0.1, 1, 0] }];
      const rejected = await client.send("POST", "documents/batch", { documents });
      assert.equal(rejected.status, 400);
      assert.deepEqual(
        (rejected.body["errors"] as { field: string }[]).map(({ field }) => field),
        ["[1].vector", "[2].vector[1]", "[3].vector[0]", "[4].vector", "[5].vector", "[6].vector[0]"].map(
          (at) => `documents${at}`,
        ),
      );
      assert.deepEqual((await client.send("GET", "collections")).body, { collections: [] });
      const partial = await client.send("POST", "documents/batch?partial=true", { documents });
      assert.deepEqual([partial.status, partial.body["written"]], [207, 1]);
      assert.deepEqual((await client.send("GET", "vectors/v0")).body["vector"], [0.1, 1, 0]);
      for (const vector of vectors.slice(1))
        assert.equal((await client.send("POST", "search", { vector })).status, 400);
    });

    await t.test("a delete filter matches whole values of one type, and must not be empty", async () => {
      const documents = ["test", "Test", "test_domain", "a test", 5, "5"].map((k, at) => ({
        id: `k${at}`,
        content: "x",
        metadata: { k },
      }));
      await client.post("documents/batch", { documents });
      for (const k of ["test", 5])
        assert.equal((await client.post("documents/delete", { filter: { k } }))["deleted"], 1);
      for (const filter of [undefined, {}, { $and: [{}] }, { k: { $like: "t" } }, { k: ["Test"] }]) {
        assert.equal((await client.send("POST", "documents/delete", { filter })).status, 400);
      }
      assert.deepEqual((await client.searchIds({ query: "x" })).sort(), ["k1", "k2", "k3", "k5"]);
    });

    await t.test("text is stored unchanged and found by keyword, and a write invalidates cached results", async () => {
      const document = {
        id: "a/b ?%é",
        content: `Crème "brûlée" \0 向量数据库 ${"long ".repeat(40_000)}`,
        metadata: { "a.b": ["\0"] },
      };
      assert.deepEqual(await client.searchIds({ query: "CREME" }), []);
      await client.post("documents", document);
      assert.deepEqual((await client.send("GET", `documents/${encodeURIComponent(document.id)}`)).body, document);
      for (const query of ["CREME", "数据", 'brulee" OR NEAR('])
        assert.deepEqual(await client.searchIds({ query }), [document.id]);
      assert.deepEqual(await client.searchIds({ query: "creme", vector: [0, 1, 0] }), ["v0", document.id]);
    });

    await t.test("limits reject new data, but not replacements", async () => {
      const documents = ["n1", "n2", "n3"].map((id) => ({ id, content: id }));
      const full = await client.send("POST", "documents/batch", { documents });
      assert.deepEqual([full.status, full.body["reason"]], [507, "documents"]);
      await client.post("documents/batch", { documents: documents.slice(1) });
      await client.post("documents", { id: "n2", content: "replaced" });
      await client.post("collections", { name: "second" });
      assert.equal((await client.send("POST", "collections", { name: "second" })).body["code"], "collection-exists");
      assert.equal((await client.send("POST", "collections", { name: "third" })).body["reason"], "collections");
      const large = await client.send("POST", "documents", { content: "x".repeat(1_100_000) });
      assert.match(String(large.body["detail"]), /vectors\.writes\.max_body/);
    });

    await t.test("a deleted collection is unknown, and its name starts empty", async () => {
      assert.equal((await client.send("DELETE", "collections/default")).status, 200);
      await client.post("documents", { id: "new", content: "x" });
      assert.deepEqual(await client.searchIds({ query: "x" }), ["new"]);
      for (const [path, body] of [
        ["search", { query: "x" }],
        ["documents", { content: "x" }],
      ] as const) {
        assert.equal(
          (await client.send("POST", `${path}?collection=other`, body)).body["code"],
          "collection-not-found",
        );
      }
    });
  });
}
