import assert from "node:assert/strict";
import dns from "node:dns";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { sharedLookup } from "./shared-lookup.ts";

test("names that time out take turns until they resolve again, and do not hold up other names", async (t) => {
  const running = new Map<string, (error: object | null) => void>();
  t.mock.method(dns, "lookup", (host: string, _options: object, done: (error: object | null) => void) =>
    running.set(host, done),
  );
  const start = async (...hosts: string[]) => {
    for (const host of hosts) sharedLookup(host, {}, () => running.delete(host));
    await nextTurn();
    return [...running.keys()].sort();
  };
  const finish = (error: object | null) => {
    for (const done of running.values()) done(error);
  };
  await start("east", "west");
  finish({ code: "EAI_AGAIN" });
  assert.deepEqual(await start("east", "west", "peer"), ["east", "peer"]);
  finish(null);
  assert.deepEqual(await start(), ["west"]);
  finish(null);
  assert.deepEqual(await start("east", "west"), ["east", "west"]);
  finish(null);
});
