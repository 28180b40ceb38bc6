/** Garbage collection while the registry is in use. */
import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import { get, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { until } from "../../support/until.ts";
import { base, startClockedNode } from "../clocked-node.ts";
import {
  Client,
  fastCollection,
  indexType,
  listFiles,
  mebibyte,
  SingleNode,
  startBucket,
  startMembers,
} from "../support.ts";

test("for two minutes of constant collection on three members, every push and re-push can be pulled", async (t) => {
  const cluster = await startMembers(t, 3, fastCollection({}, "5s"));
  const clients = cluster.others().map((id) => new Client(cluster.setup(id)));
  const any = (): Client => clients[Math.floor(Math.random() * 3)] ?? assert.fail();
  const end = Date.now() + 120_000;
  let pushes = 0;
  let released = 0;
  const cycle = async (_: unknown, index: number): Promise<void> => {
    // Pairs of artifacts share a repository.
    const name = `cycle${index % 10}`;
    const tag = `v${index}`;
    const layer = randomBytes(150_000);
    while (Date.now() < end) {
      const { digest } = await any().pushImage(name, tag, layer);
      await delay(Math.random() * 3_000);
      await any().pull(name, tag);
      await any().expect(202, "DELETE", `/v2/${name}/manifests/${digest}`);
      pushes += 1;
      // The next push meets the blob in any stage of its deletion.
      await delay(Math.random() * 12_000);
    }
  };
  const collect = async (): Promise<void> => {
    while (Date.now() < end) {
      released += Number(
        (await any().expect(200, "POST", "/api/v1/artifacts/-/garbage-collection")).json["released_blobs"],
      );
      await delay(50);
    }
  };
  await Promise.all([...Array.from({ length: 20 }, cycle), collect(), collect()]);
  t.diagnostic(`${pushes} pushes, ${released} blobs released`);
  assert.ok(released > 20);
  await until("all disks are empty", 90_000, async () => {
    for (const { dataDirectory } of cluster.cluster.members)
      assert.deepEqual(await listFiles(join(dataDirectory, "artifacts")), []);
    return true;
  });
});

test("retention deletes untagged versions, and keeps what tags, indexes and subjects reach", async (t) => {
  const node = await SingleNode.start(t, fastCollection({}, "3s"));
  const { client } = node;
  // A pull would keep the manifest. Its blob goes with it.
  const exists = async (name: string, { digest }: { digest: string }) =>
    (await client.send("GET", `/v2/${name}/blobs/${digest}`)).status === 200;
  const pushIndex = async (name: string, tag: string) => {
    const children = [await client.pushImage(name, undefined), await client.pushImage(name, undefined)];
    const index = await client.pushManifest(name, tag, { manifests: children }, indexType);
    return [index, ...children, await client.pushImage(name, undefined, undefined, { subject: index })];
  };
  const old = await pushIndex("kept", "latest");
  const stable = await pushIndex("kept", "stable");
  const newest = await pushIndex("kept", "latest");
  const unknown = await client.pushBlob("kept", randomBytes(10));
  await client.pushManifest("kept", "custom", { blobs: [unknown] }, "application/x-unknown+json");
  const byDigest = await client.pushImage("plain", undefined);
  const [deleted = assert.fail(), child = assert.fail()] = await pushIndex("plain", "v1");
  await client.reject(409, "DENIED", "DELETE", `/v2/plain/manifests/${child.digest}`);
  await client.expect(202, "DELETE", `/v2/plain/manifests/${deleted.digest}`);

  await until(
    "the deleted index's children are collected",
    60_000,
    async () => !(await exists("plain", child)) || undefined,
  );
  for (const { digest } of old) await client.pull("kept", digest);
  await client.expect(200, "PUT", "/api/v1/artifacts/kept/-/retention", { keep_versions: 1 });
  await until("the old version is collected", 60_000, async () => {
    for (const manifest of old) assert.equal(await exists("kept", manifest), false);
    return ((await client.metric("garbage_collected_bytes_total")) ?? 0) > 5_000 &&
      (await client.metric("garbage_bytes")) === 0
      ? true
      : undefined;
  });
  await node.stop("SIGTERM");
  await node.start();
  for (const { digest } of [...stable, ...newest]) await client.pull("kept", digest);
  await client.pullBlob("kept", unknown.digest);
  await client.pull("plain", byDigest.digest);
});

test("a download on one member outlasts the grace periods, while another member collects", async (t) => {
  const cluster = await startMembers(t, 3, fastCollection({ block_size: "1Mi" }));
  const leaderId = await cluster.leader();
  const leader = cluster.setup(leaderId);
  const follower = cluster.setup(cluster.others(leaderId)[0] ?? "");
  const client = new Client(leader);
  const bytes = randomBytes(96 * mebibyte);
  await client.expect(201, "PUT", `${base}/slow`, bytes);
  const download = await new Promise<IncomingMessage>((resolve) => get(`${follower.url}${base}/slow`, resolve));
  await client.expect(204, "DELETE", `${base}/slow`);
  await until(
    "only the download's blob waits",
    90_000,
    async () => (await client.metric("garbage_bytes")) === bytes.length || undefined,
  );
  await delay(3_000);
  assert.equal((await client.expect(200, "POST", `${base}/-/garbage-collection`)).json["waiting_blobs"], 1);
  assert.ok(bytes.equals(await buffer(download)));
  // A member that lagged behind the upload never gets all blocks, so its count of freed bytes proves nothing.
  await until("it is freed", 90_000, async () => {
    for (const { dataDirectory } of cluster.cluster.members)
      assert.deepEqual(await listFiles(join(dataDirectory, "artifacts")), []);
    return true;
  });
});

test("collection continues past an object that it cannot delete, and reports only what it has freed", async (t) => {
  const bucket = await startBucket(t);
  const { client, collect, skipHours } = await startClockedNode(t, { storage: bucket.storage, block_size: "64Ki" });
  const blobs = Array.from({ length: 5 }, () => randomBytes(3 * 65_536));
  for (const blob of blobs) await client.pushBlob("app", blob);
  bucket.undeletable = blobs.slice(0, 2).map((blob) => hash("sha256", blob.subarray(65_536, 2 * 65_536)));
  skipHours(24);
  await collect();
  skipHours(24);
  const report = { released_bytes: 15 * 65_536, freed_bytes: 13 * 65_536, failed_blobs: 2 };
  assert.partialDeepStrictEqual(await collect(), report);
  assert.equal((await listFiles(join(bucket.directory, "blocks"))).length, 2);
  await until(
    "they still count as garbage",
    90_000,
    async () => (await client.metric("garbage_bytes")) === 6 * 65_536 || undefined,
  );
  bucket.undeletable = [];
  assert.partialDeepStrictEqual(await collect(), { released_bytes: 0, freed_bytes: 2 * 65_536, failed_blobs: 0 });
});
