import assert from "node:assert/strict";
import { test } from "node:test";
import { restrictWrites } from "./restricted-store.ts";
import type { Operation, Store, TxnRequest } from "./store.ts";

test("only transactions that write within the prefixes reach the store", async () => {
  const received: TxnRequest[] = [];
  const txn = (request: TxnRequest): Promise<number> => Promise.resolve(received.push(request));
  const store = restrictWrites({ txn } as unknown as Store, ["a/", "c/"]);
  const allowed: Operation[] = [
    { operation: "put", key: "a/1", value: "" },
    { operation: "delete", key: "c/1" },
    { operation: "deleteRange", prefix: "a/" },
    { operation: "deleteRange", start: "c/1", end: "c/5" },
    { operation: "get", key: "b/1" },
    { operation: "range", prefix: "" },
  ];
  const forbidden: Operation[] = [
    { operation: "put", key: "b/1", value: "" },
    { operation: "delete", key: "a" },
    { operation: "deleteRange", prefix: "" },
    { operation: "deleteRange", start: "a/1" },
    { operation: "deleteRange", start: "a/1", end: "c/5" },
  ];
  for (const operation of forbidden) {
    await assert.rejects(store.txn({ then: [...allowed, operation] }), /outside the declared keyspaces \(a\/, c\/\)/);
    await assert.rejects(store.txn({ then: allowed, else: [operation] }), /outside the declared keyspaces/);
  }
  await store.txn({ then: allowed });
  assert.deepEqual(received, [{ then: allowed }]);
});
