import assert from "node:assert/strict";
import { test } from "node:test";
import { documentKey } from "../layout.ts";
import type { Filter } from "../types.ts";
import { ChangeLog } from "./change-log.ts";
import { encodeId } from "./filters.ts";
import type { SearchRequest } from "./generated/messages.ts";
import { toUuid } from "./objects.ts";
import { Queries } from "./queries.ts";

const toValue = (id: string, revision: number, isPublic = true) =>
  `{"content":"${id} ${revision}","metadata":${JSON.stringify(isPublic ? { public: 1 } : {})},"vector":null}`;

function toResult(id: string, revision: number) {
  const properties = { key: encodeId(id), head: toValue(id, revision).replace(',"vector":null}', "") };
  const fields = Object.entries(properties).map(([key, text]) => ({ key, value: { text_value: text } }));
  const metadata = { id: toUuid({ id, revision }), score: 1, vector_bytes: Buffer.alloc(0), vectors: [] };
  return { metadata, properties: { non_ref_props: { fields } } };
}

/** Weaviate responds with these objects in turn. In etcd, `a` has been replaced, `b` no longer matches, and `c` is deleted. */
function createQueries(responses: string[][], changed = "", filter: Filter = { operator: "exists", field: "public" }) {
  const changeLog = new ChangeLog();
  const limits: (number | undefined)[] = [];
  const client = {
    call: (_: object, { limit }: SearchRequest) => {
      for (const id of limits.length === 0 ? changed : "")
        changeLog.add({ revision: 2, uid: "1", id, type: id === "c" ? "delete" : "replace" });
      const objects = responses[limits.push(limit) - 1] ?? [];
      return { results: objects.map((object) => toResult(object.charAt(0), Number(object.charAt(1)))) };
    },
  };
  const values = new Map([
    [documentKey("1", "a"), toValue("a", 2)],
    [documentKey("1", "b"), toValue("b", 2, false)],
  ]);
  const queries = new Queries({
    pool: { use: (work: (each: object) => unknown) => work(client) },
    availability: { hasCaughtUp: () => true, route: () => ({ clients: [client], isPartial: false }) },
    settings: () => ({ search: { ef: 64 } }),
    store: { range: () => ({ entries: ["a", "b", "c", "d"].map((id) => ({ key: documentKey("1", id) })) }) },
    documents: { get: (key: string) => (values.has(key) ? { value: values.get(key), modRevision: 2 } : null) },
    mirror: {
      changeLog,
      applied: { value: 1 },
      seen: { reach: () => undefined },
      rejected: new Map(),
      collectionsByUid: new Map([["1", {}]]),
      getClass: () => ({ generation: 1 }),
      getClassName: () => "C",
    },
  } as never);
  const query = { uid: "1", filter, deadline: Date.now() + 60_000 } as const;
  const search = async (limit: number) => {
    const page = { offset: 0, limit, depth: limit, view: { metadataField: "metadata" } };
    const parts = await queries.search({ ...query, ...page, vector: null, text: "word", match: "any" } as never);
    return (JSON.parse(parts.join("")) as { content: string }[]).map(({ content }) => content);
  };
  return { queries, query, search, limits };
}

test("a search returns a document that is replaced after the ranking, if it still matches the filter", async () => {
  const { search } = createQueries([["a1", "b1", "c1", "d1"], ["d1"]]);
  assert.deepEqual(await search(200), ["a 2", "d 1"]);
});

test("a search finds a document of which Weaviate has skipped both revisions", async () => {
  const { search } = createQueries([["d1"], ["a2"]], "a");
  assert.deepEqual(await search(10), ["d 1", "a 2"]);
});

test("a search is widened if both revisions of a document, or a deletion, have shortened it", async () => {
  assert.deepEqual(
    await createQueries([
      ["a1", "a2"],
      ["a1", "a2", "d1"],
    ]).search(2),
    ["a 2", "d 1"],
  );
  assert.deepEqual(await createQueries([["d1"], ["d1", "e1"]], "c").search(2), ["d 1", "e 1"]);
  const { search, limits } = createQueries([["d1"]]);
  assert.deepEqual([await search(2), limits], [["d 1"], [2]]);
});

test("a list includes a matching document that Weaviate has skipped during its replacement", async () => {
  const { queries, query } = createQueries([["d1"]], "abc");
  assert.deepEqual(await queries.listVersions({ ...query, after: "", limit: 10 }), [
    { id: "a", revision: 2 },
    { id: "d", revision: 1 },
  ]);
});

test("a negated filter does not match an object whose terms are not indexed yet", async () => {
  const filter = { operator: "not", filter: { operator: "exists", field: "public" } } as const;
  const { queries, query } = createQueries([["a2", "b2", "d1"]], "", filter);
  assert.deepEqual(await queries.listVersions({ ...query, after: "", limit: 10 }), [
    { id: "b", revision: 2 },
    { id: "d", revision: 1 },
  ]);
});
