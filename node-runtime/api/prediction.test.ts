import assert from "node:assert/strict";
import { test } from "node:test";
import { CheckpointFile } from "../fault-tolerance/learning.ts";
import { call, startTestNode, temporaryDirectory } from "../node/testing/in-process-node.ts";

test("reports the running detection after a start from a checkpoint", async (t) => {
  const dataDirectory = await temporaryDirectory(t);
  const signals = { latency_p95_ms: 100, retired_signal: 1 };
  await new CheckpointFile(dataDirectory, Date.now).save({ outcomes: {}, performance: {}, signals });
  const { url } = await startTestNode(t, {}, { dataDirectory });
  const { body } = await call(url, "/api/v1/metrics/prediction");
  assert.partialDeepStrictEqual(body["limits"], { latency_p95_ms: 500, error_share: 0.05 });
});
