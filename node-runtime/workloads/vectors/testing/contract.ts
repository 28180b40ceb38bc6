/** An item is a document, which must be found by its ID, by its vector and by keyword. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import type { Client, WorkloadFixture } from "../../../../test/workloads/fixture.ts";

/** The default collection has 1,536 dimensions. */
function vectorOf(item: string): number[] {
  const digest = hash("sha256", item, "buffer");
  return Array.from({ length: 1_536 }, (_, at) => digest.readInt8(at % digest.length));
}

const documentOf = (item: string) => ({
  id: item,
  content: `about ${item}`,
  metadata: { item },
  vector: vectorOf(item),
});

async function exists(client: Client, item: string): Promise<boolean> {
  const stored = await client(`/api/v1/documents/${item}?include_vector=true`);
  assert.ok([200, 404].includes(stored.status), JSON.stringify(stored.body));
  const isStored = stored.status === 200;
  if (isStored) assert.deepEqual(stored.body, documentOf(item));
  for (const search of [{ vector: vectorOf(item) }, { query: item, filter: { item } }]) {
    const { status, body } = await client("/api/v1/search", { method: "POST", body: search });
    assert.equal(status, 200, JSON.stringify(body));
    assert.equal((body as { results: { id: string }[] }).results[0]?.id === item, isStored);
  }
  return isStored;
}

export const fixture: WorkloadFixture = {
  keyspace: "vectors/documents/",
  // Until a document is offloaded, etcd's copy would hide the loss of Weaviate's replicas.
  setUp: () => Promise.resolve({ weaviate: { offload_after: "1s" } }),
  write: async (client, item) => {
    const body = documentOf(item);
    const created = await client("/api/v1/documents", { method: "POST", body });
    if (created.status !== 200) return created;
    // A deletion by filter compares the index's revisions with the store's, which change in a restore or a failover.
    const deleted = await client("/api/v1/documents/delete", { method: "POST", body: { filter: { item } } });
    assert.deepEqual(deleted.body, { collection: "default", deleted: 1 });
    return client("/api/v1/documents", { method: "POST", body });
  },
  exists,
  load: {
    write: (client, id) => client("/api/v1/documents", { method: "POST", body: documentOf(id) }),
    exists,
    fill: async (client, id) => ({
      response: await client("/api/v1/documents", { method: "POST", body: documentOf(id) }),
      remove: () => client(`/api/v1/documents/${id}`, { method: "DELETE" }),
    }),
  },
};
