import assert from "node:assert/strict";
import { test } from "node:test";
import { formatJson, parseJson } from "./json.js";

test("numbers keep their digits", () => {
  const text = '{"id":9007199254740993,"list":[1e400,1.0,-0,0.12345678901234567890],"text":"9007199254740993"}';
  assert.equal(formatJson(parseJson(text), 0), text);
});

test("numbers that JSON.stringify wrote remain numbers", () => {
  const numbers = [0, -3, 0.1, 1e21, 1e-7, 2 ** 53];
  assert.deepEqual(parseJson(JSON.stringify(numbers)), numbers);
});
