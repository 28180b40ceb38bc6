import assert from "node:assert/strict";
import { test } from "node:test";
import { run } from "../support/command.ts";
import { testSeed } from "../support/random.ts";
import { security, startSingleNode } from "./deployment.ts";
import { python } from "./python.ts";

test("random operations through boto3 have the same results as with moto", async (t) => {
  const env = await startSingleNode(t, { security, tasks: { max_payload_size: "1Mi" } });
  const options = { cwd: import.meta.dirname, env, timeout: 1_200_000 };
  const report = await run(python, ["differential.py", String(testSeed), "12", "250"], options);
  assert.match(report, /: [34]\d{3} equal results/);
  t.diagnostic(report);
});
