import assert from "node:assert/strict";
import { test } from "node:test";
import { readLocated } from "./locate.ts";

const text = "config:\n  quorumkit:cluster:\n    name: a\n    regions:\n      - name: x\n      - name: y\n";
const prefix = ["config", "quorumkit:cluster"];

test("locates keys, list items, and the parent of a missing key", () => {
  const document = readLocated(text, prefix);
  assert.deepEqual(document.syntaxErrors, []);
  assert.deepEqual(document.locate("name"), { line: 3, column: 5 });
  assert.deepEqual(document.locate("regions[1].name"), { line: 6, column: 9 });
  assert.deepEqual(document.locate("system"), { line: 2, column: 3 });
});

test("rejects duplicate keys and syntax errors with their location", () => {
  const duplicate = readLocated("a: 1\na: 2\n");
  assert.equal(duplicate.value, undefined);
  assert.deepEqual(duplicate.syntaxErrors, [{ message: "Map keys must be unique", line: 2, column: 1 }]);
});

test("follows aliases and merge keys to a value's definition", () => {
  const { value, locate } = readLocated("a: &a\n  x: 1\nb:\n  <<: *a\n  y: 2\nc: *a\n");
  assert.deepEqual(value, { a: { x: 1 }, b: { x: 1, y: 2 }, c: { x: 1 } });
  assert.deepEqual(
    ["b.x", "b.y", "c.x"].map((path) => locate(path).line),
    [2, 5, 2],
  );
});

test("rejects a second document but accepts a trailing document marker", () => {
  assert.equal(readLocated("a: 1\n---\nb: 2\n").syntaxErrors[0]?.line, 2);
  assert.deepEqual(readLocated("a: 1\n---\n").value, { a: 1 });
});
