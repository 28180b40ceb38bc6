/** An item is a file, which must be found through both APIs. */
import assert from "node:assert/strict";
import type { WorkloadFixture } from "../../../../test/workloads/fixture.ts";

/** Larger than one block. */
const contentOf = (item: string): string[] => Array.from({ length: 20_000 }, (_, index) => `${item} ${index}`);

export const fixture: WorkloadFixture = {
  keyspace: "artifacts/names/",
  setUp: () => Promise.resolve({ block_size: "64Ki" }),
  write: (client, item) => client(`/api/v1/artifacts/contract/${item}`, { method: "PUT", body: contentOf(item) }),
  exists: async (client, item) => {
    const file = await client(`/api/v1/artifacts/contract/${item}`);
    assert.ok([200, 404].includes(file.status), JSON.stringify(file.body));
    assert.equal((await client(`/v2/contract/${item}/manifests/latest`)).status, file.status);
    if (file.status === 200) assert.deepEqual(file.body, contentOf(item));
    return file.status === 200;
  },
};
