import assert from "node:assert/strict";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { temporaryDirectory } from "../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import type { LocationOwner } from "../types.ts";
import { Ownership } from "./ownership.ts";

const second = 1_000;

/** Sets up clusters with the same name that share one backup location and one clock. */
function sharedLocation(t: TestContext) {
  const clock = { now: Date.parse("2026-03-01T01:00:00Z") };
  let owner: LocationOwner | undefined;
  const repository = {
    location: "s3://bucket/orders",
    getOwner: () => Promise.resolve(owner),
    markOwner: (claim: LocationOwner) => {
      owner = claim;
      return Promise.resolve();
    },
  };
  const author = { cluster: "orders", system: "coordinator", nodeId: "n1", version: "1", now: () => clock.now };
  const cluster = async (): Promise<() => Ownership> => {
    const store = await openEmbeddedStore({ directory: join(await temporaryDirectory(t), "store") });
    t.after(() => store.close());
    return () => new Ownership({ store, repository, author });
  };
  return { clock, cluster };
}

test("a copy of a cluster cannot claim the original's backup location", async (t) => {
  const { clock, cluster } = sharedLocation(t);
  const original = await cluster();
  const copy = await cluster();
  const ownership = original();
  await ownership.claim();
  clock.now += 20 * second;
  await assert.rejects(copy().claim(), {
    code: "backup-storage-unavailable",
    message:
      /until 2026-03-01T01:00:00.000Z: this cluster will start writing there once the other has been inactive for 90 s/,
  });
  clock.now += 20 * second;
  ownership.tick();
  await ownership.settled();
  clock.now += 3_600 * second;
  await assert.rejects(copy().claim(), {
    code: "backup-config",
    message:
      /another cluster with the same name, which writes its backups to s3:\/\/bucket\/orders.*set a different backup\.storage\.prefix/,
  });
  await original().claim();
  assert.equal(ownership.lost, false);
});

test("a restored cluster claims the location once the original is gone, and then locks the original out", async (t) => {
  const { clock, cluster } = sharedLocation(t);
  const original = await cluster();
  const restored = await cluster();
  const old = original();
  await old.claim();
  clock.now += 91 * second;
  await restored().claim();
  old.tick();
  await old.settled();
  assert.equal(old.lost, true);
  await assert.rejects(original().claim(), { code: "backup-config" });
  await restored().claim();
});
