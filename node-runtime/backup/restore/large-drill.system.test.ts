import assert from "node:assert/strict";
import { test } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { testConfig } from "../../node/testing/in-process-node.ts";
import { DatasetFixture, writeFiles } from "../repository/testing/dataset-fixture.ts";
import { createDelta } from "../repository/testing/fixtures.ts";
import { runDrill } from "./drill.ts";

test("the workload's verifier gets all keys of a drill whose changes do not fit into memory", async (t) => {
  const fixture = new DatasetFixture(t);
  await writeFiles(fixture.data, { "blobs/a": "one" });
  const { toRevision } = await fixture.backUpFully();
  const changes = Array.from({ length: 34 }, (_, index) => [[`large/${index}`, "x".repeat(1024 ** 2)] as const]);
  const delta = createDelta(toRevision + 1, new Date(Date.now() - 60_000), changes);
  await fixture.repository.writeDelta(delta, fixture.writer);
  let keys = 0;
  const { result } = await runDrill({
    config: testConfig(folderFor(t), { node: { id: "n1" }, cluster: { name: "orders" } }),
    backupId: "latest",
    onProgress: () => undefined,
    datasets: [{ name: "blobs", kind: "primary", backup: true, replication: "regional" }],
    openRepository: () => Promise.resolve(fixture.open([])),
    coveredUntil: null,
    environment: {},
    verifyRestore: async ({ entries }) => {
      for await (const page of entries) keys += page.length;
      return "verified";
    },
    signal: t.signal,
  });
  assert.equal(result.reason, null);
  assert.equal(keys, 35);
});
