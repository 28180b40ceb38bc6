import assert from "node:assert/strict";
import { test } from "node:test";
import { openTestStore } from "../../../store/testing/test-store.ts";
import { Quotas } from "../../../http/access/quotas.ts";
import { recordingLog } from "../../../node/testing/in-process-node.ts";
import { StoreUnavailableError } from "../../../store/errors.ts";
import type { Store } from "../../../store/store.ts";
import { retentionDays, UsageLedger } from "./ledger.ts";

const noon = Date.parse("2026-03-10T12:00:00Z");
const day = 86_400_000;

function createLedger(store: Pick<Store, "txn" | "range">, nodeId: string, now = () => noon) {
  const { log, records } = recordingLog();
  const quotas = new Quotas(store, now);
  return { ledger: new UsageLedger({ nodeId, store, quotas, log, now }), quotas, records };
}

const usage = (requests: number, input: number, output: number) => ({
  requests,
  input_tokens: input,
  output_tokens: output,
});

test("concurrent nodes add to the same totals, and write only when they flush new counts", async (t) => {
  const store = await openTestStore(t);
  const first = createLedger(store, "a").ledger;
  const second = createLedger(store, "b").ledger;
  const revision = async () => (await store.status()).revision;
  for (let round = 0; round < 3; round += 1) {
    const before = await revision();
    first.record("team/one", 10, 1);
    second.record("team/one", 200, 20);
    second.record("other", 0, 0);
    assert.equal(await revision(), before);
    await Promise.all([first.flush(), second.flush(), first.flush()]);
  }
  const written = await revision();
  await first.flush();
  assert.equal(await revision(), written);
  assert.deepEqual(await first.read(1), [
    { key: "other", date: "2026-03-10", usage: usage(3, 0, 0) },
    { key: "team/one", date: "2026-03-10", usage: usage(6, 630, 63) },
  ]);
});

for (const applied of [true, false]) {
  test(`a failed write that was ${applied ? "applied" : "not applied"} counts exactly once`, async (t) => {
    const store = await openTestStore(t);
    let failing = true;
    const txn: Store["txn"] = async (request) => {
      if (!failing) return store.txn(request);
      if (applied) await store.txn(request);
      throw new StoreUnavailableError("timed out", "unknown");
    };
    const { ledger } = createLedger({ txn, range: (range) => store.range(range) }, "a");
    const other = createLedger(store, "b").ledger;
    ledger.record("key", 1, 1);
    await assert.rejects(ledger.flush(), /timed out/);
    other.record("key", 10, 10);
    await other.flush();
    ledger.record("key", 100, 100);
    failing = false;
    await ledger.flush();
    assert.deepEqual((await ledger.read(1))[0]?.usage, usage(3, 111, 111));
  });
}

test("requests count for the day on which they ended, and expired days of all keys are deleted", async (t) => {
  const store = await openTestStore(t);
  let now = noon;
  const { ledger } = createLedger(store, "a", () => now);
  const dates = async (days: number) => (await ledger.read(days)).map(({ date, key }) => `${date} ${key}`);
  ledger.record("removed", 1, 1);
  now += day;
  ledger.record("kept", 1, 1);
  await ledger.flush();
  assert.deepEqual(await dates(2), ["2026-03-10 removed", "2026-03-11 kept"]);
  assert.deepEqual(await dates(1), ["2026-03-11 kept"]);
  now = noon + retentionDays * day;
  ledger.record("kept", 1, 1);
  await ledger.flush();
  assert.deepEqual(await dates(1_000), ["2026-03-11 kept", "2026-06-08 kept"]);
});

test("stopping saves the counts and releases the unused quota lease", async (t) => {
  const store = await openTestStore(t);
  const { ledger, quotas } = createLedger(store, "a");
  const quota = { key: "key", kind: "tokens", limit: 16_000 } as const;
  ledger.start();
  quotas.spend(quota, 7);
  ledger.record("key", 3, 4);
  assert.equal(await quotas.readLeased(quota), 1_000);
  await ledger.stop();
  assert.equal(await quotas.readLeased(quota), 7);
  assert.deepEqual((await ledger.read(1))[0]?.usage, usage(1, 3, 4));
});

test("stopping without a store logs the loss and does not fail", async () => {
  const fail = () => Promise.reject(new StoreUnavailableError("no leader", "not-applied"));
  const { ledger, records } = createLedger({ txn: fail, range: fail }, "a");
  ledger.record("key", 3, 4);
  await ledger.stop();
  assert.match(JSON.stringify(records), /cannot save the latest usage of API keys/);
});
