import assert from "node:assert/strict";
import { test } from "node:test";
import { NoQuorumError, StoreLockedError, StoreUnavailableError } from "../store/errors.ts";
import { retryTransient } from "./retry-transient.ts";

/** Records the reported wait reasons for work that fails with each of these errors and then succeeds. */
function starting(failures: readonly Error[]) {
  const shown: (readonly string[])[] = [];
  const left = [...failures];
  const stop = new AbortController();
  const node = {
    stop: stop.signal,
    deps: {
      log: { warn: () => undefined },
      state: { waiting: (reasons: readonly string[]) => shown.push(reasons) },
    },
  } as unknown as Parameters<typeof retryTransient>[0];
  const work = (): Promise<string> => {
    const failure = left.shift();
    return failure === undefined ? Promise.resolve("done") : Promise.reject(failure);
  };
  return { shown, stop, run: () => retryTransient(node, work) };
}

test("retries a transient store failure and reports the reason for waiting", async () => {
  const failures = [new NoQuorumError("no leader"), new StoreUnavailableError("it took too long", "unknown")];
  const { shown, run } = starting(failures);
  assert.equal(await run(), "done");
  assert.deepEqual(shown, [
    ["the store is not responding yet: no leader"],
    ["the store is not responding yet: it took too long"],
    [],
  ]);
});

test("fails the startup on a non-transient error", async () => {
  const locked = new StoreLockedError("/data", 12);
  const { shown, run } = starting([locked]);
  await assert.rejects(run(), locked);
  assert.deepEqual(shown, []);
});

test("stops retrying when the node is stopping", async () => {
  const failure = new NoQuorumError("no leader");
  const { stop, run } = starting(Array<Error>(20).fill(failure));
  const running = run();
  stop.abort();
  await assert.rejects(running, failure);
});
