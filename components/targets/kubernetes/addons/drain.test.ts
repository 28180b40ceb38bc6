import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate as flush } from "node:timers/promises";
import { runInNewContext } from "node:vm";
import { planDrainHook } from "./drain.ts";

/** Runs the hook on a mock clock, and returns the second in which it exits. `getError` returns the code of a failed lookup. */
async function runHook(t: TestContext, getError: (name: string, second: number) => string | undefined) {
  const { exec } = planDrainHook(150, ["public", "headless"]);
  const [node, , program = "", ...args] = exec.command;
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  const exit = t.mock.fn();
  let second = 0;
  const resolve4 = (name: string) => {
    const code = getError(name, second);
    return code === undefined ? Promise.resolve(["10.0.0.1"]) : Promise.reject(Object.assign(new Error(), { code }));
  };
  const dns = { promises: { resolve4 } };
  runInNewContext(program, { process: { argv: [node, ...args], exit }, dns, setTimeout, setInterval });
  while (exit.mock.callCount() === 0 && second < 200) {
    second += 1;
    t.mock.timers.tick(1_000);
    await flush();
  }
  return second;
}

test("a pod drains for the full time while its Services exist", async (t) => {
  assert.equal(await runHook(t, () => undefined), 150);
});

test("the drain ends once all Services are deleted", async (t) => {
  const isDeleted = (name: string, second: number) => name === "public" || second >= 7;
  assert.equal(await runHook(t, (name, second) => (isDeleted(name, second) ? "ENOTFOUND" : undefined)), 7);
});

// A Service that has only an IPv6 address gives ENODATA.
for (const code of ["ESERVFAIL", "ETIMEOUT", "ECONNREFUSED", "ENODATA"]) {
  test(`the DNS error ${code} does not shorten the drain`, async (t) => {
    assert.equal(await runHook(t, () => code), 150);
  });
}
