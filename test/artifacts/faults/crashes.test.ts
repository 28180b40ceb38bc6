/** A node is killed during uploads. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { until } from "../../support/until.ts";
import { digestOf, fastCollection, listFiles, mebibyte, SingleNode, startBucket } from "../support.ts";

const points = 20;

for (const backend of ["filesystem", "s3"]) {
  test(`${backend}: after kill -9 at ${points} points of an upload, a blob is complete or absent, and nothing is left`, async (t) => {
    const bucket = backend === "s3" ? await startBucket(t) : undefined;
    const config = (more: object) => fastCollection({ ...(bucket && { storage: bucket.storage }), ...more });
    const node = await SingleNode.start(t, config({ garbage_collection: { enabled: false } }));
    const { client } = node;
    const bytes = randomBytes(64 * mebibyte);
    const outcomes: string[] = [];
    for (let point = 1; point <= points; point += 1) {
      randomBytes(8).copy(bytes);
      const digest = digestOf(bytes);
      // The last quarter of the points lies after the last byte, around the commit.
      const sentBytes = Math.min(bytes.length, Math.ceil((point / 15) * bytes.length));
      const path = `/v2/crash/blobs/uploads/?digest=${digest}`;
      const { open, status } = client.begin("POST", path, bytes.subarray(0, sentBytes), {
        "content-length": bytes.length,
      });
      await new Promise((resolve) => open.write("", resolve));
      await (point === points ? status : delay(Math.max(0, point - 15) ** 2 * 15));
      await node.stop("SIGKILL");
      await node.start();
      const exists = (await client.send("HEAD", `/v2/crash/blobs/${digest}`)).status === 200;
      assert.ok(exists || (await status) !== 201, `point ${point} was acknowledged`);
      if (exists) await client.pullBlob("crash", digest);
      outcomes.push(exists ? "complete" : "absent");
    }
    t.diagnostic(outcomes.join(" "));
    assert.deepEqual([outcomes[0], outcomes.at(-1)], ["absent", "complete"]);

    await node.stop("SIGKILL");
    await node.setup.write(config({ garbage_collection: { interval: "1s", grace_period: "1s", upload_ttl: "4s" } }));
    await node.start();
    // An upload that outlasts the TTL stays as long as data arrives.
    const slow = client.begin(
      "POST",
      `/v2/slow/blobs/uploads/?digest=${digestOf(Buffer.alloc(21))}`,
      Buffer.alloc(1),
      {},
    );
    for (let index = 0; index < 20; index += 1) slow.open.write(await delay(500, Buffer.alloc(1)));
    slow.open.end();
    assert.equal(await slow.status, 201);
    const directory = bucket?.directory ?? join(node.dataDirectory, "artifacts");
    await until("all blocks are deleted", 90_000, async () => (await listFiles(directory)).length === 0 || undefined);
  });
}

test("an upload continues after kill -9, from its last acknowledged offset", async (t) => {
  const node = await SingleNode.start(t);
  const { client } = node;
  const bytes = randomBytes(20 * mebibyte);
  const path = (await client.expect(201, "POST", "/api/v1/artifacts/big/-/uploads")).headers.get("location") ?? "";
  await client.expect(200, "PATCH", path, bytes.subarray(0, 9_000_000), { "upload-offset": "0" });
  await node.stop("SIGKILL");
  await node.start();
  assert.equal((await client.expect(200, "GET", path)).json["offset"], 9_000_000);
  await client.reject(409, "upload-conflict", "PUT", path, bytes.subarray(9_000_000));
  await client.expect(201, "PUT", path, bytes.subarray(9_000_000), { "upload-offset": "9000000" });
  assert.ok((await client.expect(200, "GET", "/api/v1/artifacts/big")).bytes.equals(bytes));
});
