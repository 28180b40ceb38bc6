/** An item is a task of that type. */
import assert from "node:assert/strict";
import type { WorkloadFixture } from "../../../../test/workloads/fixture.ts";

export const fixture: WorkloadFixture = {
  keyspace: "tasks/",
  write: (client, item) => client("/api/v1/tasks", { method: "POST", body: { type: item, payload: { item } } }),
  exists: async (client, item) => {
    const list = await client(`/api/v1/tasks?type=${item}`);
    assert.equal(list.status, 200, JSON.stringify(list.body));
    const [task] = (list.body as { tasks: { id: string }[] }).tasks;
    if (task === undefined) return false;
    const { body } = await client(`/api/v1/tasks/${task.id}`);
    assert.deepEqual((body as { payload: unknown }).payload, { item });
    return true;
  },
};
