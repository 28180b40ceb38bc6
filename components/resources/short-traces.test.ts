import assert from "node:assert/strict";
import { test } from "node:test";
import { withShortTraces } from "./short-traces.ts";

function caller<Result>(work: () => Result): Result {
  return withShortTraces(work);
}

test("limits stack traces to one frame, but only inside the callback", () => {
  const lines = caller(() => new Error("a").stack?.split("\n").length);
  assert.equal(lines, 2);
  assert.ok((new Error("a").stack?.split("\n").length ?? 0) > 2);
});

test("an error's stack includes the throw site and the caller", () => {
  const thrower = () => {
    throw new Error("no");
  };
  assert.throws(
    () => caller(thrower),
    ({ stack }: Error) => {
      assert.match(stack ?? "", /^Error: no\n +at thrower .*\n +at caller /);
      return true;
    },
  );
});
