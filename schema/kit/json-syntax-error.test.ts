import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { describeJsonSyntaxError, findJsonSyntaxError } from "./json-syntax-error.ts";

test("consumes all valid JSON", () => {
  fc.assert(
    fc.property(fc.json(), (text) => {
      assert.deepEqual(findJsonSyntaxError(text), { position: text.length, expected: "the end" });
    }),
  );
});

test("finds the position of the first syntax error", () => {
  const cases: [string, number, string][] = [
    ["", 0, "value"],
    ["hello", 0, "value"],
    ['{"a" 1}', 5, ":"],
    ['{"a":1,}', 7, "key"],
    ["[1 2]", 3, ", or ]"],
    ["[1,]", 3, "value"],
    ["{'a':1}", 1, "key or }"],
    ['{"a":"line\nbreak"}', 5, "value"],
    ['{"a":1}}', 7, "the end"],
    ['{"a":"\u0085"', 8, ", or }"],
    ["[01]", 2, ", or ]"],
  ];
  for (const [text, position, expected] of cases) {
    assert.throws(() => JSON.parse(text));
    assert.deepEqual(findJsonSyntaxError(text), { position, expected }, text);
  }
});

test("reports line and column without quoting the input", () => {
  assert.equal(describeJsonSyntaxError('{\n  "password": hunter2\n}'), "expected a value at line 2, column 15");
  assert.equal(describeJsonSyntaxError('["😀"'), 'expected "," or "]" at line 1, column 6, but the input ends');
});
