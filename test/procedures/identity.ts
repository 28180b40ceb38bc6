/** The mistakes after which a cluster must serve nothing, rather than an empty or a wrong copy. Each refusal's advice is followed. */
import assert from "node:assert/strict";
import { until } from "../support/until.ts";
import { connect, type Member } from "./cluster.ts";
import type { Deployment } from "./deployment.ts";
import type { Stack } from "./stack.ts";

/** The node's image has no `find`. */
const forEachFile = (command: string) =>
  `for file in * .[!.]*; do case $file in .disk-*) ;; *) [ ! -e "$file" ] || ${command} ;; esac; done`;

/** Empties a data directory as an unmounted disk does. The contents stay in it, under a name that no node reads. */
const unmount = (disk: string) => `mkdir .disk-${disk}; ${forEachFile(`mv "$file" .disk-${disk}`)}`;

const mount = (disk: string) =>
  `${forEachFile('rm -rf "$file"')}; (cd .disk-${disk} && ${forEachFile('mv "$file" ..')}); rmdir .disk-${disk}`;

/** Returns the output of commands that must fail. */
async function expectRefusal(stack: Stack, commands = "pulumi up --stack prod --skip-preview"): Promise<string> {
  return stack.project.run("bash", "-c", `exec 2>&1; ! { ${commands}; }`);
}

function findAdvice(refusal: string, option: string): string {
  return new RegExp(`target\\.${option} to ([\\w-]+)`).exec(refusal)?.[1] ?? assert.fail(refusal);
}

/** Starts the members without Pulumi. */
async function expectNoService(stack: Stack, status: "missing" | "foreign"): Promise<void> {
  await stack.startMembers();
  for (const member of stack.members) {
    const client = connect(member);
    await until(`${member.id} reports its data as ${status}`, 180_000, async () => {
      const { data } = (await client("/api/v1/ready")).body as { data?: { status: string } };
      return data?.status === status || undefined;
    });
    assert.equal((await client("/api/v1/kv/marker", { method: "PUT", body: true })).status, 503);
  }
}

export async function emptyAllDisks({ stack }: Deployment): Promise<Member> {
  await stack.editDisks(unmount("own"));
  await expectNoService(stack, "missing");
  assert.match(await expectRefusal(stack), /bring .* back.*restore.*(start empty|new history)/s);
  await stack.editDisks(mount("own"));
  await stack.up();
  return stack.findLeader();
}

/** The other cluster has the same name and member IDs, because it is this stack's own fresh start. */
export async function mountAnotherClustersDisks({ stack, load }: Deployment): Promise<Member> {
  await stack.editDisks(unmount("first"));
  const kept = load.count;
  await expectNoService(stack, "missing");
  await stack.edit({ backup: { storage: { prefix: "second" } } });
  const first = findAdvice(await expectRefusal(stack), "accept_data_loss");
  await stack.up({ target: { accept_data_loss: first } });
  await stack.waitUntilHealthy();
  await assert.rejects(load.verify(stack.clients, 1), /record0 was not found/);

  await stack.editDisks(mount("first"));
  load.allowLoss(kept);
  await expectNoService(stack, "foreign");
  await stack.edit({ backup: { storage: { prefix: undefined } } });
  // The earlier consent is still in the stack file.
  const refusal = await expectRefusal(stack);
  assert.match(refusal, new RegExp(`the data of a different cluster or an outdated copy \\(${first} `));
  await stack.up({ target: { accept_data_loss: findAdvice(refusal, "accept_data_loss") } });
  return stack.findLeader();
}

export async function deployFromSecondState({ stack }: Deployment): Promise<Member> {
  const token = (await stack.project.run("pulumi", "stack", "output", "adminToken", "--show-secrets")).trim();
  const getStatus = async () =>
    (await connect(stack.first)("/api/v1/cluster/status", { headers: { authorization: `Bearer ${token}` } })).status;
  const login = 'export PULUMI_BACKEND_URL="file://$PWD/second-state"';
  const up = `${login}; pulumi up --stack prod --skip-preview`;
  await stack.shell(`rm -rf second-state; mkdir second-state; ${login}; pulumi stack init prod`);
  const refusal = await expectRefusal(stack, up);
  assert.equal(await getStatus(), 200);
  // Containers and Kubernetes objects cannot be created a second time, so there is nothing to take over.
  if (/already exists|remove its containers/.test(refusal)) return stack.findLeader();

  await stack.edit({ target: { take_over: findAdvice(refusal, "take_over") } });
  await stack.shell(up);
  assert.equal(await getStatus(), 401);
  await stack.up({ target: { take_over: findAdvice(await expectRefusal(stack), "take_over") } });
  assert.equal(await getStatus(), 200);
  await expectRefusal(stack, up);
  return stack.findLeader();
}
