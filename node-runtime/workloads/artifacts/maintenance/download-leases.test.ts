import assert from "node:assert/strict";
import { test } from "node:test";
import { StoreUnavailableError } from "../../../store/errors.ts";
import type { Store } from "../../../store/store.ts";
import { openTestStore } from "../../../store/testing/test-store.ts";
import type { ArtifactContext } from "../context.ts";
import { DownloadLeases } from "./download-leases.ts";

test("a lease ends with its download, even if its write was applied but not acknowledged", async (t) => {
  const rawStore = await openTestStore(t);
  const active = new Set([{ id: "blob", startedAt: -Infinity }]);
  const settings = () => ({ collection: { gracePeriod: 1_000 } });
  const deps = { nodeId: "node-1", rawStore, content: { active }, settings, now: Date.now };
  const leases = new DownloadLeases(deps as unknown as ArtifactContext);
  const txn = t.mock.method(rawStore, "txn", async (...request: Parameters<Store["txn"]>) => {
    txn.mock.restore();
    await rawStore.txn(...request);
    throw new StoreUnavailableError("the leader has changed", "unknown");
  });
  await assert.rejects(leases.renew(), StoreUnavailableError);
  assert.deepEqual(await leases.list(), new Set(["blob"]));
  active.clear();
  await leases.renew();
  assert.deepEqual(await leases.list(), new Set());
});
