/** Date ranges, counts, metadata updates, aliases, exports and imports, on every engine. */
import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { until } from "../../../../test/support/until.ts";
import type { StartEngine } from "./api-contract.ts";
import { assertProblem, seededVector, type VectorClient } from "./client.ts";

async function load(client: VectorClient, collection: string, documents: readonly object[]): Promise<void> {
  await client.post("collections", { name: collection });
  await client.post("documents/batch", { collection, documents });
}

export function testOperations(start: StartEngine): void {
  test("everyday operations", async (t) => {
    const { client } = await start(t, { dimension: 3 });
    // On a cluster, the later tests read these documents after they have been offloaded.
    const many = Array.from({ length: 1_100 }, (_, n) => ({
      id: `m${String(n).padStart(4, "0")}`,
      content: n === 7 ? `é\n"${"long ".repeat(1_000)}` : n % 2 === 0 ? null : `text ${n}`,
      metadata: { n, even: n % 2 === 0 },
      vector: n % 10 === 1 ? null : seededVector(n, 3),
    }));
    await load(client, "many", many);
    await t.test("a range compares dates as instants", () => testDates(client));
    await t.test("an alias switches atomically, and works like its collection", () => testAliases(client));
    await t.test("concurrent requests leave no alias that collides or dangles", () => testAliasRaces(client));
    await t.test("a rename swaps collections atomically, and fails no running request", () => testRename(client));
    await t.test("an import of an export has the same documents", () => testRoundTrip(client));
    await t.test("a bad import names the line and leaves no collection", () => testBadImports(client));
    await t.test("a collection is unusable while it is imported", () => testRunningImport(client));
    await t.test("an update changes only metadata, and loses no concurrent write", () => testUpdates(client));
  });
}

async function testDates(client: VectorClient): Promise<void> {
  const collection = "dates";
  const values = [
    "2024-01-31",
    "2024-02-01T00:30:00+01:00",
    "2024-02-01T00:00:00.000001Z",
    ["1950-06-01", "2030-01-01"],
    "2024-02-30",
    1.7e15,
  ];
  await load(client, collection, [
    ...values.map((at, index) => ({ id: `d${index}`, content: "x", metadata: { a: { at } } })),
    { id: "forged", content: "x", metadata: { "$date:a.at": 1.7e15 } },
  ]);
  for (const [range, ids] of [
    [{ $gte: "2024-01-31", $lt: "2024-02-01" }, ["d0", "d1"]],
    [{ $gt: "2024-02-01T00:00:00Z" }, ["d2", "d3"]],
    [{ $lte: "2024-01-30T19:00-05:00" }, ["d0", "d3"]],
    [{ $lt: "1970-01-01" }, ["d3"]],
    [{ $gt: 0 }, ["d5"]],
  ] as const) {
    const filter = { "a.at": range };
    assert.deepEqual(await client.listIds({ collection, filter }), ids);
    assert.deepEqual((await client.searchIds({ collection, filter, query: "x" })).sort(), ids);
    assert.deepEqual(await client.post("documents/count", { collection, filter }), { collection, count: ids.length });
  }
  for (const [filter, detail] of [
    [{ at: { $gt: "2024-02-30" } }, /filter\.at\.\$gt: must be a number or a valid ISO 8601 date.*got "2024-02-30"/],
    [{ at: { $gt: 1, $lt: "2024-02-01" } }, /filter\.at: must not mix numbers and dates/],
    [{ "$date:at": { $gt: 1 } }, /is not an operator/],
  ] as const) {
    assertProblem(await client.send("POST", "documents/count", { collection, filter }), "invalid-request", detail);
  }
  const first = await client.post("documents/list", { collection, limit: 6 });
  assert.deepEqual(await client.listIds({ collection, cursor: first["next_cursor"] }), ["forged"]);
}

async function testAliases(client: VectorClient): Promise<void> {
  for (const name of ["blue", "green"]) await load(client, name, [{ id: name, content: "x" }]);
  const change = (aliases: object) => client.send("POST", "aliases", { aliases });
  const search = () => client.searchIds({ collection: "live", query: "x" });
  await change({ live: "blue" });
  assert.deepEqual(await search(), ["blue"]);
  assertProblem(await change({ live: "green", other: "missing" }), "collection-not-found", /aliases\.other/);
  assertProblem(await change({ live: "green", green: "blue" }), "collection-exists", /aliases\.green/);
  assertProblem(await client.send("POST", "collections", { name: "live" }), "collection-exists");
  for (const name of ["live", "blue"])
    assertProblem(await client.send("DELETE", `collections/${name}`), "collection-aliased");
  assert.deepEqual(await search(), ["blue"]);

  assert.deepEqual((await change({ live: "green", previous: "live" })).body, {
    aliases: { live: "green", previous: "blue" },
  });
  assert.deepEqual(await search(), ["green"]);
  await client.post("documents", { collection: "live", id: "new", content: "y" });
  assert.deepEqual(await client.listIds({ collection: "green" }), ["green", "new"]);
  assert.equal((await client.send("GET", "documents/new?collection=live")).body["content"], "y");
  assert.equal((await client.send("DELETE", "documents/new?collection=live")).status, 200);
  assert.partialDeepStrictEqual((await client.send("GET", "collections/live")).body, { name: "green", documents: 1 });
  await change({ previous: null });
  assert.deepEqual((await client.send("GET", "aliases")).body, { aliases: { live: "green" } });
  assert.equal((await client.send("DELETE", "collections/blue")).status, 200);
}

async function testAliasRaces(client: VectorClient): Promise<void> {
  for (const round of [1, 2, 3]) {
    const name = `contested${round}`;
    const target = `target${round}`;
    await client.post("collections", { name: target });
    const responses = await Promise.all([
      client.send("POST", "aliases", { aliases: { [name]: "green" } }),
      client.send("POST", "collections", { name }),
      client.send("POST", "aliases", { aliases: { [`to-${target}`]: target } }),
      client.send("DELETE", `collections/${target}`),
    ]);
    const [aliased, created, pointed, deleted] = responses.map(({ status }) => status < 300);
    assert.deepEqual([aliased, pointed], [!created, !deleted]);
  }
}

async function testRename(client: VectorClient): Promise<void> {
  for (const name of ["notes", "notes-restored"]) await load(client, name, [{ id: name, content: "x" }]);
  await client.post("aliases", { aliases: { "to-name": "notes", "to-copy": "notes-restored" } });
  const rename = (name: string, body: object) => client.send("POST", `collections/${name}/rename`, body);
  assertProblem(await rename("notes-restored", { to: "notes" }), "collection-exists", /rename_existing_to/);
  assertProblem(await rename("notes-restored", { to: "notes", rename_existing_to: "green" }), "collection-exists");
  assertProblem(await rename("notes-restored", { to: "to-name" }), "collection-exists", /remove the alias/);
  assertProblem(await rename("missing", { to: "notes", rename_existing_to: "other" }), "collection-not-found");

  const written: string[] = [];
  const state = { isRenamed: false };
  const keepWriting = async (writer: number): Promise<void> => {
    for (let count = 0; !state.isRenamed; count += 1) {
      const id = `${writer}-${count}`;
      await client.post("documents", { collection: "notes", id, content: "y" });
      written.push(id);
      assert.equal((await client.searchIds({ collection: "to-copy", query: "x" })).length, 1);
      assert.equal((await client.searchIds({ collection: "notes", query: "x" })).length, 1);
    }
  };
  const swap = async (): Promise<void> => {
    await client
      .post("collections/notes-restored/rename", { to: "notes", rename_existing_to: "notes-before" })
      .finally(() => (state.isRenamed = true));
  };
  await Promise.all([...[1, 2, 3, 4].map(keepWriting), swap()]);
  for (const collection of ["notes", "to-name", "to-copy"])
    assert.deepEqual(await client.searchIds({ collection, query: "x" }), ["notes-restored"]);
  assert.deepEqual(await client.searchIds({ collection: "notes-before", query: "x" }), ["notes"]);
  const kept = await Promise.all(["notes", "notes-before"].map((collection) => client.listIds({ collection })));
  assert.deepEqual(kept.flat().sort(), [...written, "notes", "notes-restored"].sort());

  await client.post("collections/notes/rename", { to: "to-name" });
  const { collections } = (await client.send("GET", "collections")).body as { collections: { name: string }[] };
  assert.deepEqual(
    collections.map(({ name }) => name).filter((name) => /^(notes|to-name)/.test(name)),
    ["notes-before", "to-name"],
  );
  assert.deepEqual(await client.searchIds({ collection: "to-copy", query: "x" }), ["notes-restored"]);
}

async function testRoundTrip(client: VectorClient): Promise<void> {
  const file = await client.export("many");
  const lines = file.trimEnd().split("\n");
  assert.equal(
    lines[0],
    '{"format":1,"collection":{"name":"many","dimension":3,"distance":"cosine","embedding_model":null}}',
  );
  assert.deepEqual([lines.length, lines.at(-1)], [1_102, '{"end":{"documents":1100}}']);
  assert.deepEqual((await client.import("copy", file)).body, { collection: "copy", imported: 1_100 });
  assert.equal(await client.export("copy"), file.replace('"many"', '"copy"'));
  assert.deepEqual(await client.searchIds({ collection: "copy", vector: seededVector(1_099, 3), top_k: 1 }), ["m1099"]);
  assert.notEqual((await client.send("GET", "collections/copy")).body["status"], "importing");
  for (const name of ["copy", "live"]) assertProblem(await client.import(name, file), "collection-exists");
  assert.equal((await client.post("documents/count", { collection: "copy" }))["count"], 1_100);
}

async function testBadImports(client: VectorClient): Promise<void> {
  const lines = (await client.export("many")).split(/(?<=\n)/);
  const short = [...lines.slice(0, 3), '{"end":{"documents":2}}\n'];
  for (const [file, detail] of [
    [[], /^line 1: .*empty/],
    [short.slice(1), /^line 1: format: .*header/],
    [short.slice(0, -1), /^line 3: the file is truncated/],
    [short.with(3, '{"id":"cut'), /^line 4: the file is truncated/],
    [short.toSpliced(1, 1), /^line 3: the trailer counts 2 documents, but the file has 1/],
    [[...short, ...short], /^line 5: follows the trailer/],
    [short.with(2, "\n{oops}\n"), /^line 4: is not JSON/],
    [lines.with(1_050, '{"id":"bad","vector":[1]}\n'), /^line 1051 \(ID "bad"\): vector: has 1 dimensions/],
  ] as const) {
    assertProblem(await client.import("bad", file.join("")), "invalid-request", detail);
    assertProblem(await client.send("GET", "collections/bad"), "collection-not-found");
  }
}

async function testRunningImport(client: VectorClient): Promise<void> {
  const file = await client.export("green");
  const body = new PassThrough();
  body.write(file.slice(0, -5));
  const response = client.import("slow", body);
  await until(
    "the import has started",
    90_000,
    async () => (await client.send("GET", "collections/slow")).body["status"] === "importing" || undefined,
  );
  for (const [method, path, request] of [
    ["POST", "search?collection=slow", { query: "x" }],
    ["POST", "documents?collection=slow", { content: "x" }],
    ["POST", "documents/count?collection=slow", {}],
    ["POST", "aliases", { aliases: { live: "slow" } }],
    ["GET", "documents/green?collection=slow"],
    ["GET", "collections/slow/export"],
  ] as const) {
    assertProblem(await client.send(method, path, request), "collection-incomplete");
  }
  body.end(file.slice(-5));
  assert.equal((await response).status, 201);
  assert.deepEqual(await client.searchIds({ collection: "slow", query: "x" }), ["green"]);
}

async function testUpdates(client: VectorClient): Promise<void> {
  const collection = "many";
  const update = (body: object) => client.send("POST", "documents/update", { collection, ...body });
  const get = async () => (await client.send("GET", "documents/m0007?collection=many&include_vector=true")).body;
  const count = async (filter: object) => (await client.post("documents/count", { collection, filter }))["count"];
  const before = await get();
  const fields = ["a", "b", "c", "d", "e", "f"];
  const responses = await Promise.all(
    fields.map((field) => update({ ids: ["m0007", "m0008", "unknown"], set: { [field]: null }, unset: ["even"] })),
  );
  for (const { body } of responses) assert.deepEqual(body, { collection, updated: 2 });
  assert.deepEqual(await get(), {
    ...before,
    metadata: { n: 7, ...Object.fromEntries(fields.map((field) => [field, null])) },
  });

  assert.equal((await update({ filter: { n: { $lt: 250 } }, set: { n: -1 } })).body["updated"], 250);
  assert.equal(await count({ n: -1 }), 250);
  await update({ ids: ["m0249"], metadata: { large: "x".repeat(300_000), n: -1 } });
  assert.deepEqual(await client.listIds({ collection, filter: { even: { $exists: false } } }), [
    "m0007",
    "m0008",
    "m0249",
  ]);
  for (const [body, detail] of [
    [{ filter: { n: -1 }, set: { more: "x".repeat(300_000) } }, /document "m0249" has \d+ bytes/],
    [{ filter: {}, set: { more: 1 } }, /filter: must have a condition/],
    [{ ids: ["m0001"] }, /either metadata, or/],
    [{ ids: ["m0001"], set: null }, /set: must be an object/],
    [{ ids: ["m0001"], set: { more: ["\ud800"] } }, /set\.more\[0\]/],
    [{ ids: ["m0001"], set: { more: 1 }, unset: ["more"] }, /unset\[0\]: is also in set/],
  ] as const) {
    assertProblem(await update(body), "invalid-request", detail);
  }
  assert.equal(await count({ more: { $exists: true } }), 0);
}
