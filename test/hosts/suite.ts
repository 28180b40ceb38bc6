/** Takes a system on three hosts through the shared procedures, and through the failures of hosts. */
import assert from "node:assert/strict";
import type { SystemName } from "@quorumkit/schema";
import { connect, type Member } from "../procedures/cluster.ts";
import type { Deployment } from "../procedures/deployment.ts";
import { type Procedure, procedures } from "../procedures/procedures.ts";
import type { Environment } from "../procedures/stack.ts";
import { defineProcedures, sampleFor } from "../procedures/suite.ts";
import { type HostStack, startHosts } from "../procedures/targets/hosts.ts";
import { until } from "../support/until.ts";
import { mountDisk } from "../systemd/host.ts";

type HostDeployment = Deployment<HostStack>;

export function defineHostTests(system: SystemName): void {
  defineProcedures(startRentedHosts, system, sampleFor(system, [...hostProcedures, ...procedures], 4));
}

/** The first hosts have a data disk, and all listen as those of a new project do. The gate has the defaults. */
async function startRentedHosts(shared: AsyncDisposableStack): Promise<Environment<HostStack>> {
  const environment = await startHosts(shared);
  return {
    ...environment,
    createStack: async (...args) => {
      const stack = await environment.createStack(...args);
      await Promise.all(stack.list.map(({ host }) => mountDisk(host, "/srv/data")));
      await stack.edit({ target: { hosts: { listen_on: "address" } } });
      return stack;
    },
  };
}

const hostProcedures: readonly Procedure<HostStack>[] = [
  { name: "reboot the leader's host, and then all hosts", members: 3, run: reboot },
  { name: "partition the leader's host", members: 3, run: partition },
  { name: "replace a dead host", members: 3, run: replaceDeadHost },
  { name: "a host gets a new address", members: 3, run: changeAddress },
  { name: "update while a host is away", members: 3, run: updateWhileAway },
  { name: "add and remove a gateway", members: 3, run: addGateway },
];

/** The suite's own writer is running. */
async function waitForWrites(load: HostDeployment["load"]): Promise<void> {
  const before = load.count;
  await until("the other members accept writes", 270_000, () => Promise.resolve(load.count > before + 1 || undefined));
}

async function reboot({ stack, load }: HostDeployment): Promise<Member> {
  const leader = await stack.findLeader();
  for (const members of [[leader], stack.members]) {
    const hosts = members.map((member) => stack.getHost(member));
    await Promise.all(hosts.map((host) => host.powerOff()));
    if (members.length === 1) await waitForWrites(load);
    await Promise.all(hosts.map((host) => host.powerOn()));
    await stack.waitUntilHealthy();
  }
  await stack.shell("pulumi preview --expect-no-changes");
  return leader;
}

async function partition({ stack, load }: HostDeployment): Promise<Member> {
  const leader = await stack.findLeader();
  const others = stack.others(leader).map((member) => stack.getHost(member).address);
  const drop = (hook: string, field: string) =>
    `chain ${hook} { type filter hook ${hook} priority -1; ip ${field} { ${others.join(", ")} } drop; }`;
  const host = stack.getHost(leader);
  await host.run(`nft 'table ip partition { ${drop("input", "saddr")}; ${drop("output", "daddr")}; }'`);
  await until("the partitioned member rejects writes", 180_000, async () => {
    const { status } = await connect(leader)("/api/v1/kv/partitioned", { method: "PUT", body: true });
    return status === 503 || undefined;
  });
  await waitForWrites(load);
  await host.run("nft delete table ip partition");
  await stack.waitUntilHealthy();
  return stack.others(leader)[0] ?? assert.fail();
}

/** The first new host takes over the name of the dead one, and the second has its own. */
async function replaceDeadHost({ stack }: HostDeployment): Promise<Member> {
  for (const index of [0, 1]) {
    const dead = stack.list[index] ?? assert.fail();
    await dead.host.powerOff();
    const added = await stack.takeHost();
    await stack.setHosts(stack.list.with(index, index === 0 ? { ...added, name: dead.name } : added));
    await stack.up({});
  }
  return stack.members[2] ?? assert.fail();
}

async function changeAddress({ stack }: HostDeployment): Promise<Member> {
  const listMemberIds = async () =>
    (await stack.poll<{ members: { member_id: string }[] }>("/api/v1/cluster/members")).members.map(
      (each) => each.member_id,
    );
  const before = await listMemberIds();
  const moved = stack.list[2] ?? assert.fail();
  await stack.setHosts(stack.list.with(2, { ...moved, host: await moved.host.changeAddress() }));
  await stack.up({}, "--yes");
  assert.deepEqual(await listMemberIds(), before, "the member has kept its data");
  await stack.shell("pulumi preview --refresh --expect-no-changes");
  return stack.first;
}

async function updateWhileAway({ stack }: HostDeployment): Promise<Member> {
  const { list } = stack;
  const absent = list[2] ?? assert.fail();
  await absent.host.powerOff();
  await stack.setHosts(list.with(2, { ...absent, away: true }));
  await stack.up({ monitoring: { log_level: "warn" } }, "--yes");
  await stack.shell("pulumi preview --refresh --expect-no-changes");

  await stack.edit({ consensus: { snapshot_threshold: 999 } });
  const refused = await stack.project.pulumi("up", "--skip-preview");
  assert.match(refused.stdout + refused.stderr, new RegExp(`cannot restart .*not ready: orders-${absent.name}`));

  await absent.host.powerOn();
  await stack.setHosts(list);
  await stack.up();
  assert.match(await absent.host.run(`cat /etc/quorumkit/orders-${absent.name}/node.yaml`), /log_level: warn/);
  await stack.edit({ monitoring: undefined });
  return stack.first;
}

async function addGateway({ stack, load }: HostDeployment): Promise<Member> {
  const members = stack.list;
  const gateway = { ...(await stack.takeHost()), roles: ["gateway"] };
  await stack.setHosts([...members, gateway]);
  await stack.up({});
  await load.verify([connect(stack.toNode(gateway))]);
  await stack.setHosts(members);
  await stack.up({});
  assert.equal(await gateway.host.run("ls /etc/systemd/system /opt | grep quorumkit; nft list tables"), "");
  await gateway.host.powerOff();
  return stack.findLeader();
}
