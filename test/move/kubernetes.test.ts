/** Moves a cluster from another target to Kubernetes. */
import { test } from "node:test";
import { systemNames } from "@quorumkit/schema";
import { checkMove } from "../procedures/move.ts";
import { startCompose } from "../procedures/targets/compose.ts";
import { startHosts } from "../procedures/targets/hosts.ts";
import { startKubernetesTarget } from "../procedures/targets/kubernetes.ts";
import { sample } from "../support/matrix.ts";

const sources = { Compose: startCompose, hosts: startHosts };
const cases = Object.entries(sources).flatMap(([name, target]) =>
  systemNames.map((system) => ({ name, target, system })),
);

for (const { name, target, system } of sample(cases, 1)) {
  test(`${system} moves from ${name} to Kubernetes`, (t) =>
    checkMove(t, { system, from: { target, members: 3 }, to: { target: startKubernetesTarget, members: 3 } }));
}
