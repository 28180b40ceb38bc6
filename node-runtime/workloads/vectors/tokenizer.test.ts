import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, testSeed } from "../../../test/support/random.ts";
import { createPhraseMatcher, hasExactString, includesAll, tokenize, tokenizeQuery } from "./tokenizer.ts";

test("the indexed terms are a stored format", () => {
  assert.equal(
    tokenize("Fixed in 1.3.4-2, see foo_bar. 向量库 ខ្មែរ").join(" "),
    "fixed in 1 3 4 2 see foo bar 向 量 库 ខ្ មែ រ 1.3 3.4 4-2 foo_bar 向量 量库 ខ្មែ មែរ 1.3.4-2",
  );
});

test("spellings that differ in case, accents or invisible characters have the same terms", () => {
  for (const [text, ...others] of [
    ["Straße", "STRASSE", "STRAẞE"],
    ["Łódź", "Lodz"],
    ["ΟΔΌΣ", "οδός", "οδοσ"],
    ["İstanbul", "ıstanbul", "ISTANBUL"],
    ["Daten\u00adbank", "Datenbank"],
    ["العَرَبِيَّةُ", "العربية", "العـربية"],
    ["שָׁלוֹם", "שלום"],
    ["ＡＢＣ ｶﾞ", "abc ガ"],
    ["Java™", "java"],
    ["密\n  码", "密\u200b码", "密码"],
  ] as const) {
    for (const other of others) assert.deepEqual(tokenize(other), tokenize(text));
  }
});

test("a phrase ignores punctuation, except inside the exact strings of the query", () => {
  for (const [query, content, expected] of [
    ["state of the art", "State-of-the-art!", true],
    ["state-of-the-art", "the state of the art", true],
    ["of state", "state of", false],
    ["a a b", "a a a b", true],
    ["cat", "category", false],
    ["1.3.4", "in 1.3.4-2.", true],
    ["1.3.4", "1 3 4", false],
    ["1.3.4", "11.3.4", false],
    ["用户密码", "修改用户密码", true],
    ["修改密码", "修改用户密码", false],
    ["?", "?", false],
  ] as const) {
    assert.equal(createPhraseMatcher(query)(content), expected, `${query} in ${content}`);
  }
});

test("all words of a query without spaces can match in any order", () => {
  assert.deepEqual(tokenizeQuery("修改密码", "all"), ["修", "改", "密", "码", "修改", "密码"]);
});

test("only punctuation inside a word makes an exact string", () => {
  assert.deepEqual(["CVE-2024", "a::b", "well-known", "One. Two", "密码"].map(hasExactString), [
    true,
    true,
    false,
    false,
    false,
  ]);
});

test("a document has the terms of every part of it, and matches it as a phrase", () => {
  const random = new Random(testSeed);
  const words = ["a", "ß", "12", "数", "据", "ภ", "มี", "é"];
  const gaps = [" ", ".", "-", "_", "::", ", ", "\n", "\u200b", '"'];
  for (let round = 0; round < 500; round += 1) {
    const parts = Array.from(
      { length: 12 },
      () => `${words[random.below(words.length)]}${gaps[random.below(gaps.length)]}`,
    );
    const first = random.below(parts.length);
    const content = parts.join("");
    const query = parts.slice(first, first + 1 + random.below(5)).join("");
    const terms = tokenize(content);
    assert.doesNotMatch(terms.join(""), /[\s"]/);
    for (const match of ["all", "phrase"] as const) assert.ok(includesAll(terms, tokenizeQuery(query, match)), query);
    assert.ok(createPhraseMatcher(query)(content), query);
  }
});
