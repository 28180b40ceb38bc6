/** An item is the drain of the backend with that name. */
import assert from "node:assert/strict";
import { MockOllama } from "../../../../test/support/mock-ollama/server.ts";
import { type Client, type Item, items, type WorkloadFixture } from "../../../../test/workloads/fixture.ts";

async function findBackend(client: Client, item: Item): Promise<{ id: string; draining: boolean }> {
  const { body } = await client("/api/v1/inference/backends");
  const { backends } = body as { backends: { id: string; draining: boolean }[] };
  return backends.find(({ id }) => id.endsWith(`/${item}`)) ?? assert.fail(`no backend ${item}`);
}

export const fixture: WorkloadFixture = {
  keyspace: "inference/",
  setUp: async (t, host) => {
    const backends = items.map(async (name) => {
      const server = await MockOllama.start({}, 0, host);
      t.after(() => server.refuse());
      return { name, url: server.url };
    });
    return { backends: await Promise.all(backends) };
  },
  write: async (client, item) => {
    const { id } = await findBackend(client, item);
    return client(`/api/v1/inference/backends/${id}/drain`, { method: "POST" });
  },
  exists: async (client, item) => (await findBackend(client, item)).draining,
  // The gateway stores nothing per request, so a record is a key that the client writes after a completion.
  load: {
    write: async (client, id) => {
      const completion = await client("/api/generate", {
        method: "POST",
        body: { model: "tiny", prompt: id, stream: false },
      });
      return completion.status === 200 ? client(`/api/v1/kv/${id}`, { method: "PUT", body: id }) : completion;
    },
    exists: async (client, id) => {
      const { status, body } = await client(`/api/v1/kv/${id}`);
      assert.ok([200, 404].includes(status), JSON.stringify(body));
      return (body as { value?: unknown }).value === id;
    },
  },
};
