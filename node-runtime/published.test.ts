import assert from "node:assert/strict";
import { test } from "node:test";
import * as runtime from "./index.ts";
import type * as published from "./published.ts";

test("the published types match the runtime's exports", () => {
  const typed: typeof published = runtime;
  assert.deepEqual(Object.keys(typed).sort(), [
    "ConfigError",
    "StartError",
    "checkConfig",
    "describeLocated",
    "loadConfig",
    "startNode",
    "version",
  ]);
});
