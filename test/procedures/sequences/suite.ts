/** Random sequences of faults and procedures. Each has its own cluster and seed, so that it can be repeated alone. */
import { describe, test } from "node:test";
import type { SystemName } from "@quorumkit/schema";
import { isFullMatrix } from "../../support/matrix.ts";
import { Random, testSeed } from "../../support/random.ts";
import { debug, type Member } from "../cluster.ts";
import { checkProcedure, deploy, type Deployment, prepare } from "../deployment.ts";
import { procedures } from "../procedures.ts";
import { LocalStack } from "../targets/local-cluster.ts";
import { faults } from "./faults.ts";

const sequences = isFullMatrix ? 10 : 2;
const rounds = 2;

export function defineSequenceTests(system: SystemName): void {
  describe(system, () => {
    for (let seed = testSeed; seed < testSeed + sequences; seed += 1) {
      test(`sequence with seed ${seed}`, async (t) => {
        await using cleanup = new AsyncDisposableStack();
        const deployment = await prepare(cleanup, LocalStack.createEnvironment(), system);
        const { stack, load } = deployment;
        const report = (step: string): void => {
          debug(step);
          t.diagnostic(`${t.fullName}: ${step}`);
        };
        await stack.withLogs(t, async () => {
          await deploy(deployment);
          await stack.waitUntilHealthy();
          await checkProcedure(t, stack, load, () => runSequence(deployment, new Random(seed), report));
        });
      });
    }
  });
}

/** A fault follows a procedure at once. A procedure follows a fault as soon as the cluster reports that it is healthy. */
async function runSequence(
  deployment: Deployment<LocalStack>,
  random: Random,
  report: (step: string) => void,
): Promise<Member> {
  const { stack } = deployment;
  let target = random.pick(stack.members);
  for (let round = 0; round < rounds; round += 1) {
    const [fault, inject] = random.pick(Object.entries(faults));
    const { name, run } = random.pick(procedures.filter(({ members }) => members === stack.members.length));
    report(`${fault} (${target.id}), then ${name}`);
    await inject(stack, target);
    await stack.waitUntilHealthy();
    const riskiest = await run(deployment, random);
    target = stack.members.find((member) => member === riskiest) ?? target;
  }
  return target;
}
