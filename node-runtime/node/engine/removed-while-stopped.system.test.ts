import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { RunningCluster } from "../../../test/support/running-cluster.ts";
import { temporaryDirectory } from "../testing/in-process-node.ts";

test("a member that was removed while stopped stays out until it is admitted again", async (t) => {
  const running = await RunningCluster.start(t, 3);
  await running.put("node-1", "kept", "before");
  const leader = await running.leader();
  const [gone = "", other = ""] = running.others(leader);
  const admissionFile = join(await temporaryDirectory(t), "admission.json");
  const environment = { QUORUMKIT_ADMISSION_FILE: admissionFile };
  const admit = () => writeFile(admissionFile, JSON.stringify({ admitted_at: new Date().toISOString() }));

  // The admission that it runs with is used up, even if nothing is written afterwards.
  assert.equal(await running.stop(gone), 0);
  await admit();
  running.launch(gone, environment);
  await running.ready([gone]);
  await running.kill(gone);
  await running.expectOk(other, "/api/v1/cluster/remove-node", { method: "POST", body: { node_id: gone } });
  await running.waitForVoters(other, [leader, other].sort());
  running.launch(gone, environment);
  const refused = await running.readiness(gone, ({ reasons }) => reasons.join().includes("was removed"));
  assert.equal(refused.ready, false);
  assert.equal(await running.stop(gone), 0);

  await admit();
  running.launch(gone, environment);
  await running.ready([gone]);
  await running.waitForVoters(other, running.others());
  assert.equal((await running.expectOk(gone, "/api/v1/kv/kept"))["value"], "before");
});

test("a member that was removed while stopped joins immediately if it is admitted before it starts", async (t) => {
  const running = await RunningCluster.start(t, 3);
  const leader = await running.leader();
  const [gone = "", other = ""] = running.others(leader);
  await running.kill(gone);
  await running.expectOk(other, "/api/v1/cluster/remove-node", { method: "POST", body: { node_id: gone } });
  const admissionFile = join(await temporaryDirectory(t), "admission.json");
  await writeFile(admissionFile, JSON.stringify({ admitted_at: new Date().toISOString() }));
  running.launch(gone, { QUORUMKIT_ADMISSION_FILE: admissionFile });
  await running.ready([gone]);
  await running.waitForVoters(other, running.others());
});
