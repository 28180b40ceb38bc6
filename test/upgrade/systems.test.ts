/** The systems move from a release that does not report missing copies to this checkout. */
import { test } from "node:test";
import { checkProcedure, deploy, prepare } from "../procedures/deployment.ts";
import { fillStore } from "../procedures/full-store.ts";
import { ensureOldPackage } from "./old-release.ts";
import { expectRestarts } from "../procedures/rollouts.ts";
import { installPackage } from "../procedures/project.ts";
import { LocalStack } from "../procedures/targets/local-cluster.ts";
import { sample } from "../support/matrix.ts";

for (const system of sample(["maif", "grape", "coordinator", "ollamamax"] as const, 2)) {
  test(`${system}: upgrade, and restore a backup of the old release`, async (t) => {
    await using cleanup = new AsyncDisposableStack();
    const deployment = await prepare(cleanup, LocalStack.createEnvironment(await ensureOldPackage()), system);
    const { stack, load } = deployment;
    await stack.withLogs(t, async () => {
      await deploy(deployment);
      const backedUp = load.count;
      const { revision } = await stack.waitForBackup();
      await installPackage(stack.project);
      const lost = await checkProcedure(t, stack, load, () => expectRestarts(stack, {}), 500);

      await stack.destroyDisks(stack.others(lost));
      load.allowLoss(backedUp);
      await checkProcedure(t, stack, load, async () => {
        await stack.restoreInPlace(`--revision ${revision}`);
        return stack.first;
      });
    });
  });
}

// Their members must start and report their copies during the rolling update, although etcd rejects all writes.
// Each system has its own code for that, so this is not sampled.
for (const system of ["maif", "grape"] as const) {
  test(`${system}: upgrade with a higher quota, and empty a store that the old release has filled`, async (t) => {
    await using cleanup = new AsyncDisposableStack();
    const deployment = await prepare(cleanup, LocalStack.createEnvironment(await ensureOldPackage()), system);
    const { stack, load } = deployment;
    await stack.withLogs(t, async () => {
      await deploy(deployment);
      await installPackage(stack.project);
      const upgrade = () => expectRestarts(stack, { consensus: { quota: "80Mi" } });
      await checkProcedure(t, stack, load, () => fillStore(deployment, upgrade));
    });
  });
}
