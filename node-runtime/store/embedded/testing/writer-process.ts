/**
 * Test program that writes numbered keys with eight concurrent writers until it is killed. Its argument is the store
 * directory. Prints each outcome to stdout as one JSON array per line: ["opened"], ["acknowledged", key], or for a rejected
 * write ["refused", key, code, outcome, whether reads still work].
 */
import { writeSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { StoreUnavailableError } from "../../errors.ts";
import { openEmbeddedStore } from "../embedded-store.ts";

const store = await openEmbeddedStore({ directory: process.argv[2] ?? "" });

/** Writes directly to the descriptor, so that a kill loses little output. Waits for a slow reader. */
async function report(...line: unknown[]): Promise<void> {
  for (;;) {
    try {
      writeSync(1, `${JSON.stringify(line)}\n`);
      return;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
      await delay(10);
    }
  }
}

await report("opened");

async function writeForever(caller: number): Promise<never> {
  for (let index = 0; ; index += 1) {
    const key = `${caller}/${index}`;
    try {
      await store.txn({ then: [{ operation: "put", key, value: key.padEnd(500, ".") }] });
      await report("acknowledged", key);
    } catch (error) {
      if (!(error instanceof StoreUnavailableError)) throw error;
      const { entries } = await store.range({ prefix: "", limit: 1 });
      const { healthy } = await store.status();
      await report("refused", key, error.code, error.outcome, entries.length === 1 && !healthy);
      await delay(50);
    }
  }
}

await Promise.all(Array.from({ length: 8 }, (_, caller) => writeForever(caller)));
