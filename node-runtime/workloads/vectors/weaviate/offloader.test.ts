import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../../store/embedded/embedded-store.ts";
import { documentKey } from "../layout.ts";
import { Offloader } from "./offloader.ts";

/** @param replicas whether each one has the document. The rest of the three are down. */
async function offload(
  t: TestContext,
  replicas: boolean[],
  { suspectBefore = 0, maxBacklogBytes = 100, isRejected = false, isIndexed = true } = {},
): Promise<string> {
  const store = await openEmbeddedStore({ directory: await temporaryDirectory(t) });
  t.after(() => store.close());
  const key = documentKey("1", "a");
  const { revision } = await store.txn({ then: [{ operation: "put", key, value: "{}" }] });
  const mirror = {
    suspectBefore,
    collectionsByUid: new Map([["1", { uid: "1" }]]),
    seen: {},
    isRejected: () => isRejected,
    awaitApplied: () => undefined,
  };
  const offloader = new Offloader(
    { store, mirror, settings: () => ({ weaviate: { offloadAfter: 0, maxBacklogBytes } }) } as never,
    { delete: () => undefined, inspect: (hasDocument: boolean) => [hasDocument ? { isIndexed } : undefined] } as never,
    (_, level) => (replicas.length >= (level === "all" ? 3 : 2) ? (replicas as never) : undefined),
  );
  offloader.add({ uid: "1", since: revision, written: [{ id: "a", revision }], obsolete: [], bytes: 2 });
  await offloader.run(t.signal, () => Promise.resolve());
  const entry = await store.get(key);
  if (entry?.value !== "{}") return "offloaded";
  return entry.modRevision === revision ? "kept" : "rewritten";
}

test("a document leaves etcd only if every replica has it", async (t) => {
  assert.equal(await offload(t, [true, true, true]), "offloaded");
  assert.equal(await offload(t, [true, true, false]), "rewritten");
  assert.equal(await offload(t, [true, true]), "kept");
});

test("a majority of the replicas is enough once the backlog is half full", async (t) => {
  assert.equal(await offload(t, [true, true], { maxBacklogBytes: 3 }), "offloaded");
});

test("a document is written again if an instance has crashed since", async (t) => {
  assert.equal(await offload(t, [true, true, true], { suspectBefore: 100 }), "rewritten");
});

test("a rejected document stays in etcd, even if Weaviate has stored its object", async (t) => {
  assert.equal(await offload(t, [true, true, true], { isRejected: true }), "rewritten");
});

test("a document is written again if its vector is not in the index", async (t) => {
  assert.equal(await offload(t, [true, true, true], { isIndexed: false }), "rewritten");
});
