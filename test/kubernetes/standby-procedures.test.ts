/**
 * Rolling updates and member replacements under load, on the production stack in standby mode. The other regions do not exist,
 * and lookups of their names time out.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { systemNames } from "@quorumkit/schema";
import type { Member } from "../procedures/cluster.ts";
import { deploy, prepare } from "../procedures/deployment.ts";
import { expectRestarts } from "../procedures/rollouts.ts";
import { type KubernetesStack, startFirstRegion } from "../procedures/targets/kubernetes.ts";
import { sample } from "../support/matrix.ts";
import { until } from "../support/until.ts";

/** Follows docs/scaling.md, but continues as soon as the disruption budget allows an eviction, as a node drain would. */
async function replaceMember(stack: KubernetesStack, { id }: Member): Promise<void> {
  const query = ["get", "pdb", stack.clusterName, "--output", "jsonpath={.status.disruptionsAllowed}"];
  const untilAllowed = (count: string) =>
    until(
      `the budget allows ${count} evictions`,
      1_260_000,
      async () => (await stack.kubectl(...query)).trim() === count || undefined,
    );
  await stack.kubectl("delete", "pvc", `data-${id}`, "--wait=false");
  await stack.kubectl("delete", "pod", id);
  await untilAllowed("0");
  await untilAllowed("1");
}

/** For each system, an option that cannot change, and a change of it. */
const migrations = {
  maif: ["artifacts.storage.backend", { artifacts: { storage: { backend: "s3", s3: { bucket: "blocks" } } } }],
  grape: ["system", { system: "maif" }],
  coordinator: ["system", { system: "maif" }],
  ollamamax: ["model_servers.placement", { model_servers: { placement: "beside", keep_models: false } }],
} as const;

// The gate also updates a first region.
for (const system of sample(systemNames, 1)) {
  test(system, async (t) => {
    await using cleanup = new AsyncDisposableStack();
    const deployment = await prepare(cleanup, await startFirstRegion(cleanup), system);
    const { stack, load } = deployment;
    await deploy(deployment);

    await t.test("rolling update", async (t) => {
      await load.during(t, () => expectRestarts(stack, { resources: { limits: { memory: "2Gi" } } }));
      const pods = stack.members.map(({ id }) => id);
      const limits = "jsonpath={.items[*].spec.containers[0].resources.limits.memory}";
      assert.equal((await stack.kubectl("get", "pods", ...pods, "--output", limits)).trim(), "2Gi 2Gi 2Gi");
    });

    await t.test("replace every member in turn", async (t) => {
      await load.during(t, async () => {
        for (const member of stack.members.toReversed()) await replaceMember(stack, member);
      });
      await load.verify(stack.clients);
    });

    await t.test("a change that abandons the data is rejected", async () => {
      const [option, change] = migrations[system];
      await stack.edit(change);
      await assert.rejects(stack.shell("pulumi preview"), new RegExp(`${option} cannot change`));
    });
  });
}
