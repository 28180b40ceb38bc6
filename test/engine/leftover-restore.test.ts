import assert from "node:assert/strict";
import { test } from "node:test";
import { DisasterRecovery } from "../support/disaster-recovery.ts";
import { freePortBlock } from "../support/ports.ts";

test("a restore target that had no effect on the running cluster is refused after a total loss", async (t) => {
  const scenario = await DisasterRecovery.open(t);
  const { project } = scenario;
  const port = await freePortBlock(2, 10, 1);
  const address = `http://127.0.0.1:${port}`;
  const node = { members: 1, target: { kind: "single-node" }, api: { port }, monitoring: { metrics_port: port + 1 } };
  await scenario.deploy("Processes", node);
  await scenario.fill(address);

  await scenario.write("prod", "Processes", { ...node, restore: { from: "s3://acme-backups/orders", revision: 50 } });
  const { code, text } = await project.pulumi("up", "--stack", "prod", "--yes", "--skip-preview");
  assert.equal(code, 0, text);
  await scenario.put(address, "later", 1);
  await scenario.waitForBackup();

  assert.equal((await project.pulumi("destroy", "--stack", "prod", "--yes", "--skip-preview")).code, 0);
  await scenario.loseState();
  await assert.rejects(scenario.recover(), /revision 50\), but this cluster has newer backups/);
});
