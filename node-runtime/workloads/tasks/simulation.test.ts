/** The task engine under seeded faults. To reproduce a failure, make the call in its message. */
import assert from "node:assert/strict";
import { it } from "node:test";
import fc from "fast-check";
import { StoreUnavailableError } from "../../store/errors.ts";
import { forwardingStore } from "../../store/forwarding-store.ts";
import type { Entry, Store } from "../../store/store.ts";
import {
  claimPrefix,
  gatePrefix,
  ledgerPrefix,
  ownerKey,
  policyPrefix,
  queuePrefix,
  schedulePrefix,
  taskPrefix,
} from "./layout.ts";
import { simulateNeighbors } from "./testing/simulation/neighbors.ts";
import { simulate } from "./testing/simulation/simulate.ts";

it("tasks survive crashes, elections and uncertain commits, and every response is true", async () => {
  await fc.assert(
    fc.asyncProperty(fc.noBias(fc.noShrink(fc.nat())), async (seed) => {
      await simulate(seed);
    }),
  );
});

it("a type that floods the queue changes nothing for a quiet one, and its bulk operations finish", async () => {
  await fc.assert(
    fc.asyncProperty(fc.noBias(fc.noShrink(fc.nat())), async (seed) => {
      await simulateNeighbors(seed);
    }),
  );
});

it("a seed always gives the same history", async () => {
  const { versions } = await simulate(1);
  assert.ok(versions.length > 50);
  assert.deepEqual((await simulate(1)).versions, versions);
});

const withoutFence = (store: Store) =>
  forwardingStore(store, { txn: (request) => store.txn({ ...request, compare: [] }) });

/** Reports that the keys with this prefix do not exist. */
function hiding(prefix: string) {
  return (store: Store) =>
    forwardingStore(store, {
      range: async (options) => {
        const result = await store.range(options);
        return { ...result, entries: result.entries.filter(({ key }) => !key.startsWith(prefix)) };
      },
    });
}

/** Once a key with one of these prefixes has been read, its later reads get the same response. */
function remembering(...prefixes: string[]) {
  return (store: Store) => {
    const entries = new Map<string, Entry | null>();
    return forwardingStore(store, {
      get: async (key, options) => {
        if (!prefixes.some((prefix) => key.startsWith(prefix))) return store.get(key, options);
        if (!entries.has(key)) entries.set(key, await store.get(key, options));
        return entries.get(key) ?? null;
      },
    });
  };
}

/** A round without changes trusts the node's replica. */
const withoutBarrier = (store: Store) =>
  forwardingStore(store, {
    get: (key, options) => store.get(key, key === ownerKey ? { consistency: "stale" } : options),
    range: (options) =>
      store.range(
        "prefix" in options && options.prefix === ledgerPrefix ? { ...options, consistency: "stale" } : options,
      ),
  });

const plantedFaults: [name: string, wrapStore: (store: Store) => Store, violation: RegExp, run?: typeof simulate][] = [
  ["a group whose last task is forgotten", remembering("tasks/order/"), /has overtaken/],
  ["a unique key that is forgotten", remembering("tasks/unique/"), /have one key/],
  [
    "a bulk operation that does not see all tasks",
    hiding(`${queuePrefix}flood/9`),
    /has missed task/,
    simulateNeighbors,
  ],
  ["a missing fence", withoutFence, /two valid claims/],
  ["a response without a barrier", withoutBarrier, /false response/],
  ["a rate window that a new owner forgets", hiding(gatePrefix), /rate limit is exceeded/],
  ["a policy that a new owner ignores", hiding(policyPrefix), /concurrency limit is exceeded/],
  ["a claim that a new owner forgets", hiding(claimPrefix), /false response/],
  ["an outdated schedule", remembering(schedulePrefix, taskPrefix), /has fired \d+ times/],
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

for (const [name, wrapStore, violation, run = simulate] of plantedFaults) {
  it(`the simulator catches ${name}`, async () => {
    const errors: string[] = [];
    for (let seed = 1; seed <= 100 && !errors.some((error) => violation.test(error)); seed += 1)
      await run(seed, wrapStore).catch((error: unknown) => errors.push(String(error)));
    assert.match(errors.join("\n"), violation);
  });
}
