import assert from "node:assert/strict";
import { test } from "node:test";
import type { Context } from "../core/handler.ts";
import { fixedOptions } from "./fixed-options.ts";

const context: Context = { urn: "urn", log: () => Promise.resolve(), signal: new AbortController().signal };
const inputs = (values: Record<string, string>) => ({ values, way: "Make a new stack." });
const west = inputs({ "aws:region": "us-west-2" });

test("rejects a changed value and reports the option, both values and the alternative", async () => {
  assert.deepEqual(await fixedOptions.check?.(context, west, inputs({ "aws:region": "us-east-1" })), [
    {
      property: "values",
      reason:
        "aws:region cannot change from us-west-2 to us-east-1 because existing resources depend on it. Revert the change. Make a new stack.",
    },
  ]);
});

test("accepts initial values, unchanged values, and added or removed options", async () => {
  assert.deepEqual(await fixedOptions.check?.(context, undefined, west), []);
  for (const news of [west, inputs({ other: "a" })])
    assert.deepEqual(await fixedOptions.check?.(context, west, news), []);
});
