/**
 * Three members have their data, models and backups on separate mounts, on hosts whose login prints a greeting. The tests run in
 * order.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { connect } from "../procedures/cluster.ts";
import { createHostsProject, HostStack } from "../procedures/targets/hosts.ts";
import { run } from "../support/command.ts";
import { requestJson } from "../support/json-request.ts";
import { provideTinyModel } from "../support/ollama/tiny-model.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { createHostNetwork, mountDisk } from "../systemd/host.ts";

const cleanup = new AsyncDisposableStack();
let stack: HostStack;

const runOnAll = (command: string) => Promise.all(stack.list.map(({ host }) => host.run(command)));

async function runPulumi(...args: string[]): Promise<{ succeeded: boolean; output: string }> {
  const { code, stdout, stderr } = await stack.project.pulumi(...args);
  return { succeeded: code === 0, output: stdout + stderr };
}

/** The hosts share a kernel, so a file system that all of them mount from one loop device is shared. */
async function createShare(): Promise<string> {
  const image = join(cleanup.use(temporaryFolder()).path, "share");
  await run("mkfs.ext4", ["-q", image, "64M"]);
  const device = (await run("losetup", ["--find", "--show", image])).trim();
  cleanup.defer(async () => {
    await run("losetup", ["--detach", device]);
  });
  return (await run("stat", ["--format", "0x%t 0x%T", device])).trim();
}

async function restartAround(command: string): Promise<void> {
  await runOnAll("systemctl stop 'quorumkit-*'");
  await runOnAll(command);
  await Promise.all(stack.members.map((member) => stack.getHost(member).run(`systemctl start quorumkit-${member.id}`)));
}

async function waitForHealth(expected: RegExp): Promise<void> {
  await until(`every member's health matches ${String(expected)}`, 240_000, async () => {
    for (const member of stack.members) {
      assert.match(JSON.stringify((await connect(member)("/api/v1/health")).body), expected);
    }
    return true;
  });
}

before(async () => {
  const share = await createShare();
  const backup = { enabled: true, storage: { type: "filesystem", path: "/mnt/nas/backups" } };
  const hosts = { firewall: { enabled: false }, listen_on: "address", keep_data: false };
  stack = await HostStack.init(cleanup.use(await createHostNetwork()), {
    project: await createHostsProject(cleanup),
    options: { system: "ollamamax", backup, model_servers: { keep_models: false }, target: { hosts } },
    members: 3,
  });
  for (const { host } of stack.list) {
    await mountDisk(host, "/srv/data");
    await mountDisk(host, "/srv/data/models");
  }
  await runOnAll(`mknod /dev/share b ${share}; mkdir /disk /mnt/nas; mount --bind /disk /mnt/nas
    sed -i '1i printf Welcome; trap "echo Goodbye" EXIT' /root/.bashrc`);
});

after(() => cleanup.disposeAsync());

test("separate disks are rejected, and so is a restore from their different backups", async () => {
  for (const [index, { host }] of stack.list.entries()) {
    await host.run(`mkdir -p /disk/old/full; touch /disk/old/full/full-20270101T020000Z-${index}-abcd.json`);
  }
  await stack.edit({ restore: { from: "/mnt/nas/old" } });
  const { succeeded, output } = await runPulumi("up", "--skip-preview");
  assert.ok(!succeeded, output);
  assert.match(output, /\/mnt\/nas\/backups is not shared: host 2 \(\S+\), host 3 \(\S+\) cannot read/);
  assert.match(output, /\/mnt\/nas\/old differs between the hosts: host 3 \(\S+\) has the newest backup/);
  assert.doesNotMatch((await runOnAll("find /disk /etc /opt -name '*quorumkit*'")).join(), /quorumkit/);
  await stack.edit({ restore: undefined });
});

test("a shared file system is accepted before the directory exists", async () => {
  await runOnAll("mount /dev/share /mnt/nas");
  await stack.shell("pulumi up --skip-preview\nquorumkit recover exec --stack prod --member orders-1 -- backup-data");
  await waitForHealth(/"status":"healthy"/);
  assert.doesNotMatch((await runOnAll("ls -AR /mnt/nas")).join(), /probe/);
});

test("a model is copied to the models disk of another member, which runs it", async () => {
  await using tunnels = new AsyncDisposableStack();
  const source = stack.getHost(stack.first);
  const ollama = tunnels.adopt(await source.forward(11_434), ({ close }) => close());
  await until("Ollama responds", 60_000, () => requestJson(`${ollama.address}/api/version`));
  await provideTinyModel(ollama.address);
  const target = await until("another member has the model", 240_000, async () => {
    for (const host of stack.others(stack.first).map((member) => stack.getHost(member))) {
      if ((await host.run("find /disks/models -type f")).includes("/tiny/latest")) return host;
    }
    return undefined;
  });
  const { address } = tunnels.adopt(await target.forward(11_434), ({ close }) => close());
  const body = { model: "tiny", prompt: "a", stream: false };
  assert.equal((await requestJson(`${address}/api/generate`, { method: "POST", body })).status, 200);
  for (const text of await runOnAll("systemctl show -p NRestarts 'quorumkit-*'")) assert.match(text, /NRestarts=0/);
});

test("without the share, health is degraded and a preview warns, until it is mounted again", async () => {
  await restartAround("umount /mnt/nas; install -d -o quorumkit /mnt/nas/backups");
  await waitForHealth(/"degraded".*earlier backups are missing/);
  const { succeeded, output } = await runPulumi("preview");
  assert.ok(succeeded, output);
  assert.match(output, /warning: backup.storage.path \S+ is not shared/);
  await restartAround("mount /dev/share /mnt/nas");
  await waitForHealth(/"status":"healthy"/);
});

test("a destroy stops the members in spite of the greeting, and empties their data disks", async () => {
  await stack.shell("pulumi destroy --skip-preview");
  assert.doesNotMatch((await runOnAll("systemctl list-units 'quorumkit-*'")).join(), /quorumkit/);
  assert.doesNotMatch((await runOnAll("find /disks/data -type f")).join(), /disks/);
});
