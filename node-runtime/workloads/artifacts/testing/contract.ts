/** An item is a file, which must be found through both APIs. */
import assert from "node:assert/strict";
import type { Client, WorkloadFixture } from "../../../../test/workloads/fixture.ts";

/** Larger than one block. */
const contentOf = (item: string): string[] => Array.from({ length: 6_000 }, (_, index) => `${item} ${index}`);

const write = (client: Client, item: string) =>
  client(`/api/v1/artifacts/contract/${item}`, { method: "PUT", body: contentOf(item) });

async function exists(client: Client, item: string): Promise<boolean> {
  const file = await client(`/api/v1/artifacts/contract/${item}`);
  assert.ok([200, 404].includes(file.status), JSON.stringify(file.body));
  assert.equal((await client(`/v2/contract/${item}/manifests/latest`)).status, file.status);
  if (file.status === 200) assert.deepEqual(file.body, contentOf(item));
  return file.status === 200;
}

export const fixture: WorkloadFixture = {
  keyspace: "artifacts/names/",
  setUp: () => Promise.resolve({ block_size: "64Ki" }),
  write,
  exists,
  load: {
    write,
    exists,
    // Blocks are not in etcd, but the annotations of a referrer are.
    fill: async (client, id, padding) => {
      const mediaType = "application/vnd.oci.image.index.v1+json";
      const subject = { mediaType, digest: `sha256:${"0".repeat(64)}`, size: 2 };
      const body = { schemaVersion: 2, mediaType, manifests: [], subject, annotations: { id, padding } };
      const response = await client(`/v2/${id}/manifests/latest`, {
        method: "PUT",
        headers: { "content-type": mediaType },
        body,
      });
      return { response, remove: () => client(`/api/v1/artifacts/${id}`, { method: "DELETE" }) };
    },
  },
};
