import { setTimeout as pause } from "node:timers/promises";

/** A wait ends as soon as its condition is true, so a long timeout is free. No stall of a busy host should reach it. */
const limitSeconds = 60;

/**
 * Polls until `check` returns true.
 * @throws on timeout
 */
export async function eventually(description: string, check: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + limitSeconds * 1000;
  while (!(await check())) {
    if (performance.now() > deadline) throw new Error(`not within ${limitSeconds} s: ${description}`);
    await pause(5);
  }
}
