/** Sparse vectors, stages, groups, sorting, text matches and the limits of the Qdrant API, on every engine. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { assertProblem, seededVector, type VectorClient } from "./client.ts";

type Start = (t: TestContext, vectors: object, sections: Record<string, object>) => Promise<{ client: VectorClient }>;

const range = (length: number): number[] => Array.from({ length }, (_, at) => at);
const toId = (at: number): string => `d${String(at).padStart(3, "0")}`;

/** A document with a lower number is nearer to [0]. The first file is much larger than the others. */
const documents = range(600).map((at) => ({
  id: toId(at),
  content: at % 100 === 7 ? `Raft elects leader ${at}` : `filler ${at}`,
  vector: [at],
  metadata: {
    tenant: at % 2 === 0 ? "a" : "b",
    file: at < 500 ? "large" : `small ${at % 20}`,
    title: at === 3 ? ["The Log", "other words"] : "untitled",
    rank: at < 590 ? -1.5 : at,
    when: `${2600 - at}-06-01 10:00:00 ${at % 2 === 0 ? "UTC" : "+02:00"}`,
  },
  sparse_vectors: at < 4 ? { words: { indices: [9, at], values: [at + 1, 1] } } : {},
}));

export function testSearchFeatures(start: Start, engine: "usearch" | "weaviate"): void {
  test("search features", async (t) => {
    const keys = [
      { name: "owner", key: "owner".repeat(8), permissions: ["*"] },
      { name: "tenant", key: "tenant".repeat(8), permissions: ["*"], filter: { tenant: "b" } },
    ];
    const vectors = { index: { hnsw: { m: 4, ef_construction: 16, ef_search: 10 } } };
    const { client } = await start(t, vectors, { security: { auth: { enabled: true }, api_keys: keys } });
    const [owner, tenant] = keys.map(({ key }) => client.withKey(key)) as [VectorClient, VectorClient];
    const sparse = { words: { modifier: "idf" } };
    await owner.post("collections", { name: "default", dimension: 1, distance: "l2", sparse_vectors: sparse });
    await owner.post("documents/batch", { documents });
    await t.test("text matches", () => testTextMatches(owner, tenant));
    await t.test("prefetch and fusion", () => testStages(owner, tenant));
    await t.test("groups", () => testGroups(owner, tenant));
    await t.test("order_by", () => testOrder(owner, tenant));
    await t.test("sparse vectors survive updates, exports and imports", () => testSparseStorage(owner));
    await t.test("sparse searches", () =>
      engine === "usearch" ? testSparseSearch(owner, tenant) : testSparseError(owner),
    );
    await t.test("numbers keep every digit", () => testNumbers(owner));
    await t.test("groups and order_by distinguish 64-bit integers", () => testLongIntegers(owner));
    await t.test("large requests, exact searches and pages of the Qdrant API", () => testLargeRequests(owner));
  });
}

async function testTextMatches(owner: VectorClient, tenant: VectorClient): Promise<void> {
  for (const [filter, expected] of [
    [{ $content: { $text: "LEADER raft" } }, [7, 107, 207, 307, 407, 507]],
    [{ $content: { $text_any: "507 599" } }, [507, 599]],
    [{ $content: { $phrase: "leader 107" } }, [107]],
    [{ $content: { $phrase: "107 leader" } }, []],
    [{ $content: { $text: "!" } }, []],
    [{ $content: "filler 5" }, [5]],
    [{ title: { $text: "log" } }, [3]],
    [{ title: { $text: "log words" } }, []],
    [{ when: { $gte: "2599-06-01T08:00:00Z", $lte: "2599-06-01 08:00:00 UTC" } }, [1]],
  ] as const) {
    const ids = expected.map(toId);
    assert.deepEqual(await owner.listIds({ filter }), ids, JSON.stringify(filter));
    assert.deepEqual(await owner.searchIds({ vector: [0], filter }), ids, JSON.stringify(filter));
    assert.equal((await owner.post("documents/count", { filter }))["count"], ids.length);
  }
  const filter = { $content: { $text_any: "10 11" } };
  assert.deepEqual(await tenant.listIds({ filter }), [toId(11)]);
  assert.equal((await tenant.post("documents/update", { filter, set: { seen: true } }))["updated"], 1);
}

async function testStages(owner: VectorClient, tenant: VectorClient): Promise<void> {
  const prefetch = [
    { vector: [6.9], top_k: 2, exact: true },
    { query: "107 leader", match: "all" },
  ];
  const fused = await owner.search({ prefetch, fusion: "rrf" });
  assert.deepEqual(
    fused.map(({ id, score }) => [id, score]),
    [
      ["d007", 1 / 2],
      ["d107", 1 / 2],
      ["d006", 1 / 3],
    ],
  );
  assert.deepEqual(fused[0]?.metadata, documents[7]?.metadata);
  assert.deepEqual(await owner.searchIds({ prefetch, fusion: "dbsf", top_k: 2, offset: 1 }), ["d107", "d006"]);
  assert.deepEqual(await tenant.searchIds({ prefetch, fusion: "rrf" }), ["d007", "d107", "d005"]);
  assert.deepEqual(await owner.searchIds({ prefetch: [{ query: "raft" }], vector: [290], top_k: 2 }), ["d307", "d207"]);
  assertProblem(
    await owner.send("POST", "search", { prefetch, fusion: "rrf", query: "a" }),
    "invalid-request",
    /only one of/,
  );
}

async function testGroups(owner: VectorClient, tenant: VectorClient): Promise<void> {
  const find = async (client: VectorClient) =>
    (await client.search({ vector: [0], exact: true, group_by: "file", group_size: 2, top_k: 3 })).map(
      ({ group, id }) => `${group}: ${id}`,
    );
  assert.deepEqual(await find(owner), [
    "large: d000",
    "large: d001",
    "small 0: d500",
    "small 0: d520",
    "small 1: d501",
    "small 1: d521",
  ]);
  assert.deepEqual(await find(tenant), [
    "large: d001",
    "large: d003",
    "small 1: d501",
    "small 1: d521",
    "small 3: d503",
    "small 3: d523",
  ]);
  // The second group starts in the first ranking, and continues far behind it.
  await owner.post("documents/update", { ids: ["d004", "d400"], set: { file: "split" } });
  assert.deepEqual((await find(owner)).slice(2, 4), ["split: d004", "split: d400"]);
  assert.deepEqual(await owner.searchIds({ vector: [0], group_by: "missing" }), []);
}

async function testOrder(owner: VectorClient, tenant: VectorClient): Promise<void> {
  const find = (client: VectorClient, order: object, offset = 0) =>
    client.searchIds({ order_by: order, top_k: 2, offset });
  assert.deepEqual(await find(owner, { field: "when" }), ["d599", "d598"]);
  assert.deepEqual(await find(tenant, { field: "when", direction: "desc" }), ["d001", "d003"]);
  assert.deepEqual(await find(owner, { field: "when", start_from: "2300-01-01" }), ["d300", "d299"]);
  assert.deepEqual(await find(owner, { field: "rank" }, 2), ["d002", "d003"]);
  assert.deepEqual(await find(owner, { field: "rank", direction: "desc" }, 9), ["d590", "d000"]);
  assert.equal((await owner.search({ order_by: { field: "rank" } }))[0]?.order_value, -1.5);
}

async function testSparseStorage(owner: VectorClient): Promise<void> {
  await owner.post("documents/update", { ids: ["d001"], set: { changed: true } });
  assert.equal((await owner.import("copy", await owner.export("default"))).body["imported"], 600);
  assert.deepEqual((await owner.send("GET", "collections/copy")).body["sparse_vectors"], {
    words: { modifier: "idf" },
  });
  const words = { indices: [1, 9], values: [1, 2] };
  const { body } = await owner.send("GET", "documents/d001?collection=copy&include_vector=true");
  assert.deepEqual(body["sparse_vectors"], { words });
  const points = await owner.sendQdrant("POST", "/collections/copy/points", {
    ids: ["d001"],
    with_payload: false,
    with_vectors: true,
  });
  assert.deepEqual(points.body["result"], [{ id: "d001", vector: { "": [1], words } }]);
  assertProblem(
    await owner.send("POST", "documents", { sparse_vectors: { other: words } }),
    "invalid-request",
    /no sparse vector named/,
  );
}

const sparseSearch = { sparse_vector: { name: "words", indices: [0, 9], values: [1, 1] } };

async function testSparseSearch(owner: VectorClient, tenant: VectorClient): Promise<void> {
  const results = await owner.search(sparseSearch);
  assert.deepEqual(
    results.map(({ id }) => id),
    ["d000", "d003", "d002", "d001"],
  );
  assert.equal(results[1]?.score, 4 * Math.log(1 + 0.5 / 4.5));
  assert.deepEqual(await tenant.searchIds(sparseSearch), ["d003", "d001"]);
  await owner.post("documents", { ...documents[3], sparse_vectors: {} });
  await owner.post("documents/delete", { ids: ["d000"] });
  assert.deepEqual(await owner.searchIds(sparseSearch), ["d002", "d001"]);
}

async function testSparseError(owner: VectorClient): Promise<void> {
  for (const search of [sparseSearch, { prefetch: [sparseSearch], fusion: "rrf" }])
    assertProblem(await owner.send("POST", "search", search), "invalid-request", /vectors\.weaviate\.enabled: false/);
}

async function testNumbers(owner: VectorClient): Promise<void> {
  await owner.post("collections", { name: "numbers", dimension: 1 });
  const path = "/collections/numbers/points";
  const fields = '"at":1717236000123456789,"mass":5.97e+24,"low":-9223372036854775807';
  const points = `[{"id":1,"vector":[1],"payload":{${fields}}},{"id":2,"vector":[1],"payload":{"at":1717236000123456788}}]`;
  assert.equal((await owner.sendText("PUT", path, `{"points":${points}}`)).status, 200);
  await owner.sendQdrant("POST", `${path}/payload`, { points: [1], payload: { more: 1 } });
  await owner.import("numbers-copy", await owner.export("numbers"));
  for (const condition of [
    '{"key":"at","match":{"value":1717236000123456789}}',
    '{"key":"mass","range":{"gt":1e24}}',
  ]) {
    const { text } = await owner.sendText(
      "POST",
      "/collections/numbers-copy/points/scroll",
      `{"filter":{"must":${condition}}}`,
    );
    assert.ok(text.includes(`"points":[{"id":1,"payload":{${fields},"more":1}}]`), text);
  }
}

async function testLongIntegers(owner: VectorClient): Promise<void> {
  await owner.post("collections", { name: "long", dimension: 1, distance: "dot" });
  const base = 2n ** 63n;
  // All round to the same number. One large group has the best scores, and the order is the reverse of the IDs.
  const points = range(300).map(
    (at) =>
      `{"id":${100 + at},"vector":[${at}],"payload":{"at":${base + 300n - BigInt(at)},"of":${base + BigInt(Math.min(at, 2))}}}`,
  );
  const send = async (method: string, path: string, body: string): Promise<string[]> => {
    const { text } = await owner.sendText(method, `/collections/long/points${path}`, body);
    assert.match(text, /"status":"ok"/);
    return Array.from(text.matchAll(/"(?:id|order_value)":(\d+)/g), ([, digits = ""]) => digits);
  };
  await send("PUT", "", `{"points":[${points.join()}]}`);
  const groups = [base + 2n, 399, 398, base + 1n, 101, base, 100];
  assert.deepEqual(
    await send("POST", "/query/groups", '{"query":[1],"group_by":"of","group_size":2}'),
    groups.map(String),
  );
  const scroll = (order: string) => send("POST", "/scroll", `{"limit":2,"order_by":${order}}`);
  assert.deepEqual(await scroll('"at"'), [399, base + 1n, 398, base + 2n].map(String));
  assert.deepEqual(
    await scroll(`{"key":"at","direction":"desc","start_from":${base + 5n}}`),
    [395, base + 5n, 396, base + 4n].map(String),
  );
}

async function testLargeRequests(owner: VectorClient): Promise<void> {
  const send = async (method: string, path: string, body: object): Promise<unknown> => {
    const response = await owner.sendQdrant(method, `/collections/large${path}`, body);
    assert.equal(response.status, 200, JSON.stringify(response.body["status"]));
    return response.body["result"];
  };
  const query = async (body: object): Promise<number[]> =>
    ((await send("POST", "/points/query", body)) as { points: { id: number }[] }).points.map(({ id }) => id);
  const ids = range(2_100);
  const vectors = ids.map((id) => seededVector(id, 16));
  await send("PUT", "", { vectors: { size: 16, distance: "Dot" } });
  const payloads = ids.map((id) => ({ number: id, ...(id < 25 && { blob: "-".repeat(400_000) }) }));
  await send("PUT", "/points", { batch: { ids, vectors, payloads } });

  const target = seededVector(-1, 16);
  const scores = vectors.map((vector) => vector.reduce((sum, value, at) => sum + value * (target[at] ?? 0), 0));
  const best = ids.toSorted((left, right) => (scores[right] ?? 0) - (scores[left] ?? 0));
  assert.deepEqual(await query({ query: target, params: { exact: true }, limit: 50 }), best.slice(0, 50));
  const paged: number[] = [];
  for (let offset = 0; offset < 2_400; offset += 300)
    paged.push(...(await query({ query: target, limit: 300, offset })));
  assert.equal(new Set(paged).size, paged.length);
  assert.ok(paged.length > 2_000, `${paged.length} points`);

  await send("PUT", "/points", {
    points: range(300).map((id) => ({ id, vector: target, payload: { number: id, equal: true } })),
  });
  const equal = { must: [{ key: "equal", match: { value: true } }] };
  const tied: number[] = [];
  for (let offset = 0; offset < 300; offset += 10)
    tied.push(...(await query({ query: target, filter: equal, offset })));
  assert.deepEqual(
    tied.sort((left, right) => left - right),
    range(300),
  );

  const filter = { must: [{ key: "number", match: { any: range(5_000).map((at) => 2 * at) } }] };
  assert.deepEqual(await send("POST", "/points/count", { filter }), { count: 1_050 });
  const unknown = range(30_000).map((at) => `00000000-0000-4000-8000-${String(at).padStart(12, "0")}`);
  await send("POST", "/points/delete", { points: [...unknown, 1, 2] });
  assert.deepEqual(await send("POST", "/points/count", {}), { count: 2_098 });
}
