import assert from "node:assert/strict";
import { test } from "node:test";
import { maxHashedBytes, tooLargeToHash } from "../etcd/database-file.ts";
import type { ClusterContext } from "./context.ts";
import { IntegrityChecker } from "./integrity.ts";

/** Returns the report of three equal members, and how many of them were asked for a hash. */
async function check(sizeBytes: number, { force = false, errors = [] as string[] } = {}) {
  let hashes = 0;
  const reports = ["a", "b", "c"].map((id) => {
    return { member: { id, nodeId: id, started: true }, reachable: true, revision: 1, sizeBytes, errors, error: null };
  });
  const use = () => {
    hashes += 1;
    return Promise.resolve({ hash: 1, compact_revision: 0 });
  };
  const context = {
    poller: { pollFresh: () => Promise.resolve({ reports }) },
    clients: { use },
    now: () => 0,
    logger: { error: () => undefined },
    recorder: { enqueue: () => undefined },
  };
  const { status, reason } = await new IntegrityChecker(context as unknown as ClusterContext).check(force);
  return { status, reason, hashes };
}

test("a large store is hashed only on request, or after etcd has reported corruption", async () => {
  const compared = { status: "consistent", reason: null, hashes: 3 };
  assert.deepEqual(await check(maxHashedBytes), compared);
  assert.deepEqual(await check(maxHashedBytes + 1), { status: "unknown", reason: tooLargeToHash, hashes: 0 });
  assert.deepEqual(await check(maxHashedBytes + 1, { force: true }), compared);
  const alarmed = await check(maxHashedBytes + 1, { errors: ["memberID:1 alarm:CORRUPT "] });
  assert.partialDeepStrictEqual(alarmed, { status: "divergent", hashes: 3 });
});
