/** Takes one cluster of a system through every procedure in turn. It is deployed again only after a failure. */
import { after, describe, test } from "node:test";
import type { SystemName } from "@quorumkit/schema";
import { Random, testSeed } from "../support/random.ts";
import { checkProcedure, deploy, type Deployment } from "./deployment.ts";
import { checkFailover } from "./failover.ts";
import { procedures } from "./procedures.ts";

export function defineProcedureTests(system: SystemName): void {
  let cleanup = new AsyncDisposableStack();
  let deployment: Deployment | undefined;
  const discard = async (): Promise<void> => {
    deployment = undefined;
    await cleanup.disposeAsync();
    cleanup = new AsyncDisposableStack();
  };

  describe(system, () => {
    after(discard);

    for (const { name, members, writeInterval, run } of procedures) {
      test(name, async (t) => {
        try {
          const current = (deployment ??= await deploy(cleanup, system));
          const { stack, load } = current;
          if (stack.members.length !== members) await stack.up({ members });
          await stack.waitUntilHealthy();
          const lost = await checkProcedure(t, stack, load, () => run(current, new Random(testSeed)), writeInterval);
          await stack.replace(lost);
        } catch (error) {
          await deployment?.stack.saveLogs(t);
          await discard();
          throw error;
        }
      });
    }

    test("fail over", async (t) => {
      await discard();
      await checkFailover(t, system);
    });
  });
}
