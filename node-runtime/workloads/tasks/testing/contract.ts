/** An item is a task of that type. */
import assert from "node:assert/strict";
import type { Client, WorkloadFixture } from "../../../../test/workloads/fixture.ts";

const write = (client: Client, item: string) =>
  client("/api/v1/tasks", { method: "POST", body: { type: item, payload: { item } } });

async function exists(client: Client, item: string): Promise<boolean> {
  const list = await client(`/api/v1/tasks?status=pending&type=${item}`);
  assert.equal(list.status, 200, JSON.stringify(list.body));
  const [task] = (list.body as { tasks: { id: string }[] }).tasks;
  if (task === undefined) return false;
  const { body } = await client(`/api/v1/tasks/${task.id}`);
  assert.deepEqual((body as { payload: unknown }).payload, { item });
  return true;
}

export const fixture: WorkloadFixture = {
  keyspace: "tasks/",
  write,
  exists,
  load: {
    write,
    exists,
    fill: async (client, type, padding) => {
      const response = await client("/api/v1/tasks", { method: "POST", body: { type, payload: { padding } } });
      const { id } = response.body as { id: string };
      return { response, remove: () => client(`/api/v1/tasks/${id}/purge`, { method: "POST" }) };
    },
  },
};
