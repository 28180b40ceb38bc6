import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { recordingLog, temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../../store/embedded/embedded-store.ts";
import { collectionKey, documentKey, encodeCollection } from "../layout.ts";
import { Applier } from "./applier.ts";
import { Mirror } from "./mirror.ts";
import type { Version } from "./objects.ts";
import type { AppliedChanges } from "./offloader.ts";
import { type Progress, progressKey } from "./records.ts";

const uid = "0123456789abcdef";
const options = { timeout: 30_000 };

/** A real store with the documents `a` and `b`, and a Weaviate and an offloader that record their calls. */
async function setUp(t: TestContext) {
  const store = await openEmbeddedStore({ directory: await temporaryDirectory(t) });
  const { log } = recordingLog();
  const mirror = new Mirror(store, log, () => undefined);
  const term = new AbortController();
  const tasks: Promise<void>[] = [];
  t.after(async () => {
    term.abort();
    await Promise.allSettled([...tasks, mirror.stop()]);
    await store.close();
  });
  const put = async (key: string, value = "{}") =>
    (await store.txn({ then: [{ operation: "put", key, value }] })).revision;
  const write = (id: string) => put(documentKey(uid, id));
  await put(
    collectionKey("c"),
    encodeCollection({ name: "c", uid, dimension: 1, distance: "l2", embeddingModel: null, createdAt: "" }),
  );
  const revisions = { a: await write("a"), b: await write("b") };
  const calls: string[] = [];
  const record = (action: string, versions: readonly Version[]) =>
    calls.push(...versions.map(({ id }) => `${action} ${id}`));
  const objects = {
    skipped: new Set<string>(),
    failedBatches: 0,
    ensureClass: () => undefined,
    put: (_: unknown, versions: Version[]): unknown => record("put", versions),
    delete: (_: unknown, versions: Version[]) => record("delete", versions),
  };
  const offloader = {
    bytes: 0,
    oldest: Infinity,
    run: () => Promise.resolve(),
    add({ since, written }: AppliedChanges, sentAfter = since) {
      this.oldest = Math.min(this.oldest, since);
      record(sentAfter <= 0 ? "queue as suspect" : "queue", written);
    },
  };
  const reconciler = { deleteObsolete: () => calls.push("purge") };
  return {
    store,
    revisions,
    calls,
    objects,
    offloader,
    tasks,
    write,
    setProgress: (applied: number, settled: number) =>
      put(progressKey, JSON.stringify({ applied, settled, backlogBytes: 0 })),
    async start() {
      mirror.start();
      const deps = { store, mirror, log, objects, offloader, reconciler, signal: term.signal };
      tasks.push(...(await Applier.start(deps as never)));
      void Promise.allSettled(tasks);
    },
    async waitForCall(call: string) {
      while (!calls.includes(call)) await delay(5, undefined, { signal: t.signal });
    },
    async waitForProgress(revision: number) {
      await mirror.applied.reach(revision, t.signal);
      return JSON.parse((await store.get(progressKey))?.value ?? "") as Progress;
    },
  };
}

test("the first leader writes all documents, and deletes a revision only after its replacement", options, async (t) => {
  const leader = await setUp(t);
  await leader.start();
  assert.equal((await leader.waitForProgress(leader.revisions.b)).settled, 0);
  assert.deepEqual(leader.calls.splice(0), ["put a", "put b", "queue a", "queue b", "purge"]);
  await leader.waitForProgress(await leader.write("a"));
  assert.deepEqual(leader.calls, ["put a", "delete a", "queue a"]);
});

test("a new leader queues the applied changes without writing them again", options, async (t) => {
  const leader = await setUp(t);
  const { a, b } = leader.revisions;
  await leader.setProgress(b, a);
  await leader.start();
  await leader.waitForCall("queue b");
  assert.equal((await leader.waitForProgress(await leader.write("c"))).settled, a);
  assert.deepEqual(leader.calls, ["queue b", "put c", "queue c"]);
  leader.offloader.oldest = Infinity;
  const revision = await leader.write("d");
  assert.equal((await leader.waitForProgress(revision)).settled, revision - 1);
});

test(
  "without the history of the backlog, nothing counts as settled until a sweep has queued it",
  options,
  async (t) => {
    const leader = await setUp(t);
    const sweep = Promise.withResolvers<undefined>();
    Object.assign(leader.objects, { ensureClass: () => sweep.promise });
    await leader.store.compact(await leader.setProgress(await leader.write("c"), leader.revisions.a));
    await leader.start();
    const { settled } = await leader.waitForProgress(await leader.write("d"));
    sweep.resolve(undefined);
    assert.equal(settled, leader.revisions.a);
    await leader.waitForCall("purge");
    assert.deepEqual(leader.calls, [
      "put d",
      "queue d",
      ...["a", "b", "c", "d"].map((id) => `queue as suspect ${id}`),
      "purge",
    ]);
  },
);

test("without the history of unapplied changes, all documents are written again", options, async (t) => {
  const leader = await setUp(t);
  const { a, b } = leader.revisions;
  await leader.store.compact(await leader.setProgress(a, a));
  await leader.start();
  await leader.waitForProgress(b);
  assert.deepEqual(leader.calls, ["put a", "put b", "queue as suspect a", "queue as suspect b", "purge"]);
});

test("a write is not acknowledged while Weaviate fails", options, async (t) => {
  const leader = await setUp(t);
  const { a, b } = leader.revisions;
  const { put } = leader.objects;
  leader.objects.put = () => {
    leader.calls.push("fail");
    throw new Error("unavailable");
  };
  await leader.setProgress(a, a);
  await leader.start();
  await leader.waitForCall("fail");
  assert.equal((await leader.waitForProgress(a)).applied, a);
  leader.objects.put = put;
  await leader.waitForProgress(b);
  assert.deepEqual(leader.calls.slice(-2), ["put b", "queue b"]);
});

test("documents are written again as new revisions if their batch has failed halfway", options, async (t) => {
  const leader = await setUp(t);
  const { a, b } = leader.revisions;
  leader.objects.put = () => (leader.objects.failedBatches += 1);
  await leader.setProgress(a, a);
  await leader.start();
  await leader.waitForProgress(b);
  assert.deepEqual(leader.calls, ["queue as suspect b"]);
});

test("a leader stops if another node has recorded progress", options, async (t) => {
  const leader = await setUp(t);
  await leader.start();
  await leader.waitForProgress(leader.revisions.b);
  await leader.setProgress(leader.revisions.b, 0);
  await leader.write("c");
  await assert.rejects(Promise.race(leader.tasks), /another node has applied changes/);
});
