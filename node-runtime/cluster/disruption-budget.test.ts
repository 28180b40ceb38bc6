import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import fc from "fast-check";
import { until } from "../../test/support/until.ts";
import { openEmbeddedStore } from "../store/embedded/embedded-store.ts";
import type { Store } from "../store/store.ts";
import { type BudgetStore, DisruptionBudget, disruptionKey } from "./disruption-budget.ts";

let store: Store;
let directory: string;

before(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorumkit-budget-"));
  store = await openEmbeddedStore({ directory, historyLimit: 100_000 });
});
after(async () => {
  await store.close();
  await rm(directory, { recursive: true, force: true });
});

const times = { holdMilliseconds: 60_000, cooldownMilliseconds: 60_000 };
const free = () => store.txn({ then: [{ operation: "delete", key: disruptionKey }] });
const createBudget = (nodeId: string) => new DisruptionBudget({ nodeId, now: Date.now });

test("grants the budget to one node, then to the next after the cooldown", async () => {
  await free();
  const first = await createBudget("node-1").acquire(store, { target: "etcd", ...times, cooldownMilliseconds: 300 });
  assert.ok(first.granted);
  const denied = await createBudget("node-2").acquire(store, { target: "leadership", ...times });
  assert.ok(!denied.granted);
  assert.deepEqual({ ...denied.holder, since: "" }, { state: "held", node: "node-1", target: "etcd", since: "" });
  assert.equal(await first.hold.isHeld(), true);
  await first.hold.release();
  assert.equal((await createBudget("node-3").holder(store))?.state, "resting");
  assert.equal(await first.hold.isHeld(), false);
  await until("the rest is over", 60_000, async () =>
    (await createBudget("node-3").holder(store)) === null ? true : undefined,
  );
  const next = await createBudget("node-2").acquire(store, { target: "leadership", ...times });
  assert.ok(next.granted);
  assert.ok(next.hold.revision > first.hold.revision, "the revision fences the one before");
});

test("a crashed holder loses the budget when its lease expires and cannot release the next holder's", async () => {
  await free();
  const lost = await createBudget("node-1").acquire(store, { target: "etcd", ...times, holdMilliseconds: 200 });
  assert.ok(lost.granted);
  const next = await until("it is free", 60_000, async () => {
    const result = await createBudget("node-2").acquire(store, { target: "etcd", ...times });
    return result.granted ? result.hold : undefined;
  });
  assert.equal(await lost.hold.isHeld(), false);
  await lost.hold.release().catch(() => undefined);
  assert.equal(await next.isHeld(), true);
  assert.equal((await createBudget("node-3").holder(store))?.node, "node-2");
});

test("treats an unparsable record as held", async () => {
  await store.txn({ then: [{ operation: "put", key: disruptionKey, value: "?" }] });
  assert.equal((await createBudget("node-1").acquire(store, { target: "etcd", ...times })).granted, false);
  await free();
});

test("racing nodes never hold the budget at once, and each gets a higher fencing revision, despite failures", async () => {
  const step = fc.record({
    node: fc.integer({ min: 0, max: 4 }),
    /** Duration of the work, in event loop turns. */
    turns: fc.integer({ min: 0, max: 8 }),
    end: fc.constantFrom("release", "crash", "late-release"),
    /** Whether the response to the acquisition is lost. */
    lost: fc.boolean(),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 2, maxLength: 14 }), async (steps) => {
      await free();
      const inside = new Set<number>();
      let highest = 0;
      let most = 0;
      const turn = () => new Promise((resolve) => setImmediate(resolve));
      await Promise.all(
        steps.map(async ({ node, turns, end, lost }, number) => {
          const location = lost ? withLostResponses(store) : store;
          const result = await createBudget(`node-${node}`)
            .acquire(location, { target: "etcd", ...times, cooldownMilliseconds: 60_000 })
            .catch(() => undefined);
          if (result?.granted !== true) return;
          assert.ok(result.hold.revision > highest, "revisions grow from holder to holder");
          highest = result.hold.revision;
          inside.add(number);
          most = Math.max(most, inside.size);
          for (let count = 0; count < turns; count += 1) await turn();
          assert.equal(await result.hold.isHeld(), true);
          inside.delete(number);
          if (end === "crash") return;
          if (end === "late-release") await turn();
          await result.hold.release();
          assert.equal(await result.hold.isHeld(), false);
          // End the cooldown.
          await free();
        }),
      );
      assert.ok(most <= 1, `${most} at once`);
    }),
  );
});

/** Wraps a store so that acquisitions are applied but their responses are lost. */
function withLostResponses(real: Store): BudgetStore {
  return {
    get: (key) => real.get(key),
    grantLease: (milliseconds) => real.grantLease(milliseconds),
    revokeLease: (id) => real.revokeLease(id),
    txn: async (request) => {
      await real.txn(request);
      throw new Error("the answer was lost");
    },
  };
}
