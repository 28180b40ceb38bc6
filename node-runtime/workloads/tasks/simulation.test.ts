/** The task engine under seeded faults. To reproduce a failure, call `simulate` with the seed in its message. */
import assert from "node:assert/strict";
import { it } from "node:test";
import fc from "fast-check";
import { StoreUnavailableError } from "../../store/errors.ts";
import { forwardingStore } from "../../store/forwarding-store.ts";
import type { Store } from "../../store/store.ts";
import { claimKey, gatePrefix, policyPrefix, schedulePrefix, taskPrefix } from "./layout.ts";
import { simulate } from "./testing/simulation/simulate.ts";

it("tasks survive crashes, elections and uncertain commits, and every response is true", async () => {
  await fc.assert(
    fc.asyncProperty(fc.noBias(fc.noShrink(fc.nat())), async (seed) => {
      await simulate(seed);
    }),
  );
});

it("a seed always gives the same history", async () => {
  const { versions } = await simulate(1);
  assert.ok(versions.length > 100);
  assert.deepEqual((await simulate(1)).versions, versions);
});

/** Drops the conditions on the keys with these prefixes. */
function withoutGuards(...prefixes: string[]) {
  return (store: Store) =>
    forwardingStore(store, {
      txn: ({ compare = [], ...request }) =>
        store.txn({ ...request, compare: compare.filter(({ key }) => !prefixes.some((each) => key.startsWith(each))) }),
    });
}

/** Reports that the keys with this prefix do not exist. */
function hiding(prefix: string) {
  return (store: Store) =>
    forwardingStore(withoutGuards(prefix)(store), {
      get: (key, options) => (key.startsWith(prefix) ? Promise.resolve(null) : store.get(key, options)),
    });
}

const plantedFaults: [name: string, wrapStore: (store: Store) => Store, violation: RegExp][] = [
  ["a missing fence", withoutGuards(taskPrefix, claimKey("")), /two valid claims/],
  ["a forgotten rate window", hiding(gatePrefix), /rate limit is exceeded/],
  ["an ignored policy", hiding(policyPrefix), /concurrency limit is exceeded/],
  ["an unguarded schedule", withoutGuards(schedulePrefix, taskPrefix), /has fired 2 times/],
  [
    "a failed commit that is acknowledged",
    (store) =>
      forwardingStore(store, {
        txn: (request) => store.txn(request).catch(() => ({ succeeded: true, revision: 1, results: [] })),
      }),
    /acknowledged task \S+ is lost/,
  ],
  [
    "an uncertain commit that is reported as rejected",
    (store) =>
      forwardingStore(store, {
        txn: (request) =>
          store.txn(request).catch(() => Promise.reject(new StoreUnavailableError("rejected", "not-applied"))),
      }),
    /a rejected request has changed task/,
  ],
  [
    "a stale read",
    (store) => forwardingStore(store, { get: (key) => store.get(key, { consistency: "stale" }) }),
    /false response/,
  ],
];

for (const [name, wrapStore, violation] of plantedFaults) {
  it(`the simulator catches ${name}`, async () => {
    const errors: string[] = [];
    for (let seed = 1; seed <= 100 && !errors.some((error) => violation.test(error)); seed += 1)
      await simulate(seed, wrapStore).catch((error: unknown) => errors.push(String(error)));
    assert.match(errors.join("\n"), violation);
  });
}
