import assert from "node:assert/strict";
import { test } from "node:test";
import { selectsTag } from "../tags.ts";
import { type AppliedRule, applyTagRules } from "./tag-retention.ts";

const day = 86_400_000;
const use = (tag: string, pushed: number, pulled = pushed) => ({
  tag,
  order: pushed,
  pushedAt: pushed * day,
  pulledAt: pulled * day,
});
const a = use("a", 1, 9);
const b = use("b", 2);
const c = use("c", 7);
const d = use("d", 8);

test("a tag expires unless an option of a rule that matches it keeps it", () => {
  const expired = (...rules: Omit<AppliedRule, "rule" | "path">[]) =>
    [...applyTagRules(rules.map((rule) => ({ ...rule, rule: "tags", path: "a rule" })))]
      .flatMap(([tag, { until }]) => (until < 10 * day ? [tag] : []))
      .sort()
      .join("");
  const matches = [d, b, a, c];
  assert.equal(expired(), "");
  assert.equal(expired({ matches, keepLast: 1 }), "abc");
  assert.equal(expired({ matches, keepLast: 5 }), "");
  assert.equal(expired({ matches, keepPushedWithin: "3d" }), "ab");
  assert.equal(expired({ matches, keepLast: 1, keepPulledWithin: "1d" }), "bc");
  assert.equal(expired({ matches, keepLast: 1 }, { matches: [a, b], keepLast: 1 }), "ac");
});

test("a pattern matches the whole tag, and never that of a signature", () => {
  const selects = (pattern: string, tag: string) => selectsTag({ repositories: ["a/*"], tags: [pattern] }, "a/b", tag);
  assert.ok(selects("v*.*-rc*", "v1.2-rc") && selects("*", "v1") && selects("a*a", "aa"));
  assert.ok(!selects("v*.*", "v1") && !selects("a*a", "a") && !selects("v1", "v10") && !selects("v.", "v1"));
  assert.ok(!selects("*", `sha256-${"0".repeat(64)}.sig`));
});
