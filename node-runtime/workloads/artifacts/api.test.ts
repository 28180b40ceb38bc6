/** One pass through both APIs. test/artifacts/ has the details, on the bundle. */
import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { startTestNode } from "../../node/testing/in-process-node.ts";

test("a file survives a restart, can be pulled from the registry, and is collected after its grace periods", async (t) => {
  let skipped = 0;
  const config = {
    system: "maif",
    recovery: { enabled: false },
    artifacts: { block_size: "64Ki", garbage_collection: { enabled: false } },
  };
  const now = (): number => Date.now() + skipped;
  const first = await startTestNode(t, config, { now });
  const bytes = randomBytes(150_000);
  assert.equal((await fetch(`${first.url}/api/v1/artifacts/team/data`, { method: "PUT", body: bytes })).status, 201);
  await first.stop();

  const { url, dataDirectory } = await startTestNode(t, config, { now, dataDirectory: first.dataDirectory });
  const { layers } = (await (await fetch(`${url}/v2/team/data/manifests/latest`)).json()) as {
    layers: { digest: string }[];
  };
  const blob = `${url}/v2/team/data/blobs/sha256:${hash("sha256", bytes)}`;
  assert.ok(blob.endsWith(layers[0]?.digest ?? "none"));
  const range = await fetch(blob, { headers: { range: "bytes=60000-139999" } });
  assert.deepEqual(Buffer.from(await range.arrayBuffer()), bytes.subarray(60_000, 140_000));
  const files = await readdir(join(dataDirectory, "artifacts", "blocks"), { recursive: true });
  assert.ok(files.some((path) => path.endsWith(`-public/${hash("sha256", bytes.subarray(0, 65_536))}`)));

  const collectAfter = async (hours: number): Promise<unknown[]> => {
    skipped += hours * 3_600_000;
    const response = await fetch(`${url}/api/v1/artifacts/-/garbage-collection`, { method: "POST" });
    const report = (await response.json()) as Record<string, number>;
    return [report["unlinked_blobs"], report["released_blobs"]];
  };
  assert.deepEqual(await collectAfter(100), [0, 0]);
  assert.equal((await fetch(`${url}/api/v1/artifacts/team/data`, { method: "DELETE" })).status, 204);
  assert.equal((await fetch(blob, { method: "HEAD" })).status, 200);
  assert.deepEqual(await collectAfter(11), [2, 0], "the HEAD protects the layer");
  assert.deepEqual(await collectAfter(5), [1, 0]);
  assert.equal((await fetch(blob, { method: "HEAD" })).status, 404);
  assert.deepEqual(await collectAfter(13), [0, 3]);
});
