/** The documented procedures of one cluster. None of them waits for anything after its last command. */
import assert from "node:assert/strict";
import { findCommands } from "../support/markdown.ts";
import type { Random } from "../support/random.ts";
import { until } from "../support/until.ts";
import { connect, type Member } from "./cluster.ts";
import type { Deployment } from "./deployment.ts";
import { fillStore } from "./full-store.ts";
import { deployFromSecondState, emptyAllDisks, mountAnotherClustersDisks } from "./identity.ts";
import { move, moveWriteInterval } from "./move.ts";
import { interruptEachStep, loseTwoOfFive, revertFailedScaleUp, rollOut, updateWithOneDown } from "./rollouts.ts";
import type { Stack } from "./stack.ts";

export interface Procedure<Kind extends Stack = Stack> {
  name: string;
  /** The number of members that it starts with. */
  members: number;
  /** In ms, if the pause of writes must be measured more precisely than by default. */
  writeInterval?: number;
  /** Returns the member that is most likely to have the only copy of something afterwards. */
  run: (deployment: Deployment<Kind>, random: Random) => Promise<Member>;
}

export const procedures: readonly Procedure[] = [
  { name: "replace a member twice", members: 3, run: replaceTwice },
  { name: "rolling update", members: 3, writeInterval: 500, run: rollOut },
  { name: "an update with one member down", members: 3, run: updateWithOneDown },
  { name: "a failed scale-up is reverted", members: 3, run: revertFailedScaleUp },
  { name: "an update is interrupted at each step", members: 3, run: interruptEachStep },
  { name: "two of five disks are lost", members: 5, run: loseTwoOfFive },
  { name: "add members", members: 3, run: ({ stack }) => scale(stack, 5) },
  { name: "remove members", members: 5, run: ({ stack }) => scale(stack, 3) },
  { name: "rotate keys", members: 3, run: rotateKeys },
  { name: "clone", members: 3, run: clone },
  { name: "restore after a total loss", members: 3, run: restoreAfterTotalLoss },
  { name: "recover a lost quorum", members: 3, run: recoverQuorum },
  { name: "restore in place", members: 3, run: restoreInPlace },
  { name: "all disks are empty", members: 3, run: emptyAllDisks },
  { name: "another cluster's disk", members: 3, run: mountAnotherClustersDisks },
  { name: "a second state", members: 3, run: deployFromSecondState },
  { name: "fill the store", members: 3, run: (deployment) => fillStore(deployment) },
  { name: "move", members: 3, writeInterval: moveWriteInterval, run: (deployment) => move(deployment) },
];

async function replaceTwice({ stack }: Deployment, random: Random): Promise<Member> {
  const kept = random.pick(stack.members);
  for (const member of stack.others(kept)) {
    await stack.destroyDisks([member]);
    await stack.replace(member);
  }
  return kept;
}

async function scale(stack: Stack, members: number): Promise<Member> {
  await stack.up({ members });
  return stack.findLeader();
}

async function rotateKeys({ stack }: Deployment): Promise<Member> {
  const oldToken = await stack.project.run("pulumi", "stack", "output", "adminToken", "--show-secrets");
  await stack.shell(findCommands("key-rotation", "replace-keys"));
  await stack.saveBackupPassword();
  const headers = { authorization: `Bearer ${oldToken.trim()}` };
  for (const member of stack.members) {
    assert.equal((await connect(member)("/api/v1/cluster/status", { headers })).status, 401);
  }
  return stack.findLeader();
}

export async function clone({ stack, load }: Deployment): Promise<Member> {
  const backedUp = load.count;
  const { from } = await stack.waitForBackup();
  await using cloned = await stack.initClone();
  await cloned.edit({ restore: { from } });
  await cloned.deploy(findCommands("restore", "pulumi up --stack clone"));
  await load.verify(cloned.members.map(connect), backedUp);
  await cloned.shell("pulumi destroy --stack clone --yes\npulumi stack rm clone --yes\npulumi stack select prod");
  return await stack.findLeader();
}

/** Destroys all disks and restores them. Only the writes after the last backup may be lost. */
async function loseAllData({ stack, load }: Deployment, restore: (from: string) => Promise<void>): Promise<Member> {
  const backedUp = load.count;
  const { from } = await stack.waitForBackup();
  await stack.destroyDisks(stack.members);
  load.allowLoss(backedUp);
  await restore(from);
  return stack.first;
}

export function restoreAfterTotalLoss(deployment: Deployment): Promise<Member> {
  return loseAllData(deployment, (from) => deployment.stack.restoreAfterTotalLoss(from));
}

export function restoreInPlace(deployment: Deployment): Promise<Member> {
  return loseAllData(deployment, () => deployment.stack.restoreInPlace());
}

/** Only the writes that the survivor did not have yet may be lost. A healthy cluster has all copies of the earlier ones. */
async function recoverQuorum({ stack, load }: Deployment, random: Random): Promise<Member> {
  const survivor = random.pick(stack.members);
  const replicated = load.count;
  await stack.waitUntilHealthy();
  await until(
    "the survivor has served a linearizable read",
    180_000,
    async () => (await connect(survivor)("/api/v1/kv?limit=1")).status === 200 || undefined,
  );
  await stack.destroyDisks(stack.others(survivor));
  load.allowLoss(replicated);
  await stack.recoverQuorum(survivor);
  return survivor;
}
