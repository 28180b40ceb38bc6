import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test, type TestContext } from "node:test";
import { openTestStore } from "../../../store/testing/test-store.ts";
import { base, startClockedNode } from "../../../../test/artifacts/clocked-node.ts";
import { indexType, manifestType } from "../../../../test/artifacts/support.ts";
import type { ArtifactContext } from "../context.ts";
import { RepositoryLocks } from "../transactions.ts";
import { PushLeases } from "./push-leases.ts";

/** Runs `meanwhile` when the next request is about to take a repository's lock. */
function whileQueued(t: TestContext, meanwhile: () => Promise<void>): void {
  const update = t.mock.method(
    RepositoryLocks.prototype,
    "update",
    async function (this: RepositoryLocks, ...parameters: Parameters<RepositoryLocks["update"]>) {
      update.mock.restore();
      await meanwhile();
      return this.update(...parameters);
    },
  );
}

test("a file that waits for the lock outlasts its grace period, and older garbage does not", async (t) => {
  const { client, collect, skipHours } = await startClockedNode(t);
  await client.pushBlob("app", randomBytes(10));
  skipHours(24);
  await client.pushBlob("other", randomBytes(10));
  let unlinked: unknown;
  whileQueued(t, async () => {
    skipHours(24);
    unlinked = (await collect())["unlinked_blobs"];
  });
  await client.expect(201, "PUT", `${base}/app`, randomBytes(100));
  assert.equal(unlinked, 2);
  await client.pull("app", "latest");

  await client.expect(204, "DELETE", `${base}/app`);
  skipHours(24);
  assert.equal((await collect())["unlinked_blobs"], 3, "the lease has ended with the request");
});

test("a manifest that waits for the lock keeps the blobs and manifests that had expired before", async (t) => {
  const { client, collect, skipHours } = await startClockedNode(t, { retention: { keep_versions: 1 } });
  const outlastGracePeriod = async (): Promise<void> => {
    skipHours(24);
    await collect();
  };
  const config = await client.pushBlob("app", Buffer.from("{}"));
  skipHours(24);
  whileQueued(t, outlastGracePeriod);
  const child = await client.pushManifest("app", undefined, { config, layers: [] });
  skipHours(24);
  whileQueued(t, outlastGracePeriod);
  await client.pushManifest("app", "v1", { manifests: [child] }, indexType);
  await client.pull("app", "v1");
});

test("a manifest whose body arrives slowly keeps its blobs", async (t) => {
  const { client, collect, skipHours } = await startClockedNode(t);
  const config = await client.pushBlob("app", Buffer.from("{}"));
  const bytes = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType: manifestType, config, layers: [] }));
  const headers = { "content-type": manifestType, "content-length": bytes.length };
  const leased = Promise.withResolvers<undefined>();
  const hold = t.mock.method(
    PushLeases.prototype,
    "hold",
    function (this: PushLeases, name: string, push: () => Promise<unknown>) {
      hold.mock.restore();
      return this.hold(name, () => {
        leased.resolve(undefined);
        return push();
      });
    },
  );
  const { open, status } = client.begin("PUT", "/v2/app/manifests/v1", bytes.subarray(0, 10), headers);
  await leased.promise;
  skipHours(24);
  assert.equal((await collect())["unlinked_blobs"], 0);
  open.end(bytes.subarray(10));
  assert.equal(await status, 201);
});

test("other members honor a lease until its node restarts or stops renewing it", async (t) => {
  const rawStore = await openTestStore(t);
  let minutes = 0;
  const startNode = (nodeId: string) =>
    new PushLeases({ rawStore, nodeId, now: () => minutes * 60_000 } as unknown as ArtifactContext);
  const pusher = startNode("node-1");
  const collector = startNode("node-2");
  const readTimeAt = async (minute: number): Promise<number> => {
    minutes = minute;
    await collector.renew();
    return (await collector.getCollectionTime("app")) / 60_000;
  };
  await pusher.hold("app", async () => {
    assert.equal(await readTimeAt(9), 0);
    await pusher.renew();
    assert.deepEqual([await readTimeAt(18), await readTimeAt(20)], [0, 20]);
  });
  await pusher.hold("app", async () => {
    assert.equal(await readTimeAt(21), 20);
    await startNode("node-1").renew();
    assert.equal(await readTimeAt(22), 22);
  });
  await assert.rejects(pusher.hold("app", () => Promise.reject(new Error("rejected"))));
  assert.equal(await readTimeAt(23), 23);
});
