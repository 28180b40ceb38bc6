/** An item is a document, which must be found by its ID, by its vector and by keyword. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import type { WorkloadFixture } from "../../../../test/workloads/fixture.ts";

/** The default collection has 1,536 dimensions. */
function vectorOf(item: string): number[] {
  const digest = hash("sha256", item, "buffer");
  return Array.from({ length: 1_536 }, (_, at) => digest.readInt8(at % digest.length));
}

export const fixture: WorkloadFixture = {
  keyspace: "vectors/documents/",
  write: async (client, item) => {
    const body = { id: item, content: `about ${item}`, metadata: { item }, vector: vectorOf(item) };
    const created = await client("/api/v1/documents", { method: "POST", body });
    if (created.status !== 200) return created;
    // A deletion by filter compares the index's revisions with the store's, which change in a restore or a failover.
    const deleted = await client("/api/v1/documents/delete", { method: "POST", body: { filter: { item } } });
    assert.deepEqual(deleted.body, { collection: "default", deleted: 1 });
    return client("/api/v1/documents", { method: "POST", body });
  },
  exists: async (client, item) => {
    const stored = await client(`/api/v1/documents/${item}?include_vector=true`);
    assert.ok([200, 404].includes(stored.status), JSON.stringify(stored.body));
    const exists = stored.status === 200;
    const document = { id: item, content: `about ${item}`, metadata: { item }, vector: vectorOf(item) };
    if (exists) assert.deepEqual(stored.body, document);
    for (const search of [{ vector: vectorOf(item) }, { query: item, filter: { item } }]) {
      const { status, body } = await client("/api/v1/search", { method: "POST", body: search });
      assert.equal(status, 200, JSON.stringify(body));
      assert.equal((body as { results: { id: string }[] }).results[0]?.id === item, exists);
    }
    return exists;
  },
};
