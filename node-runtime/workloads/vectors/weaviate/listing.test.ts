/** Lists and counts while no replica has caught up. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../../store/embedded/embedded-store.ts";
import { formatReference, offloadedStore } from "../../../store/offloaded-store.ts";
import { documentKey, documentsPrefix } from "../layout.ts";
import type { Filter } from "../types.ts";
import { Availability } from "./availability.ts";
import { ChangeLog } from "./change-log.ts";
import { Queries } from "./queries.ts";

const ids = Array.from({ length: 40 }, (_, at) => `d${10 + at}`);
const evenIds = ids.filter((_, at) => at % 2 === 0);
const isEven: Filter = { operator: "in", field: "even", values: [true] };

/** Three replicas have crashed, and their indexes find nothing. All documents but the last are offloaded. */
async function createCluster(t: TestContext) {
  const store = await openEmbeddedStore({ directory: await temporaryDirectory(t) });
  t.after(() => store.close());
  const values = new Map<string, string>();
  for (const id of ids) {
    const key = documentKey("1", id);
    const value = JSON.stringify({ content: id, metadata: { even: evenIds.includes(id) }, vector: null });
    values.set(key, value);
    await store.txn({
      then: [{ operation: "put", key, value: id === ids.at(-1) ? value : formatReference(1, value) }],
    });
  }
  const names = ["a", "b", "c"];
  const client = { call: t.mock.fn(() => ({ results: [] })) };
  const deps = {
    store,
    documents: offloadedStore(store, documentsPrefix, {
      read: (wanted) => Promise.resolve(wanted.map(({ key }) => values.get(key))),
      admit: () => Promise.resolve(),
    }),
    settings: () => ({ weaviate: { replicationFactor: 3 } }),
    pool: {
      ready: [client],
      expected: names.map((name) => ({ name })),
      readiness: () => "ready",
      listCurrent: (): string[] => [],
      isIntact: () => false,
      clientOf: () => client,
      use: (work: (each: object) => unknown) => work(client),
    },
    mirror: {
      changeLog: new ChangeLog(),
      instances: new Map(names.map((name) => [name, {}])),
      incomplete: new Set<string>(),
      rejected: new Map(),
      pendingMoves: 0,
      applied: { value: 1 },
      seen: { reach: () => undefined },
      getClass: () => ({ generation: 1 }),
      getClassName: () => "C",
    },
  };
  const availability = new Availability(deps as never, { readShards: () => Promise.resolve([]) });
  const queries = new Queries({ ...deps, availability } as never);
  const query = { uid: "1", filter: null, after: "", limit: 100, deadline: Date.now() + 60_000 };
  return { ...deps, queries, query, values, client };
}

test("lists and counts are complete before any replica has caught up", async (t) => {
  const { queries, query } = await createCluster(t);
  assert.equal(await queries.count(query), 40);
  assert.equal(await queries.count({ ...query, filter: isEven }), 20);
  const list = async (page: object) => {
    const { documents, last } = await queries.list({ ...query, ...page }, { metadataField: "metadata" } as never);
    return [(JSON.parse(documents.join("")) as { content: string }[]).map(({ content }) => content), last];
  };
  assert.deepEqual(await list({}), [ids, null]);
  assert.deepEqual(await list({ filter: isEven, after: "d10", limit: 12 }), [evenIds.slice(1, 13), "d34"]);
});

test("a list or a count fails if a document or a shard that it needs is gone", async (t) => {
  const { queries, query, values, mirror } = await createCluster(t);
  values.delete(documentKey("1", "d31"));
  await assert.rejects(queries.count({ ...query, filter: isEven }), /no reachable replica has the value/);
  await assert.rejects(queries.list(query, {} as never), /no reachable replica has the value/);
  mirror.incomplete.add("1");
  await assert.rejects(queries.count(query), /has lost a shard/);
});

test("a list continues in the index once a replica has caught up", async (t) => {
  const { queries, query, pool, client } = await createCluster(t);
  t.mock.method(pool, "listCurrent", () => ["a"]).mock.mockImplementationOnce(() => []);
  const listed = await queries.listVersions({ ...query, filter: isEven });
  // The first page has 16 documents, and this index finds none of the others.
  assert.deepEqual(
    listed.map(({ id }) => id),
    evenIds.slice(0, 8),
  );
  assert.equal(client.call.mock.callCount(), 1);
});
