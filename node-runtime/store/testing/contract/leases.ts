import assert from "node:assert/strict";
import { describe } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { LeaseNotFoundError } from "../../errors.ts";
import type { LeaseId, Store } from "../../store.ts";
import { currentRevision, put, rejectsWith, startWatch, withStore, type OpenStore } from "./harness.ts";

/** A TTL that never expires during a test. */
const longTtl = 600_000;
/** A TTL that tests wait out. etcd rounds it up to one second. */
const shortTtl = 200;

async function listKeys(store: Store): Promise<string[]> {
  return (await store.range({ prefix: "" })).entries.map(({ key }) => key);
}

/** A busy host may delay a test until its lease expires, but a lease must never expire early. */
function assertExpired(error: unknown, earliest: number): void {
  assert.ok(error instanceof LeaseNotFoundError, String(error));
  assert.ok(performance.now() >= earliest, "not before its time");
}

/** Writes a key with a short lease. Retries with a new lease if it expires before the write. */
async function putWithShortLease(
  store: Store,
  key: string,
): Promise<{ id: LeaseId; revision: number; earliestEnd: number }> {
  for (;;) {
    const requestedAt = performance.now();
    const { id, ttlMilliseconds } = await store.grantLease(shortTtl);
    const earliestEnd = requestedAt + ttlMilliseconds;
    try {
      const { revision } = await put(store, key, "1", id);
      return { id, revision, earliestEnd };
    } catch (error) {
      assertExpired(error, earliestEnd);
    }
  }
}

/**
 * Keeps a short lease alive for twice its TTL.
 * @returns false if it expired before it could be renewed
 */
async function outlivesTtl(store: Store): Promise<boolean> {
  let renewed = performance.now();
  const { id, ttlMilliseconds } = await store.grantLease(shortTtl);
  const end = performance.now() + 2 * ttlMilliseconds;
  while (renewed < end) {
    await pause(ttlMilliseconds / 10);
    const requestedAt = performance.now();
    try {
      await store.keepAliveLease(id);
    } catch (error) {
      assertExpired(error, renewed + ttlMilliseconds);
      return false;
    }
    renewed = requestedAt;
  }
  return true;
}

export function describeLeases(open: OpenStore): void {
  describe("leases", () => {
    withStore(open, "grants at least the requested TTL, without changing the revision", async (store) => {
      const base = await currentRevision(store);
      const first = await store.grantLease(longTtl);
      const second = await store.grantLease(longTtl);
      assert.notEqual(first.id, second.id);
      assert.ok(first.ttlMilliseconds >= longTtl);
      assert.deepEqual(await store.keepAliveLease(first.id), first);
      await store.revokeLease(second.id);
      assert.equal(await currentRevision(store), base);
    });

    withStore(open, "revoking deletes the attached keys in one revision", async (store) => {
      const base = await currentRevision(store);
      const { id } = await store.grantLease(longTtl);
      const watch = await startWatch(store, { prefix: "" });
      await put(store, "b", "1", id);
      await put(store, "a", "1", id);
      await put(store, "c", "1");
      assert.equal((await store.get("a"))?.lease, id);
      assert.deepEqual(await store.revokeLease(id), { revision: base + 4 });
      assert.deepEqual(await listKeys(store), ["c"]);
      const batch = (await watch.readThrough(base + 4)).at(-1);
      const deleted = batch?.events.map((event) => (event.type === "delete" ? event.key : "put"));
      assert.deepEqual(deleted?.toSorted(), ["a", "b"]);
      await watch.close();
      await rejectsWith("lease_not_found", store.revokeLease(id));
      await rejectsWith("lease_not_found", store.keepAliveLease(id));
      await rejectsWith("lease_not_found", put(store, "d", "1", id));
    });

    withStore(
      open,
      "a put without a lease detaches the key, and a put with a different lease moves it",
      async (store) => {
        const first = await store.grantLease(longTtl);
        const second = await store.grantLease(longTtl);
        await put(store, "kept", "1", first.id);
        await put(store, "moved", "1", first.id);
        await put(store, "kept", "2");
        await put(store, "moved", "2", second.id);
        await store.revokeLease(first.id);
        assert.deepEqual(await listKeys(store), ["kept", "moved"]);
        assert.equal((await store.get("kept"))?.lease, null);
        await store.revokeLease(second.id);
        assert.deepEqual(await listKeys(store), ["kept"]);
      },
    );

    withStore(open, "a lease expires without keepalives, and watches see its keys deleted", async (store) => {
      const { id, revision, earliestEnd } = await putWithShortLease(store, "a");
      const watch = await startWatch(store, { key: "a", fromRevision: revision + 1 });
      const batch = await watch.nextEvents();
      assert.ok(performance.now() >= earliestEnd, "not before its time");
      assert.deepEqual(batch, {
        revision: revision + 1,
        events: [{ type: "delete", key: "a", modRevision: revision + 1, previous: null }],
      });
      assert.equal(await store.get("a"), null);
      await rejectsWith("lease_not_found", store.keepAliveLease(id));
      await watch.close();
    });

    withStore(open, "keepalives extend a lease beyond its TTL", async (store) => {
      let outlived = false;
      while (!outlived) outlived = await outlivesTtl(store);
    });

    withStore(open, "leases survive a reopen and still expire", async (store, underTest) => {
      const lasting = await store.grantLease(longTtl);
      await put(store, "lasting", "1", lasting.id);
      const { revision } = await putWithShortLease(store, "ending");
      const reopened = await underTest.reopen();
      assert.deepEqual(await reopened.keepAliveLease(lasting.id), lasting);
      const watch = await startWatch(reopened, { prefix: "", fromRevision: revision + 1 });
      assert.equal((await watch.nextEvents()).events[0]?.type, "delete");
      await watch.close();
      assert.deepEqual(await listKeys(reopened), ["lasting"]);
    });
  });
}
