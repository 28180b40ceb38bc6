/** Random sequences of faults and procedures. Each has its own cluster and seed, so that it can be repeated alone. */
import { describe, test } from "node:test";
import type { SystemName } from "@quorumkit/schema";
import { Random, testSeed } from "../../support/random.ts";
import { debug, type Member } from "../cluster.ts";
import { checkProcedure, deploy, type Deployment } from "../deployment.ts";
import { procedures } from "../procedures.ts";
import { faults } from "./faults.ts";

const sequences = 10;
const rounds = 2;

export function defineSequenceTests(system: SystemName): void {
  describe(system, () => {
    for (let seed = testSeed; seed < testSeed + sequences; seed += 1) {
      test(`sequence with seed ${seed}`, async (t) => {
        await using cleanup = new AsyncDisposableStack();
        const deployment = await deploy(cleanup, system);
        const { stack, load } = deployment;
        const report = (step: string): void => {
          debug(step);
          t.diagnostic(`${t.fullName}: ${step}`);
        };
        try {
          await stack.waitUntilHealthy();
          await checkProcedure(t, stack, load, () => runSequence(deployment, new Random(seed), report));
        } catch (error) {
          await stack.saveLogs(t);
          throw error;
        }
      });
    }
  });
}

/** A fault follows a procedure at once. A procedure follows a fault as soon as the cluster reports that it is healthy. */
async function runSequence(deployment: Deployment, random: Random, report: (step: string) => void): Promise<Member> {
  const { stack } = deployment;
  let target = random.pick(stack.members);
  for (let round = 0; round < rounds; round += 1) {
    const [fault, inject] = random.pick(Object.entries(faults));
    const { name, run } = random.pick(procedures.filter(({ members }) => members === stack.members.length));
    report(`${fault} (${target.id}), then ${name}`);
    await inject(stack, target);
    await stack.waitUntilHealthy();
    target = await run(deployment, random);
  }
  return target;
}
