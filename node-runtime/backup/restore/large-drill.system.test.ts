import assert from "node:assert/strict";
import { test } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { folderFor } from "../../../test/support/temporary.ts";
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
  const wire = {
    system: "coordinator",
    node: { id: "n1" },
    cluster: { name: "orders" },
    storage: { data_dir: folderFor(t) },
  };
  let keys = 0;
  const { result } = await runDrill({
    config: readNodeConfig(wire).value ?? assert.fail("the config is invalid"),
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
