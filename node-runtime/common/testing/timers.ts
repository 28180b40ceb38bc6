/** Drives a Loop with mocked timers. */
import type { TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";

/** Mocks `setTimeout`. The returned function advances it, and waits until the loops have set their next timers. */
export function mockLoopTimers(t: TestContext): (milliseconds: number) => Promise<void> {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  return async (milliseconds) => {
    t.mock.timers.tick(milliseconds);
    await setImmediate();
  };
}
