import assert from "node:assert/strict";
import { it } from "node:test";
import type { Store } from "../../store/store.ts";
import { StoreSpace } from "./store-space.ts";

it("deleted tasks count as free before etcd has compacted them, and not twice afterwards", async () => {
  const status = { engine: "etcd", capacityBytes: 1_000, capacityShare: 0.8 };
  const space = new StoreSpace({ status: () => Promise.resolve(status) } as unknown as Store);
  await space.measure();
  space.resize(-700);
  await space.measure();
  assert.equal(space.liveBytes, 100);
  status.capacityShare = 0.125;
  await space.measure();
  assert.equal(space.liveBytes, 125);
});
