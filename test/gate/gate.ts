/** The tests of `npm run test:gate` for one target: all four systems, deployed from the packed package. */
import { after, before, describe, test, type TestContext } from "node:test";
import type { SystemName } from "@quorumkit/schema";
import { connect } from "../procedures/cluster.ts";
import { checkProcedure, deploy, type Deployment, prepare } from "../procedures/deployment.ts";
import { restoreAfterTotalLoss } from "../procedures/procedures.ts";
import { rollOut } from "../procedures/rollouts.ts";
import type { Environment, Target } from "../procedures/stack.ts";
import { timed } from "../support/until.ts";
import { assignSystems, type TargetName } from "./assignment.ts";

type Scenario = (t: TestContext, deployment: Deployment) => Promise<void>;

export function defineGate(name: TargetName, target: Target): void {
  // Two at a time, because a deployment mostly waits.
  describe(name, { concurrency: 2 }, () => {
    const shared = new AsyncDisposableStack();
    let environment: Environment;
    before(async () => {
      environment = await target(shared);
    });
    after(() => shared.disposeAsync());

    const define = (system: SystemName, title: string, members: number, scenario: Scenario): void => {
      test(`${system} ${title}`, async (t) => {
        await using cleanup = new AsyncDisposableStack();
        const deployment = await prepare(cleanup, environment, system, { members, name: system });
        await deployment.stack.withLogs(t, async () => {
          await timed(t, `${name}, ${system}: first deployment`, () => deploy(deployment));
          await scenario(t, deployment);
          await timed(t, `${name}, ${system}: destroy`, () => deployment.stack.shell("pulumi destroy --skip-preview"));
        });
      });
    };

    const { main, others } = assignSystems(name);
    if (name === "single-node") define(main, "is restored after the loss of its disk", 1, restore);
    else define(main, "keeps every write of three members through an update and a lost disk", 3, updateAndReplace);
    for (const system of others) define(system, "keeps every write through a crash", 1, restart);
  });
}

async function updateAndReplace(t: TestContext, deployment: Deployment): Promise<void> {
  const { stack, load } = deployment;
  await stack.waitUntilHealthy();
  const lost = await checkProcedure(t, stack, load, () => rollOut(deployment), 500);
  await load.during(t, () => stack.replace(lost));
  for (const member of stack.members) await load.verify([connect(member)]);
}

async function restore(_t: TestContext, deployment: Deployment): Promise<void> {
  await restoreAfterTotalLoss(deployment);
  await verifyAndWrite(deployment);
}

async function restart(_t: TestContext, deployment: Deployment): Promise<void> {
  await deployment.stack.restart();
  await verifyAndWrite(deployment);
}

async function verifyAndWrite({ stack, load }: Deployment): Promise<void> {
  await load.verify(stack.clients);
  await load.write(1);
}
