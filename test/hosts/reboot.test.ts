/** `quorumkit reboot` on three members, and a host with a gateway and a load balancer. The tests run in order. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Load } from "../procedures/load.ts";
import { createHostsProject, HostStack, type ListedHost } from "../procedures/targets/hosts.ts";
import { type CommandResult, tryRun } from "../support/command.ts";
import { findCommands } from "../support/markdown.ts";
import { until } from "../support/until.ts";
import { createHostNetwork } from "../systemd/host.ts";
import { importFixture } from "../workloads/fixture.ts";

const cleanup = new AsyncDisposableStack();
let stack: HostStack;
let load: Load;
let edge: ListedHost;
/** The names of the hosts that have shut down, in order. */
const shutdowns: string[] = [];

/** Boots each host that has shut down, as its firmware would. */
async function bootHosts(signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    for (const { name, host } of stack.list.filter((each) => each.host.hasShutDown())) {
      shutdowns.push(name);
      await host.powerOff();
      await host.powerOn();
    }
    await delay(100);
  }
}

function shell(command: string): Promise<CommandResult> {
  const { directory: cwd, env } = stack.project;
  return tryRun("sh", ["-c", command], { cwd, env, timeout: 15 * 60_000 });
}

/** Replaces apt-get on the hosts, which have no package mirror. */
async function setAptGet(script: string): Promise<void> {
  const install = `printf '#!/bin/sh\\n%s\\n' '${script}' > /usr/local/bin/apt-get; chmod +x /usr/local/bin/apt-get`;
  await Promise.all(stack.list.map(({ host }) => host.run(install)));
}

before(async () => {
  const network = cleanup.use(await createHostNetwork());
  const project = await createHostsProject(cleanup);
  stack = cleanup.use(await HostStack.init(network, { project, options: { system: "coordinator" }, members: 3 }));
  edge = { ...(await stack.takeHost()), roles: ["gateway", "load-balancer"] };
  await stack.setHosts([...stack.list, edge]);
  await stack.up();
  load = new Load(await importFixture("tasks"), () => stack.clients);
  const finished = new AbortController();
  const booting = bootHosts(finished.signal);
  cleanup.defer(() => {
    finished.abort();
    return booting;
  });
});

after(() => cleanup.disposeAsync());

test("no host reboots without confirmation, while another is unhealthy, or after its command has failed", async () => {
  assert.match((await shell("quorumkit reboot --stack prod")).stderr, /nothing was changed/);

  await edge.host.run("systemctl stop quorumkit-orders.load-balancer");
  const blocked = await shell("quorumkit reboot --stack prod --host 1 --timeout 1s --yes");
  assert.match(
    blocked.stderr,
    /host 1 is not safe to reboot.*\n +host 4: quorumkit-orders.load-balancer.service is not/,
  );
  await edge.host.run("systemctl start quorumkit-orders.load-balancer");

  const failed = await shell(`quorumkit reboot --stack prod --host 1 --command 'echo "no space"; exit 7' --yes`);
  assert.equal(failed.code, 1, failed.stdout);
  assert.match(failed.stderr, /host 1 was not rebooted[^]*no space\nthe command exited with code 7[^]*--host 1\n$/);
  await stack.waitUntilRejoined(stack.first);
  assert.deepEqual(shutdowns, []);
});

test("the manual's command reboots each drained host under load, the leader last, also after it was killed", async (t) => {
  const command = `${findCommands("hosts", "quorumkit reboot").trim()} --yes`;
  await setAptGet(
    'echo "$1 $(systemctl is-active "quorumkit-orders-*.service" | grep -cx active)" >> /root/apt-get.log',
  );
  const leader = await stack.findLeader();
  await load.during(t, async () => {
    const { directory: cwd, env } = stack.project;
    const killed = spawn("sh", ["-c", command], { cwd, env, stdio: "ignore", detached: true });
    const exited = once(killed, "exit");
    const isDraining = async () => (await edge.host.attempt("systemctl is-active quorumkit-reboot")).code === 0;
    await until(
      "the first reboot has begun",
      180_000,
      async () => shutdowns.length > 0 || (await isDraining()) || undefined,
    );
    process.kill(-(killed.pid ?? assert.fail()), "SIGKILL");
    await exited;

    const { code, stdout, stderr } = await shell(command);
    t.diagnostic(stdout);
    assert.equal(code, 0, stdout + stderr);
  });

  const [first, second, ...members] = shutdowns;
  assert.deepEqual([first, second], [edge.name, edge.name]);
  assert.deepEqual(members.toSorted(), ["1", "2", "3"]);
  assert.equal(`orders-${members.at(-1) ?? ""}`, leader.id);
  for (const member of stack.members) {
    // The number counts the nodes that were running on the host.
    assert.equal(await stack.getHost(member).run("cat /root/apt-get.log"), "update 0\n-y 0\n");
  }
  await stack.shell("quorumkit doctor --stack prod --only deployment\npulumi preview --expect-no-changes");
  await load.verify(stack.clients);
});
