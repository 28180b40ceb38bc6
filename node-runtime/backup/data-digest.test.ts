import assert from "node:assert/strict";
import { test } from "node:test";
import type { Store } from "../store/store.ts";
import { openTestStore } from "../store/testing/test-store.ts";
import { continueDataDigest, DataDigester } from "./data-digest.ts";
import type { StateEntry } from "./types.ts";

function digestOf(...entries: StateEntry[]): string {
  const digester = new DataDigester();
  digester.add(entries);
  return digester.result.digest;
}

test("the digest depends on every key and value of the clients, and on no other key", () => {
  const entry = { key: "kv/a", value: "12" };
  const others = [
    [],
    [{ key: "kv/a", value: "13" }],
    [{ key: "kv/a1", value: "2" }],
    [entry, { ...entry, key: "kv/b" }],
  ];
  for (const entries of others) assert.notEqual(digestOf(...entries), digestOf(entry));
  assert.equal(digestOf({ key: "cluster/events/1", value: "" }, entry, { key: "quota/a", value: "" }), digestOf(entry));
});

test("several requests compute the digest of the keys without a lease", async (t) => {
  const store = await openTestStore(t);
  const entries = Array.from({ length: 40 }, (_, index) => ({ key: `kv/${100 + index}`, value: String(index) }));
  const { id: lease } = await store.grantLease(60_000);
  await store.txn({ then: entries.map((entry) => ({ operation: "put", ...entry })) });
  await store.txn({ then: [{ operation: "put", key: "kv/leased", value: "1", lease }] });
  const smallPages: Pick<Store, "range"> = { range: (options) => store.range({ ...options, limit: 1 }) };

  let part = await continueDataDigest(smallPages, { start: "", digest: "" });
  assert.notEqual(part.next, null);
  while (part.next !== null) part = await continueDataDigest(smallPages, { start: part.next, digest: part.digest });
  assert.equal(part.digest, digestOf(...entries));
});
