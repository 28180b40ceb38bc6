import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../../store/embedded/embedded-store.ts";
import { formatReference } from "../../../store/offloaded-store.ts";
import { documentKey } from "../layout.ts";
import type { Mirror } from "./mirror.ts";
import type { Version } from "./objects.ts";
import { ReplicaMonitor } from "./replica-monitor.ts";

/** etcd has references to revision 1 of the documents `a` and `b`. */
async function createMember(t: TestContext, held: Record<string, number>) {
  const store = await openEmbeddedStore({ directory: await temporaryDirectory(t) });
  t.after(() => store.close());
  const put = (id: string, value: string) =>
    store.txn({ then: [{ operation: "put", key: documentKey("1", id), value }] });
  for (const id of ["a", "b"]) await put(id, formatReference(1, "{}"));
  const replica = new Map(Object.entries(held));
  const list = (): Version[] => Array.from(replica, ([id, revision]) => ({ id, revision }));
  const collection = { uid: "1", name: "default" };
  const record: { catchUp?: number } = {};
  const share = { held: ["s"], awaitedFraction: 0 };
  const clock = { now: 0 };
  const deps = {
    store,
    now: () => clock.now,
    local: { name: "own", launches: 1 },
    pool: { isComplete: true, serves: () => true, clientOf: () => ({}) },
    mirror: {
      applied: { value: 2 },
      skipped: {},
      isRejected: () => false,
      instances: new Map([["own", record]]),
      collectionsByUid: new Map([["1", collection]]),
      updateInstance: (_: string, change: () => object) => Object.assign(record, change()),
      onDocument: undefined as Mirror["onDocument"],
    },
    topology: { readShares: () => Promise.resolve(new Map([["1", { ...share }]])) },
    counts: { list: () => [{ collection, documents: 2 }] },
    availability: { require: () => undefined },
    reconciler: { repairDocuments: (_: object, lost: Version[]) => ({ lost }) },
    objects: {
      listVersions: list,
      scan: () => [list()],
      delete: (_: object, versions: Version[]) => versions.map(({ id }) => replica.delete(id)),
    },
  };
  const monitor = new ReplicaMonitor(deps as never);
  const check = async () => {
    for (let round = 0; round < 2; round += 1) await monitor.check(t.signal);
    await monitor.publish();
    return [monitor.report().missingCopies, record.catchUp === undefined ? "current" : "behind"];
  };
  return { ...deps, monitor, check, put, replica, share, clock };
}

test("after each start of Weaviate, the count is unknown and then falls to 0", async (t) => {
  const { monitor, check, replica, local } = await createMember(t, { deleted: 1 });
  assert.equal(monitor.report().missingCopies, null);
  assert.deepEqual(await check(), [2, "behind"]);
  replica.set("a", 1);
  assert.deepEqual(await check(), [1, "behind"]);
  replica.set("b", 1);
  assert.deepEqual(await check(), [0, "current"]);
  assert.deepEqual([...replica.keys()], ["a", "b"]);
  local.launches += 1;
  replica.delete("a");
  assert.equal(monitor.report().missingCopies, null);
  assert.deepEqual(await check(), [1, "behind"]);
});

test("a member does not confirm its copies while reads still avoid it", async (t) => {
  const { monitor, check, objects, mirror } = await createMember(t, { a: 1, b: 1, deleted: 1 });
  const scan = t.mock.method(objects, "scan", () => assert.fail("the purge has not ended"));
  await assert.rejects(check(), /the purge has not ended/);
  await monitor.publish();
  assert.equal(monitor.report().missingCopies, null);
  assert.partialDeepStrictEqual(mirror.instances.get("own"), { staleCollections: ["1"] });
  scan.mock.restore();
  assert.deepEqual(await check(), [0, "current"]);
});

test("a replica is missing until it has been copied, and the copy is verified", async (t) => {
  const { check, replica, share } = await createMember(t, { a: 1, b: 1 });
  Object.assign(share, { held: [], awaitedFraction: 1 });
  assert.equal((await check())[0], 2);
  Object.assign(share, { held: ["s"], awaitedFraction: 0 });
  replica.delete("b");
  assert.deepEqual(await check(), [1, "behind"]);
});

test("a missed write diverts searches, and counts as missing only if etcd no longer has it", async (t) => {
  const { check, put, mirror } = await createMember(t, { a: 1, b: 1 });
  await check();
  const { revision } = await put("a", "{}");
  mirror.onDocument?.("1", "a", revision);
  assert.deepEqual(await check(), [0, "current"]);
  mirror.applied.value = revision;
  assert.deepEqual(await check(), [0, "behind"]);
  await put("a", formatReference(revision, "{}"));
  assert.deepEqual(await check(), [1, "behind"]);
});

test("a member keeps reporting its copies while Weaviate has no Raft leader", async (t) => {
  const { check, topology, put, mirror } = await createMember(t, { a: 1, b: 1 });
  await check();
  topology.readShares = () => Promise.reject(new Error("no leader"));
  assert.deepEqual(await check(), [0, "current"]);
  await put("c", formatReference(2, "{}"));
  mirror.onDocument?.("1", "c", 2);
  assert.deepEqual(await check(), [1, "behind"]);
});

test("a document counts as lost only after every instance has been asked", async (t) => {
  const { monitor, check, pool, clock } = await createMember(t, { a: 1 });
  pool.isComplete = false;
  await check();
  clock.now += 60_000;
  assert.deepEqual(await check(), [1, "behind"]);
  pool.isComplete = true;
  clock.now += 60_000;
  assert.deepEqual(await check(), [0, "current"]);
  assert.match(monitor.report().reason ?? "", /documents are lost in these collections: default/);
});

test("a member records that it has checked the writes that the leader made without it", async (t) => {
  const { check, mirror } = await createMember(t, { a: 1, b: 1 });
  await check();
  Object.assign(mirror.skipped, { own: 7 });
  await check();
  assert.doesNotMatch(JSON.stringify(mirror.instances.get("own")), /"checked":7/);
  mirror.applied.value = 7;
  await check();
  assert.partialDeepStrictEqual(mirror.instances.get("own"), { checked: 7 });
});
