/** Updates that do not go smoothly. Each must end with the wanted voters. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import type { Changes } from "../support/pulumi-project.ts";
import type { Random } from "../support/random.ts";
import { until } from "../support/until.ts";
import { connect, debug, type Member } from "./cluster.ts";
import type { Deployment } from "./deployment.ts";
import type { Stack } from "./stack.ts";

/** A `rolling` option, which each update sets to a new value. */
let snapshotThreshold = 1_000;

function nextRollingChange(): Changes {
  return { consensus: { snapshot_threshold: (snapshotThreshold += 1) } };
}

export function rollOut({ stack }: Deployment): Promise<Member> {
  return expectRestarts(stack, nextRollingChange());
}

/** A member that is being replaced has no incarnation. */
function listIncarnations(stack: Stack): Promise<string[]> {
  return Promise.all(stack.members.map((member) => stack.findIncarnation(member).catch(() => "")));
}

async function countRestarts(stack: Stack, before: readonly string[]): Promise<number> {
  return (await listIncarnations(stack)).filter((incarnation, index) => incarnation !== before[index]).length;
}

/** Runs an update, with its preview, that must restart every member. Returns the new leader. */
export async function expectRestarts(stack: Stack, changes: Changes): Promise<Member> {
  const before = await listIncarnations(stack);
  await stack.up(changes, "--yes");
  assert.equal(await countRestarts(stack, before), before.length, "every member has restarted");
  return stack.findLeader();
}

/** Runs an update, and presses Ctrl+C once it has reached a step. Returns whether it has failed. */
async function interrupt(stack: Stack, hasReachedStep: () => Promise<boolean>): Promise<boolean> {
  const { directory: cwd, env } = stack.project;
  const pulumi = spawn("pulumi", ["up", "--stack", stack.name, "--skip-preview"], { cwd, env, detached: true });
  let output = "";
  for (const stream of [pulumi.stdout, pulumi.stderr])
    stream.on("data", (chunk: Buffer) => (output += chunk.toString()));
  const exited = once(pulumi, "exit");
  while (pulumi.exitCode === null && !(await hasReachedStep())) await delay(250);
  assert.ok(pulumi.exitCode === null || pulumi.exitCode === 0, output);
  if (pulumi.exitCode === null) process.kill(-(pulumi.pid ?? assert.fail()), "SIGINT");
  await exited;
  debug("%s", output);
  return pulumi.exitCode !== 0;
}

async function countMembers(stack: Stack): Promise<number | undefined> {
  const response = await connect(stack.first)("/api/v1/cluster/members").catch(() => undefined);
  return (response?.body as { members?: unknown[] } | undefined)?.members?.length;
}

/** Does not wait for the voters, because the update has. */
async function assertConverged(stack: Stack): Promise<Member> {
  const { members } = await stack.poll<{ members: { node_id: string; voter: boolean }[] }>("/api/v1/cluster/members");
  assert.deepEqual(
    members.flatMap(({ node_id: id, voter }) => (voter ? id : [])).sort(),
    stack.members.map(({ id }) => id).sort(),
  );
  await until("the leader has removed the learners", 180_000, async () =>
    (await countMembers(stack)) === stack.members.length ? true : undefined,
  );
  await stack.shell(`pulumi preview --stack ${stack.name} --expect-no-changes`);
  return stack.findLeader();
}

/** Interrupts each restart of one rolling update, then an addition, then a removal that the operator reverts. */
export async function interruptEachStep({ stack }: Deployment): Promise<Member> {
  const before = await listIncarnations(stack);
  await stack.edit(nextRollingChange());
  for (const count of [1, 2, 3]) await interrupt(stack, async () => (await countRestarts(stack, before)) >= count);
  await stack.up();
  assert.equal(await countRestarts(stack, before), 3);

  await stack.edit({ members: 5 });
  await interrupt(stack, async () => ((await countMembers(stack)) ?? 0) > 3);
  await stack.up();
  await stack.edit({ members: 3 });
  await interrupt(stack, async () => ((await countMembers(stack)) ?? 5) < 5);
  await stack.up({ members: 5 });
  return assertConverged(stack);
}

export async function revertFailedScaleUp({ stack }: Deployment): Promise<Member> {
  await stack.edit({ members: 5 });
  assert.ok(await interrupt(stack, async () => ((await countMembers(stack)) ?? 0) > 3), "the scale-up has failed");
  await stack.removeNewest(2);
  await stack.up();
  return assertConverged(stack);
}

/** The member that is down would otherwise restart last, and the first restart would lose the quorum. */
export async function updateWithOneDown({ stack }: Deployment): Promise<Member> {
  const before = await listIncarnations(stack);
  await stack.stopLastToRestart();
  await stack.up(nextRollingChange());
  assert.equal(await countRestarts(stack, before), 3);
  return assertConverged(stack);
}

export async function loseTwoOfFive({ stack }: Deployment, random: Random): Promise<Member> {
  const first = random.pick(stack.members);
  await stack.destroyDisks([first, random.pick(stack.others(first))]);
  await stack.up();
  return assertConverged(stack);
}
