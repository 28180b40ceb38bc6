import assert from "node:assert/strict";
import { test } from "node:test";
import { chatPrefix } from "../api/prefix.ts";
import { AffinityCache } from "./affinity-cache.ts";

test("a conversation expires, and is tracked separately for each model", () => {
  const cache = new AffinityCache();
  cache.set("m", "one", "a/x", 100);
  assert.equal(cache.get("m", "one", 99), "a/x");
  assert.equal(cache.get("m", "one", 100), undefined);
  assert.equal(cache.get("other", "one", 0), undefined);
  cache.set("m", "one", "b/x", 200);
  assert.equal(cache.get("m", "one", 100), "b/x");
});

test("evicts the least recently used conversation if a set is full", () => {
  const cache = new AffinityCache(1);
  const names = "a b c d e f g h".split(" ");
  for (const [position, name] of names.entries()) cache.set("m", name, `${name}/x`, 100 + position);
  cache.set("m", "a", "a/x", 200);
  cache.set("m", "new", "new/x", 200);
  const forgotten = [...names, "new"].filter((name) => cache.get("m", name, 0) !== `${name}/x`);
  assert.deepEqual(forgotten, ["b"]);
});

test("keeps nearly all of the latest 30,000 of 300,000 conversations, and does not match unknown ones", () => {
  const cache = new AffinityCache();
  const toPrefix = (number: number) =>
    chatPrefix({ messages: [{ role: "user", content: `question ${number}` }] }) ?? "";
  for (let number = 1; number <= 300_000; number += 1) cache.set("m", toPrefix(number), `${number}/x`, number);
  const among = (first: number, known: (number: number) => boolean) =>
    Array.from({ length: 30_000 }, (_, index) => first + index).filter(known).length;
  const known = among(270_001, (number) => cache.get("m", toPrefix(number), 0) === `${number}/x`);
  assert.ok(known > 29_700, `${known} are known`);
  const mistaken = among(300_001, (number) => cache.get("m", toPrefix(number), 0) !== undefined);
  assert.ok(mistaken < 5, `${mistaken} are taken for others`);
});
