import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import type { Store } from "../../store/store.ts";
import { createId, idPattern } from "./blocks/block.ts";
import { keys, put, read } from "./layout.ts";
import { BucketOwnership } from "./ownership.ts";

/** Returns a function that starts a cluster on one shared bucket, with the identity that it has copied from `source`. */
function shareBucket(t: TestContext) {
  let owner: string | undefined;
  const bucket = {
    readOwner: () => Promise.resolve(owner),
    writeOwner: (identity: string) => {
      owner = identity;
      return Promise.resolve();
    },
  };
  return async (isRestored: boolean, source?: { store: Store }) => {
    const store = await openEmbeddedStore({ directory: folderFor(t) });
    t.after(() => store.close());
    const identity = source && (await read(source.store, keys.identity));
    if (identity !== undefined) await store.txn({ then: [put(keys.identity, identity.value)] });
    const restart = () =>
      new BucketOwnership({ store, rawStore: store, bucket, isRestored: () => Promise.resolve(isRestored) });
    return { store, ownership: restart(), restart };
  };
}

test("only the cluster that was never restored deletes the blobs of an earlier release", async (t) => {
  const start = shareBucket(t);
  const source = await start(false);
  const clone = await start(true);
  const id = createId("public");
  assert.deepEqual([await source.ownership.mayDelete(id), await clone.ownership.mayDelete(id)], [true, false]);
});

test("ownership survives a restart and extends to standby regions, but not to a second restore", async (t) => {
  const start = shareBucket(t);
  const owner = await start(true);
  await owner.ownership.adopt();
  const id = await owner.ownership.createId("public");
  const standby = await start(false, owner);
  const restoredStandby = await start(true, owner);
  const clone = await start(true, owner);
  await restoredStandby.ownership.followPrimary();
  const verdicts = [owner, standby, restoredStandby, clone].map(({ restart }) => restart().mayDelete(id));
  assert.deepEqual(await Promise.all(verdicts), [true, true, true, false]);
});

test("a new owner immediately stops the deletions of every cluster that it may descend from", async (t) => {
  const start = shareBucket(t);
  const ancestors = [await start(false), await start(true)];
  const uploads = await Promise.all(
    ancestors.map(async ({ ownership }) => ({ ownership, id: await ownership.createId("public") })),
  );
  const check = () => Promise.all(uploads.map(({ ownership, id }) => ownership.mayDelete(id)));
  assert.deepEqual(await check(), [true, true]);
  await (await start(true, ancestors[1])).ownership.adopt();
  assert.deepEqual(await check(), [false, false]);
});

test("a new, empty cluster deletes its own uploads from a bucket that has an owner", async (t) => {
  const start = shareBucket(t);
  await (await start(true)).ownership.adopt();
  const { ownership } = await start(false);
  const id = await ownership.createId("sensitive");
  assert.match(id, idPattern);
  assert.equal(await ownership.mayDelete(id), true);
});
