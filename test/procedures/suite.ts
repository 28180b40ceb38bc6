/** Takes one cluster of a system through procedures in turn. It is deployed again only after a failure. */
import { after, describe, test } from "node:test";
import { type SystemName, systemNames } from "@quorumkit/schema";
import { sample } from "../support/matrix.ts";
import { Random, testSeed } from "../support/random.ts";
import { checkProcedure, deploy, type Deployment, prepare } from "./deployment.ts";
import { checkFailover } from "./failover.ts";
import { type Procedure, procedures } from "./procedures.ts";
import type { Stack, Target } from "./stack.ts";
import { startLocalCluster } from "./targets/local-cluster.ts";

/** Gives each system the next `count` procedures of the list, so that the systems together cover as many as they can. */
export function sampleFor<Item>(system: SystemName, list: readonly Item[], count: number): Item[] {
  return sample(list, count, systemNames.indexOf(system) * count);
}

export function defineLocalTests(system: SystemName): void {
  defineProcedures(startLocalCluster, system, sampleFor(system, procedures, 5));
  if (sample(systemNames, 2).includes(system)) test(`${system} fails over`, (t) => checkFailover(t, system));
}

/** A deployment takes long on the container targets, so a sample has only one system. */
export function defineContainerTests(target: Target): void {
  for (const system of sample(systemNames, 1)) defineProcedures(target, system, sample(procedures, 3));
}

export function defineProcedures<Kind extends Stack>(
  target: Target<Kind>,
  system: SystemName,
  list: readonly Procedure<Kind>[],
): void {
  describe(system, () => {
    let cleanup = new AsyncDisposableStack();
    let deployment: Deployment<Kind> | undefined;
    const discard = async (): Promise<void> => {
      deployment = undefined;
      await cleanup.disposeAsync();
      cleanup = new AsyncDisposableStack();
    };
    after(discard);

    for (const { name, members, writeInterval, run } of list) {
      test(name, async (t) => {
        try {
          if (deployment === undefined) {
            deployment = await prepare(cleanup, await target(cleanup), system);
            await deploy(deployment);
          }
          const current = deployment;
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
  });
}
