/** What the Qdrant API shares with the native one, on every engine. The part `qdrant` compares it with Qdrant's own client. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { VectorClient } from "./client.ts";

type Start = (t: TestContext, vectors: object, sections: Record<string, object>) => Promise<{ client: VectorClient }>;
type Request = readonly [method: string, path: string, body?: unknown];

const limits = {
  owner: {},
  searcher: { permissions: ["search:execute"], quotas: { searches_per_day: 3 } },
  tenant: { collections: ["shared"], filter: { tenant: "a" }, quotas: { documents_per_day: 2 } },
};

type Clients = Record<keyof typeof limits | "anonymous", VectorClient>;

const uuid = "5c56c793-69f3-4fbf-87e6-c4bf54c28c26";
const vector = [3, 4];
const params = { size: 2, distance: "Cosine" };

async function ok(client: VectorClient, ...request: Request): Promise<unknown> {
  const { status, body } = await client.sendQdrant(...request);
  assert.deepEqual([status, body["status"]], [200, "ok"], JSON.stringify(body));
  return body["result"];
}

async function fails(client: VectorClient, request: Request, status: number, error = /./): Promise<void> {
  const response = await client.sendQdrant(...request);
  assert.equal(response.status, status, JSON.stringify([request, response.body]));
  assert.match((response.body["status"] as { error: string }).error, error);
}

async function create(client: VectorClient, name: string, vectors: object = params): Promise<string> {
  await ok(client, "PUT", `/collections/${name}`, { vectors });
  return `/collections/${name}/points`;
}

export function testQdrantApi(start: Start): void {
  test("the Qdrant API", async (t) => {
    const keys = Object.entries(limits).map(([name, limit]) => ({
      name,
      key: name.repeat(8),
      permissions: ["*"],
      ...limit,
    }));
    const sections = { security: { auth: { enabled: true }, api_keys: keys } };
    const { client } = await start(t, { search: { max_results: 3 } }, sections);
    const clients = {
      anonymous: client,
      ...Object.fromEntries(keys.map(({ name, key }) => [name, client.withKey(key)])),
    } as Clients;
    await t.test("a point is a document, and its text is found by keyword", () => testPoints(clients.owner));
    await t.test("a document is a point", () => testDocuments(clients.owner));
    await t.test("an export keeps the vector's name and every point", () => testExport(clients.owner));
    await t.test("probes and the first requests of connectors succeed", () => testProbes(clients));
    await t.test("aliases are created, renamed and deleted", () => testAliases(clients.owner));
    await t.test("an invalid or unsupported request gets an error that names the cause", () =>
      testErrors(clients.owner),
    );
    await t.test("roles, tenants and quotas apply", () => testKeys(clients));
  });
}

async function testPoints(client: VectorClient): Promise<void> {
  const path = await create(client, "texts");
  const payloads = [
    { page_content: "langchain ".repeat(10_000), metadata: { page: 1 } },
    { content: "haystack", meta: {} },
    { text: "webui", content: null },
    { _node_content: JSON.stringify({ text: "llamaindex" }), text: "other" },
  ];
  const points = payloads.map((payload, id) => ({ id, vector, payload }));
  await ok(client, "PUT", path, { points });
  assert.deepEqual(
    await ok(client, "POST", path, { ids: [0, 1, 2, 3] }),
    payloads.map((payload, id) => ({ id, payload })),
  );
  const find = (query: string) => client.searchIds({ collection: "texts", query, top_k: 3 });
  for (const [id, word] of ["langchain", "haystack", "webui", "llamaindex"].entries())
    assert.deepEqual(await find(word), [`${id}`]);
  const { body } = await client.send("GET", "documents/1?collection=texts&include_vector=true");
  assert.deepEqual(body, { id: "1", content: "haystack", metadata: { meta: {} }, vector });

  await ok(client, "POST", `${path}/payload`, { points: [0], payload: { page_content: "changed" } });
  await ok(client, "POST", `${path}/payload/delete`, { points: [1], keys: ["content"] });
  assert.deepEqual([await find("changed"), await find("langchain haystack")], [["0"], []]);
  await client.post("documents/update", { collection: "texts", ids: ["0"], metadata: { new: true } });
  assert.deepEqual(await ok(client, "GET", `${path}/0`), {
    id: 0,
    payload: { page_content: "changed", new: true },
    vector: [0.6, 0.8],
  });
}

async function testDocuments(client: VectorClient): Promise<void> {
  const path = await create(client, "native");
  const hex = uuid.replaceAll("-", "");
  const documents = [
    { id: "10", content: "ten", metadata: { content: "shadow" } },
    { id: hex, content: "digest" },
    { id: "9", vector, metadata: { text: "stays metadata" } },
    { id: "raft", content: "paper", metadata: { _content_field: "page_content" } },
  ];
  await client.post("documents/batch", { collection: "native", documents });
  await ok(client, "POST", `${path}/payload`, { filter: {}, payload: { seen: 1 } });
  const seen: unknown[] = [];
  let offset: unknown = null;
  do {
    const page = (await ok(client, "POST", `${path}/scroll`, { limit: 1, offset })) as {
      points: unknown[];
      next_page_offset: unknown;
    };
    seen.push(...page.points);
    offset = page.next_page_offset;
  } while (offset !== null);
  assert.deepEqual(seen, [
    { id: 9, payload: { text: "stays metadata", seen: 1 } },
    { id: 10, payload: { page_content: "ten", content: "shadow", seen: 1 } },
    { id: hex, payload: { content: "digest", seen: 1 } },
    { id: "raft", payload: { page_content: "paper", seen: 1 } },
  ]);
  assert.deepEqual(
    (await client.post("documents/list", { collection: "native" }))["documents"],
    documents.map(({ id, content = null, metadata }) => ({ id, content, metadata: { ...metadata, seen: 1 } })),
  );
  await ok(client, "PUT", path, { points: [{ id: hex, vector, payload: { content: "replaced" } }] });
  assert.deepEqual(await client.searchIds({ collection: "native", query: "digest replaced", top_k: 3 }), [hex]);
  await ok(client, "POST", `${path}/delete`, { points: [hex, "raft", 9] });
  assert.deepEqual(await client.listIds({ collection: "native" }), ["10"]);
}

async function testExport(client: VectorClient): Promise<void> {
  const path = await create(client, "named", { dense: { size: 2, distance: "Euclid" } });
  const points = [
    { id: uuid.toUpperCase(), vector: { dense: vector }, payload: { text: "kept" } },
    { id: 7, vector: {} },
  ];
  await ok(client, "PUT", path, { points });
  assert.equal((await client.import("copy", await client.export("named"))).body["imported"], 2);
  const search = {
    vector: { name: "dense", vector: [0, 0] },
    limit: 999_999,
    with_payload: true,
    with_vector: ["dense"],
  };
  assert.deepEqual(await ok(client, "POST", "/collections/copy/points/search/batch", { searches: [search] }), [
    [{ ...points[0], id: uuid, version: 0, score: 5 }],
  ]);
}

async function testProbes({ anonymous, owner }: Clients): Promise<void> {
  for (const path of ["/healthz", "/livez", "/readyz"])
    assert.equal((await anonymous.sendText("GET", path)).status, 200);
  assert.deepEqual(await ok(owner, "GET", "/cluster"), { status: "disabled" });
  await create(owner, "indexed");
  const path = "/collections/indexed";
  await ok(owner, "PUT", `${path}/index`, { field_name: "group_id", field_schema: "keyword" });
  await ok(owner, "PUT", `${path}/index`, {
    field_name: "page_content",
    field_schema: { type: "text", lowercase: true },
  });
  await ok(owner, "DELETE", `${path}/index/group_id`);
  const { payload_schema: schema } = (await ok(owner, "GET", path)) as { payload_schema: unknown };
  assert.deepEqual(schema, { page_content: { data_type: "text", points: 0 } });
  assert.equal((await owner.sendText("DELETE", "/api/v1/collections/indexed")).status, 200);
}

async function testAliases(client: VectorClient): Promise<void> {
  const change = (...actions: object[]): Request => ["POST", "/collections/aliases", { actions }];
  const rename = { rename_alias: { old_alias_name: "old", new_alias_name: "new" } };
  await ok(client, ...change({ create_alias: { alias_name: "old", collection_name: "texts" } }));
  await ok(client, ...change(rename));
  await fails(client, change(rename), 404, /Alias old does not exist/);
  assert.deepEqual(await ok(client, "POST", "/collections/new/points/count", {}), { count: 4 });
  await ok(
    client,
    ...change(
      { delete_alias: { alias_name: "new" } },
      { create_alias: { alias_name: "new", collection_name: "native" } },
    ),
  );
  assert.deepEqual(await ok(client, "GET", "/aliases"), {
    aliases: [{ alias_name: "new", collection_name: "native" }],
  });
  assert.deepEqual(await ok(client, "GET", "/collections/texts/aliases"), { aliases: [] });
  await create(client, "aliased");
  await ok(client, ...change({ create_alias: { alias_name: "gone", collection_name: "aliased" } }));
  assert.equal(await ok(client, "DELETE", "/collections/aliased"), true);
  assert.deepEqual(await ok(client, "GET", "/aliases"), {
    aliases: [{ alias_name: "new", collection_name: "native" }],
  });
}

async function testErrors(client: VectorClient): Promise<void> {
  const path = await create(client, "errors");
  await ok(client, "PUT", path, { points: [1, 2, 3].map((id) => ({ id, vector })) });
  const define = (body: object): Request => ["PUT", "/collections/other", { vectors: params, ...body }];
  const upsert = (point: object): Request => [
    "PUT",
    path,
    {
      points: [
        { id: 4, vector },
        { id: 5, vector, ...point },
      ],
    },
  ];
  const query = (body: object): Request => ["POST", `${path}/query`, { query: vector, limit: 1, ...body }];
  const remove = (condition: object): Request => ["POST", `${path}/delete`, { filter: { must_not: [condition] } }];
  const sparse = { indices: [1], values: [1] };
  const indices = Array.from({ length: 25_000 }, (_, at) => at);
  const long = { indices, values: indices };
  for (const [request, error] of [
    [define({ sparse_vectors: { "": {} } }), /name of the dense vector/],
    [define({ vectors: { a: params, b: params } }), /multiple dense vectors/],
    [define({ vectors: { ...params, distance: "Manhattan" } }), /Manhattan/],
    [upsert({ id: "raft" }), /points\[1\]\.id: "raft" is not a valid point ID/],
    [upsert({ vector: [1] }), /Vector dimension error: expected dim: 2, got 1/],
    [upsert({ vector: { "": vector, text: sparse } }), /no sparse vector named "text"/],
    [upsert({ vector: { text: { indices: [1, 1], values: [1, 2] } } }), /indices: must be unique/],
    [upsert({ vector: [vector] }), /multivectors/],
    [upsert({ vector: { dense: vector } }), /Not existing vector name error: dense/],
    [upsert({ payload: { more: "x".repeat(520_000) }, vector: { a: long, b: long } }), /bytes when stored/],
    [["PUT", path, { points: [{ id: 4, vector }], update_mode: "insert_only" }], /conditional upserts/],
    [query({ query: [1] }), /Vector dimension error: expected dim: 2, got 1/],
    [query({ query: sparse }), /no sparse vector named ""/],
    [query({ query: { recommend: { positive: [1] } } }), /recommend queries/],
    [query({ query: { fusion: "rrf" } }), /prefetch: is required/],
    [query({ prefetch: [{ query: vector, limit: 4 }] }), /limit of a prefetch/],
    [query({ prefetch: Array.from({ length: 32 }, () => ({ query: vector })) }), /fewer than 32 stages/],
    [query({ prefetch: { query: vector, using: "other", limit: 1 } }), /Not existing vector name error: other/],
    [query({ offset: 3 }), /limit plus offset/],
    [query({ limit: 4 }), /vectors\.search\.max_results \(3\)/],
    [query({ fliter: {} }), /fliter/],
    [remove({ key: "place", geo_radius: {} }), /geo filters/],
    [remove({ key: "title", match: { text: 1 } }), /must be a string/],
    [remove({ key: "tags[0]", match: { value: "a" } }), /array indexes/],
    [["POST", `${path}/delete`, {}], /either points or filter/],
    [["POST", `${path}/recommend`, {}], /does not support POST \S+\/recommend/],
    [["POST", "/qdrant.Points/Upsert"], /gRPC/],
  ] as const) {
    await fails(client, request, 400, error);
  }
  await fails(client, ["PUT", "/collections/errors", { vectors: params }], 409, /Collection `errors` already exists!/);
  await fails(
    client,
    ["PUT", "/collections/default/points", { points: [] }],
    404,
    /Collection `default` doesn't exist!/,
  );
  await fails(client, ["POST", `${path}/payload`, { points: [1, 4], payload: { a: 1 } }], 404, /No point with id 4/);
  assert.equal(await ok(client, "DELETE", "/collections/other"), false);
  const points = [1, 2, 3].map((id) => ({ id, payload: {} }));
  assert.deepEqual(await ok(client, "POST", `${path}/scroll`, {}), { points, next_page_offset: null });
}

async function testKeys({ anonymous, owner, searcher, tenant }: Clients): Promise<void> {
  const path = await create(owner, "shared");
  const upsert = (id: number, name: string): Request => [
    "PUT",
    path,
    { points: [{ id, vector, payload: { tenant: name } }] },
  ];
  await ok(owner, ...upsert(1, "b"));
  await ok(tenant, ...upsert(2, "a"));
  await fails(anonymous, ["GET", "/collections"], 401);
  assert.deepEqual(await ok(tenant, "GET", "/collections"), { collections: [{ name: "shared" }] });
  for (const request of [
    upsert(1, "a"),
    upsert(3, "b"),
    ["GET", "/collections/texts/exists"],
    ["DELETE", "/collections/shared"],
  ] as const)
    await fails(tenant, request, 403);
  await fails(tenant, ["POST", `${path}/payload/clear`, { points: [2] }], 403);
  await fails(tenant, ["POST", `${path}/query`, { query: 1 }], 404);
  const query = { query: vector, limit: 3 };
  assert.partialDeepStrictEqual(await ok(owner, "POST", `${path}/query`, query), { points: [{}, {}] });
  for (const [suffix, body] of [
    ["/query", query],
    ["/scroll", {}],
    ["", { ids: [1, 2] }],
  ] as const)
    assert.deepEqual(JSON.stringify(await ok(tenant, "POST", path + suffix, body)).match(/"id":\d/g), ['"id":2']);
  await ok(tenant, ...upsert(3, "a"));
  await fails(tenant, upsert(4, "a"), 429);
  await ok(tenant, "POST", `${path}/delete`, { filter: {} });
  assert.deepEqual(await owner.listIds({ collection: "shared" }), ["1"]);

  await fails(searcher, ["POST", `${path}/scroll`, {}], 403);
  await ok(searcher, "POST", `${path}/query/batch`, { searches: [query, query] });
  await fails(searcher, ["POST", `${path}/query/batch`, { searches: [query, query] }], 429);
  await ok(searcher, "POST", `${path}/query`, query);
  await fails(searcher, ["POST", `${path}/query`, query], 429);
}
