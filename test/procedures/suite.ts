/** Takes one cluster of a system through every procedure in turn. It is deployed again only after a failure. */
import { after, describe, test } from "node:test";
import type { SystemName } from "@quorumkit/schema";
import { Random, testSeed } from "../support/random.ts";
import { checkProcedure, deploy, type Deployment } from "./deployment.ts";
import { checkFailover } from "./failover.ts";
import { type Procedure, procedures } from "./procedures.ts";
import type { Stack } from "./stack.ts";

export function defineProcedureTests(system: SystemName): void {
  describe(system, () => {
    const discard = defineProcedures((cleanup) => deploy(cleanup, system), procedures);

    test("fail over", async (t) => {
      await discard();
      await checkFailover(t, system);
    });
  });
}

/** @returns a function that removes the deployment */
export function defineProcedures<Kind extends Stack>(
  create: (cleanup: AsyncDisposableStack) => Promise<Deployment<Kind>>,
  list: readonly Procedure<Kind>[],
): () => Promise<void> {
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
        const current = (deployment ??= await create(cleanup));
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
  return discard;
}
