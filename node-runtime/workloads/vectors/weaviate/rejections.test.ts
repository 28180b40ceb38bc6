import assert from "node:assert/strict";
import { test } from "node:test";
import { temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../../store/embedded/embedded-store.ts";
import { formatReference } from "../../../store/offloaded-store.ts";
import { documentKey } from "../layout.ts";
import type { VersionedValue } from "./object-store.ts";
import { planMarkerCleanup, putOrReject } from "./rejections.ts";

async function write(ids: string[], isDown: (call: number) => boolean) {
  const stored: string[] = [];
  let calls = 0;
  const put = (_: object, documents: readonly VersionedValue[] = []) => {
    if (isDown((calls += 1))) return Promise.reject(new Error("down"));
    if (documents.some(({ id }) => id === "bad")) return Promise.reject(new Error("invalid"));
    stored.push(...documents.map(({ id }) => id));
    return Promise.resolve();
  };
  const documents = ids.map((id) => ({ id, revision: 1, value: "{}" }));
  const rejections = await putOrReject({ put, probeWrites: put }, {} as never, documents);
  return { stored: stored.sort(), rejected: [...rejections.keys()] };
}

const isolated = { stored: ["a", "b"], rejected: ["bad"] };

test("the rest of a batch is written if one document is rejected", async () => {
  assert.deepEqual(await write(["a", "bad", "b"], () => false), isolated);
});

test("an outage of any start and length never rejects a valid document", async () => {
  await assert.rejects(
    write(["a"], () => true),
    /down/,
  );
  for (let first = 1; first <= 10; first += 1) {
    for (let last = first; last <= 10; last += 1) {
      const result = await write(["a", "bad", "b"], (call) => call >= first && call <= last).catch(String);
      if (result !== "Error: down") assert.deepEqual(result, isolated, `calls ${first} to ${last}`);
    }
  }
});

test("a new leader removes the markers of documents that are deleted or offloaded", async (t) => {
  const store = await openEmbeddedStore({ directory: await temporaryDirectory(t) });
  t.after(() => store.close());
  for (const [id, value] of Object.entries({ kept: "{}", offloaded: formatReference(1, "{}") }))
    await store.txn({ then: [{ operation: "put", key: documentKey("1", id), value }] });
  const rejections = new Map(["kept", "offloaded", "deleted"].map((id) => [id, "invalid"]));
  const mirror = { rejected: new Map([["1", rejections]]), isRejected: () => true };
  assert.deepEqual(await planMarkerCleanup({ store, mirror } as never), [
    { operation: "delete", key: "vectors/weaviate/rejected/1/offloaded" },
    { operation: "delete", key: "vectors/weaviate/rejected/1/deleted" },
  ]);
});
