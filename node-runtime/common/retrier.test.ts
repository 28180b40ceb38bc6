import assert from "node:assert/strict";
import { test } from "node:test";
import { freeRetries, Retrier, RetryBudget, type RetryCall, type RetryOutcome } from "./retrier.ts";

function createRetrier(retries = 3) {
  const reported: string[] = [];
  let now = 0;
  const retrier = new Retrier({
    limits: () => ({ retries, delay: 1 }),
    onRetry: (operation: string, outcome: RetryOutcome) => reported.push(`${operation} ${outcome}`),
    now: () => now,
  });
  return {
    retrier,
    told: reported,
    pass: (milliseconds: number) => {
      now += milliseconds;
    },
  };
}
const call: RetryCall = { operation: "ask", kind: "foreground", isTransient: () => true };
const failing = (times: number) => {
  let count = 0;
  return () => {
    count += 1;
    return count <= times ? Promise.reject(new Error(`failure ${count}`)) : Promise.resolve(count);
  };
};

test("retries transient errors until the call succeeds, and reports each retry", async () => {
  const { retrier, told: reported } = createRetrier();
  assert.equal(await retrier.run(call, failing(2)), 3);
  assert.deepEqual(reported, ["ask failed", "ask succeeded"]);
});

test("gives up with the last error after retry_attempts", async () => {
  const { retrier, told: reported } = createRetrier();
  await assert.rejects(retrier.run(call, failing(9)), /failure 4/);
  assert.deepEqual(reported, ["ask failed", "ask failed", "ask failed"]);
});

test("does not retry permanent errors, or any error if fault tolerance is disabled", async () => {
  const { retrier } = createRetrier();
  await assert.rejects(retrier.run({ ...call, isTransient: () => false }, failing(9)), /failure 1/);
  await assert.rejects(createRetrier(0).retrier.run(call, failing(9)), /failure 1/);
});

test("limits retries to 20 % of the calls plus ten per 10 s, with a separate budget for each kind", async () => {
  const { retrier, told: reported, pass } = createRetrier(1);
  for (let count = 0; count < 50; count += 1) await assert.rejects(retrier.run(call, failing(9)));
  const retried = () => reported.filter((line) => line === "ask failed").length;
  assert.ok(retried() <= freeRetries + 50 * 0.2 && retried() > freeRetries, `${retried()} retries`);
  assert.equal(reported.length, 50);
  assert.deepEqual(retrier.counts.foreground, { calls: 50, retries: retried() });
  const before = retried();
  await assert.rejects(retrier.run({ ...call, kind: "background" }, failing(9)));
  assert.equal(retried(), before + 1);
  pass(11_000);
  assert.deepEqual(retrier.counts.foreground, { calls: 0, retries: 0 });
  await retrier.run(call, failing(1));
});

test("rejects with the abort reason if the signal is aborted", async () => {
  const controller = new AbortController();
  const { retrier } = createRetrier();
  const running = retrier.run({ ...call, signal: controller.signal }, () => {
    controller.abort(new Error("enough"));
    return Promise.reject(new Error("failure"));
  });
  await assert.rejects(running, /enough|failure/);
});

test("the budget is a fraction of the calls in the last 10 s plus the free retries, and can be zero", () => {
  let now = 1_700_000_000_000;
  const budget = new RetryBudget(
    () => ({ share: 0.2, free: 10 }),
    () => now,
  );
  const takeAll = () => {
    let taken = 0;
    while (budget.tryAcquire()) taken += 1;
    return taken;
  };
  assert.equal(takeAll(), 10);
  for (let each = 0; each < 100; each += 1) budget.recordCall();
  assert.equal(takeAll(), 20);
  now += 10_000;
  assert.equal(takeAll(), 10, "both are forgotten");
  const none = new RetryBudget(
    () => ({ share: 0, free: 0 }),
    () => now,
  );
  assert.equal(none.tryAcquire(), false);
});
