import assert from "node:assert/strict";
import { test } from "node:test";
import { matchesSelector } from "./label-selector.ts";

test("evaluates selector expressions", () => {
  const meets = (operator: string, values?: string[], key = "app") =>
    matchesSelector(
      { matchExpressions: [{ key, operator, ...(values === undefined ? {} : { values }) }] },
      { app: "a" },
    );
  assert.deepEqual(
    [
      meets("In", ["a"]),
      meets("In", ["b"]),
      meets("NotIn", ["b"]),
      meets("NotIn", ["a"]),
      meets("NotIn", ["a"], "tier"),
      meets("Exists"),
      meets("Exists", undefined, "tier"),
      meets("DoesNotExist"),
      meets("DoesNotExist", undefined, "tier"),
      meets("Near", ["a"]),
    ],
    [true, false, true, false, true, true, false, false, true, false],
  );
});
