/** A cluster of a release that did not mark its data gets its identity in a plain update. */
import { test } from "node:test";
import { systemNames } from "@quorumkit/schema";
import { deploy, prepare } from "../procedures/deployment.ts";
import { emptyAllDisks } from "../procedures/identity.ts";
import { installPackage } from "../procedures/project.ts";
import { LocalStack } from "../procedures/targets/local-cluster.ts";
import { sample } from "../support/matrix.ts";
import { ensureUnmarkedPackage } from "./old-release.ts";

// MAIF also marks its block storage, so it is not sampled.
for (const system of new Set(["maif", ...sample(systemNames, 1)] as const)) {
  test(`${system}: the upgraded cluster misses its disks, and restores a backup of the old release`, async (t) => {
    await using cleanup = new AsyncDisposableStack();
    const deployment = await prepare(cleanup, LocalStack.createEnvironment(await ensureUnmarkedPackage()), system);
    const { stack, load } = deployment;
    await stack.withLogs(t, async () => {
      await deploy(deployment);
      const backedUp = load.count;
      const { from, revision } = await stack.waitForBackup();
      await installPackage(stack.project);
      await load.during(t, () => stack.up());
      await emptyAllDisks(deployment);
      await load.verify(stack.clients);

      await stack.destroyDisks(stack.members);
      await stack.up({ restore: { from, revision } });
      await load.verify(stack.clients, backedUp);
    });
  });
}
