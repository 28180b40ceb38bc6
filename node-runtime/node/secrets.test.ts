import assert from "node:assert/strict";
import { test } from "node:test";
import { listOptions, nodeConfigSchema } from "@quorumkit/schema";
import { secrets } from "./testing/secrets.ts";

test("the tests cover every secret option", () => {
  const options = listOptions(nodeConfigSchema).filter(({ details }) => details.secret === true);
  const paths = options.map(({ path }) => path.join("."));
  assert.deepEqual(
    paths.filter((path) => !(path in secrets)),
    [],
  );
});
