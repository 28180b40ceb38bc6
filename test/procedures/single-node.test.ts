/** The procedures that need no second member. The gate restores a single node after a total loss. */
import { test } from "node:test";
import { systemNames } from "@quorumkit/schema";
import { sample } from "../support/matrix.ts";
import { deploy, prepare } from "./deployment.ts";
import { deployFromSecondState, emptyAllDisks, mountAnotherClustersDisks } from "./identity.ts";
import { clone, restoreInPlace } from "./procedures.ts";
import { startSingleNode } from "./targets/single-node.ts";

for (const system of sample(systemNames, 1)) {
  test(`a single node of ${system} is cloned, restored in place, and serves only its own data`, async (t) => {
    await using cleanup = new AsyncDisposableStack();
    const deployment = await prepare(cleanup, await startSingleNode(), system, { members: 1 });
    const { stack, load } = deployment;
    await stack.withLogs(t, async () => {
      await deploy(deployment);
      await clone(deployment);
      await restoreInPlace(deployment);
      await load.verify(stack.clients);
      for (const procedure of [emptyAllDisks, mountAnotherClustersDisks, deployFromSecondState]) {
        await procedure(deployment);
        await load.verify(stack.clients);
      }
    });
  });
}
