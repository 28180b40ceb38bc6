import assert from "node:assert/strict";
import { test } from "node:test";
import { describeWithoutFile } from "./preview-stack.ts";

test("deployed stacks that were not previewed, or could not be listed, have an unknown impact", () => {
  const list = (deployed: string[] | undefined) =>
    describeWithoutFile(deployed, [{ stack: "dev" }]).map(({ stack, verdict }) => `${stack}: ${verdict}`);
  assert.deepEqual(list(["dev"]), []);
  assert.deepEqual(list(["dev", "prod"]), ["prod: unknown"]);
  assert.deepEqual(list(undefined), ["other stacks: unknown"]);
});
