import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { compactJson, comparableJson, toJsonText, type JsonText, buildJsonObject, splitJson } from "./json-text.ts";

test("extracts a member at any position and reinserts it", () => {
  const blanks = fc.constantFrom("", " ", "\n\t");
  fc.assert(
    fc.property(fc.json(), fc.json(), fc.json(), blanks, (before, kept, after, blank) => {
      const members = [`"a":${before}`, `"kept"${blank}:${blank}${kept}`, `"z":{"kept":${after}}`];
      for (const order of [members, members.slice(1), members.slice(0, 2)]) {
        const text = `{${order.join(`${blank},`)}${blank}}`;
        const { rest, texts } = splitJson(text, ["kept"]);
        assert.deepEqual(texts, { kept });
        assert.equal(rest.replace(/\s/g, ""), text.replace(members[1] ?? "", '"kept":null').replace(/\s/g, ""));
      }
      assert.equal(buildJsonObject({ a: 1 }, { kept: kept as JsonText }), `{"a":1,"kept":${kept}}`);
    }),
  );
});

test("decodes keys like a JSON parser and ignores brackets in strings when counting depth", () => {
  const split = splitJson(String.raw`{"kept":1,"s":"[[[\\","k\u0065pt":[{"a":"\"]"}]}`, ["kept"]);
  assert.deepEqual([split.texts, split.depth], [{ kept: String.raw`[{"a":"\"]"}]` }, 3]);
  assert.deepEqual(splitJson('[{"kept":1}]', ["kept"]), { rest: '[{"kept":1}]', texts: {}, depth: 2 });
});

test("compact output matches JSON.stringify except for numbers", () => {
  fc.assert(
    fc.property(fc.jsonValue(), (value) => {
      assert.equal(compactJson(JSON.stringify(value, null, 2) as JsonText), toJsonText(value));
    }),
  );
  assert.equal(compactJson(String.raw`[ 1e400, "\u00e9 " ]` as JsonText), '[1e400,"é "]');
});

test("distinguishes numbers that round to the same double, and equates different spellings of a number", () => {
  const of = (text: string) => JSON.stringify(comparableJson(text as JsonText));
  assert.notEqual(of("9007199254740993"), of("9007199254740992"));
  assert.notEqual(of("[1e400]"), of("[2e400]"));
  assert.notEqual(of("0.1234567890123456789"), of("0.1234567890123456788"));
  assert.equal(of("[1.0, 0.10000000000000001, 1e+21, 9007199254740992]"), "[1,0.1,1e+21,9007199254740992]");
});
