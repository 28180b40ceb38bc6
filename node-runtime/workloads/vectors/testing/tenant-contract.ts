/** API keys with `collections` or a `filter`, on every engine. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { assertProblem, type VectorClient } from "./client.ts";

const limits = {
  owner: {},
  team: { collections: ["team-*"], key_value_prefixes: ["team/"] },
  a: { collections: ["default"], filter: { tenant: "a" } },
  b: { filter: { tenant: "b" } },
  reader: { filter: { $or: [{ tenant: "c" }, { public: true }] }, write_filter: { tenant: "c" } },
  auditor: { write_filter: { tenant: "c" } },
};

/** Starts a node or a cluster with these `vectors` options and further sections. */
type StartEngine = (
  t: TestContext,
  vectors: object,
  sections: Record<string, object>,
) => Promise<{ client: VectorClient }>;

type Clients = Record<keyof typeof limits, VectorClient>;
type Request = readonly [method: string, path: string, body?: unknown];

const keyOf = (name: string) => `${name}-0123456789abcdef0123456789abcdef`;
const documentOf = (id: string, tenant: unknown) => ({ id, content: "x", vector: [1, 0, 0], metadata: { tenant } });

async function assertForbidden(client: VectorClient, requests: readonly Request[]): Promise<void> {
  for (const request of requests) assert.equal((await client.send(...request)).status, 403, JSON.stringify(request));
}

export function testTenants(start: StartEngine): void {
  test("API keys with collections or a filter", async (t) => {
    const keys = Object.entries(limits).map(([name, limit]) => ({
      name,
      key: keyOf(name),
      permissions: ["*"],
      ...limit,
    }));
    const { client } = await start(t, { dimension: 3 }, { security: { auth: { enabled: true }, api_keys: keys } });
    const clients = Object.fromEntries(keys.map(({ name, key }) => [name, client.withKey(key)])) as Clients;
    const documents = [documentOf("a1", "a"), documentOf("b1", "b"), documentOf("shared", ["a", "b"])];
    await clients.owner.post("documents/batch", { documents });
    await t.test("a key cannot reach other collections, not even through an alias", () => testCollections(clients));
    await t.test("the other routes are closed", () => testOtherRoutes(clients));
    await t.test("a tenant reads only its documents", () => testReads(clients));
    await t.test("a tenant changes only its documents", () => testWrites(clients));
    await t.test("of two tenants that write a new ID at once, one is rejected", () => testRaces(clients));
    await t.test("a key with a write filter cannot change what it may only read", () => testWriteFilter(clients));
  });
}

async function testCollections({ owner, team }: Clients): Promise<void> {
  await team.post("collections", { name: "team-1" });
  await owner.post("aliases", { aliases: { "team-escape": "default", outside: "team-1" } });
  for (const name of ["default", "team-escape", "outside", "missing"]) {
    const query = `?collection=${name}`;
    await assertForbidden(team, [
      ["POST", `search${query}`, { query: "x" }],
      ["POST", `vectors/search${query}`, { vector: [1, 0, 0] }],
      ["GET", `documents${query}`],
      ["GET", `documents/a1${query}`],
      ["DELETE", `vectors/a1${query}`],
      ["POST", `documents/list${query}`, {}],
      ["POST", `documents/count${query}`, {}],
      ["POST", `documents${query}`, { content: "x" }],
      ["POST", `documents/update${query}`, { ids: ["a1"], set: {} }],
      ["POST", `documents/delete${query}`, { filter: { tenant: "a" } }],
      ["GET", `collections/${name}`],
      ["GET", `collections/${name}/export`],
      ["DELETE", `collections/${name}`],
      ["POST", "aliases", { aliases: { "team-new": name } }],
      ["POST", "aliases", { aliases: { [name]: "team-1" } }],
      ["POST", "aliases", { aliases: { [name]: null } }],
      ["POST", "collections/team-1/rename", { to: name }],
      ["POST", `collections/${name}/rename`, { to: "team-new" }],
    ]);
  }
  await assertForbidden(team, [["POST", "collections", { name: "other" }]]);
  assertProblem(await team.import("other", await team.export("team-1")), "forbidden");
  assert.deepEqual(await team.post("aliases", { aliases: { "team-live": "team-1" } }), {
    aliases: { "team-live": "team-1" },
  });
  assert.deepEqual(await team.searchIds({ collection: "team-live", query: "x" }), []);
  const { collections } = (await team.send("GET", "collections")).body as { collections: { name: string }[] };
  assert.deepEqual(
    collections.map(({ name }) => name),
    ["team-1"],
  );
}

async function testOtherRoutes({ team, a, b }: Clients): Promise<void> {
  const paths = [
    "../status",
    "health/detailed",
    "config",
    "cluster/health",
    "../../metrics",
    "../../admin/stats/shards",
    "kv",
    "kv/other",
    "kv-watch?prefix=other",
  ];
  for (const client of [team, a, b])
    await assertForbidden(
      client,
      paths.map((path) => ["GET", path]),
    );
  assert.ok((await team.send("PUT", "kv/team/key", 1)).status < 300);
  await assertForbidden(b, [
    ["PUT", "kv/team/key", 2],
    ["DELETE", "kv/team/key"],
    ["POST", "collections", { name: "new" }],
    ["DELETE", "collections/default"],
    ["PUT", "collections/new/import"],
    ["POST", "aliases", { aliases: { outside: null } }],
  ]);
}

async function testReads({ owner, a, b }: Clients): Promise<void> {
  // The same bodies are sent with each key, so a result cache that ignores the key would fail.
  for (const [client, ids] of [
    [owner, ["a1", "b1", "shared"]],
    [a, ["a1", "shared"]],
    [b, ["b1", "shared"]],
  ] as const) {
    for (const search of [{ query: "x" }, { vector: [1, 0, 0] }])
      assert.deepEqual((await client.searchIds(search)).sort(), ids);
    assert.deepEqual(await client.listIds({ filter: { $or: [{ tenant: "a" }, { tenant: "b" }] } }), ids);
    assert.equal((await client.post("documents/count", {}))["count"], ids.length);
    assert.equal((await client.send("GET", "collections/default")).body["documents"], ids.length);
    assert.deepEqual((await client.export("default")).match(/(?<=^\{"id":")\w+/gm), ids);
  }
  assert.partialDeepStrictEqual((await a.send("GET", "collections")).body, {
    collections: [{ documents: 2, vectors: null, size_bytes: null }],
  });
  assert.equal((await a.send("GET", "documents/a1")).status, 200);
  for (const path of ["documents/b1", "vectors/b1"]) assertProblem(await a.send("GET", path), "not-found");
}

async function testWrites({ owner, a }: Clients): Promise<void> {
  const before = await owner.export("default");
  const documents = [documentOf("a2", "a"), documentOf("b1", "a"), documentOf("a3", "b")];
  assertProblem(
    await a.send("POST", "documents/batch", { documents }),
    "forbidden",
    /documents\[1\]\.id: .*documents\[2\]\.metadata: /,
  );
  await assertForbidden(a, [
    ["POST", "documents", { content: "no tenant" }],
    ["POST", "documents", documentOf("a2", ["a", "b"])],
    ["POST", "documents", documentOf("shared", "a")],
    ["POST", "vectors", { vector: [1, 0, 0], payload: { tenant: "b" } }],
    ["POST", "documents/update", { ids: ["a1"], set: { tenant: "b" } }],
    ["POST", "documents/update", { ids: ["a1"], unset: ["tenant"] }],
    ["POST", "documents/update", { ids: ["a1", "shared"], set: { tenant: "a", seen: true } }],
    ["POST", "documents/delete", { filter: { tenant: "a" } }],
  ]);
  assert.equal((await a.post("documents/update", { ids: ["b1"], set: { tenant: "a" } }))["updated"], 0);
  assert.equal((await a.post("documents/delete", { ids: ["b1"] }))["deleted"], 0);
  assertProblem(await a.send("DELETE", "documents/b1"), "not-found");
  assert.equal(await owner.export("default"), before);

  await owner.send("DELETE", "documents/shared");
  const partial = await a.send("POST", "documents/batch?partial=true", { documents });
  assert.deepEqual([partial.status, partial.body["ids"]], [207, ["a2", null, null]]);
  await a.post("documents", documentOf("a1", "a"));
  const filter = { tenant: { $exists: true } };
  assert.equal((await a.post("documents/update", { filter, set: { seen: true } }))["updated"], 2);
  assert.equal((await a.post("documents/delete", { filter }))["deleted"], 2);
  assert.deepEqual(await owner.listIds({}), ["b1"]);
}

async function testRaces(clients: Clients): Promise<void> {
  const race = async (id: string) => {
    const tenants = ["a", "b"] as const;
    const responses = await Promise.all(
      tenants.map((name) => clients[name].send("POST", "documents", documentOf(id, name))),
    );
    const statuses = responses.map(({ status }) => status);
    assert.deepEqual(
      statuses.toSorted((left, right) => left - right),
      [200, 403],
    );
    assert.deepEqual((await clients.owner.send("GET", `documents/${id}`)).body["metadata"], {
      tenant: tenants[statuses.indexOf(200)],
    });
  };
  await Promise.all(Array.from({ length: 10 }, (_, at) => race(`contested${at}`)));
}

async function testWriteFilter({ owner, reader, auditor }: Clients): Promise<void> {
  const collection = "published";
  const published = { ...documentOf("p", "b"), metadata: { tenant: "b", public: true } };
  await owner.post("collections", { name: collection });
  await owner.post("documents/batch", { collection, documents: [published, documentOf("private", "b")] });
  for (const [client, visible] of [
    [reader, ["own", "p"]],
    [auditor, ["own", "p", "private"]],
  ] as const) {
    await client.post("documents", { collection, ...documentOf("own", "c") });
    assert.deepEqual(await client.listIds({ collection }), visible);
    await assertForbidden(client, [
      ["POST", "documents", { collection, ...documentOf("p", "c") }],
      ["POST", "documents", { collection, ...published, id: "forged" }],
      ["POST", "documents/update", { collection, ids: ["p"], set: { tenant: "c" } }],
      ["POST", "documents/update", { collection, ids: ["own"], set: { tenant: "b", public: true } }],
      ["DELETE", `documents/p?collection=${collection}`],
      ["DELETE", `collections/${collection}`],
      ["POST", `collections/${collection}/rename`, { to: "taken" }],
      ["GET", "cluster/status"],
    ]);
    await client.post("documents/delete", { collection, filter: { tenant: { $in: ["b", "c"] } } });
    assert.deepEqual(await owner.listIds({ collection }), ["p", "private"]);
  }
}
