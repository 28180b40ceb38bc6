import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeId, toUuid } from "./objects.ts";
import { containsAny, toFilters } from "./filters.ts";
import type { SearchRequest } from "./generated/messages.ts";
import { Queries } from "./queries.ts";

function toResult(id: string, revision: number) {
  const properties = { key: encodeId(id), head: `{"content":"${id} ${revision}","metadata":{}` };
  const fields = Object.entries(properties).map(([key, text]) => ({ key, value: { text_value: text } }));
  const metadata = { id: toUuid({ id, revision }), score: 1, vector_bytes: Buffer.alloc(0) };
  return { metadata, properties: { non_ref_props: { fields } } };
}

test("a search returns a document that is replaced after the ranking, if it still matches the filter", async () => {
  const responses = [
    ["replaced", "deleted", "unchanged"].map((id) => toResult(id, 1)),
    [toResult("unchanged", 1)],
    [toResult("replaced", 2)],
  ];
  const requests: SearchRequest[] = [];
  const client = { call: (_: object, request: SearchRequest) => ({ results: responses[requests.push(request) - 1] }) };
  const pool = { use: (work: (each: object) => unknown) => work(client) };
  const queries = new Queries({ pool } as never, { requireComplete: () => undefined } as never);
  const filter = { operator: "exists", field: "public" } as const;
  const page = { offset: 0, limit: 200, depth: 200, view: { metadataField: "metadata" } };
  const query = { ...page, uid: "1", vector: null, text: "word", filter, deadline: Infinity };
  const results = JSON.parse((await queries.search({} as never, query as never, 64)).join("")) as { content: string }[];
  assert.deepEqual(
    results.map(({ content }) => content),
    ["replaced 2", "unchanged 1"],
  );
  assert.deepEqual(requests[2]?.filters, {
    operator: "AND",
    filters: [containsAny("key", ["replaced", "deleted"].map(encodeId)), toFilters(filter)],
  });
});
