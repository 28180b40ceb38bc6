/** One cluster whose hosts are reached only as the SSH config says, and whose logins get in the way. The tests run in order. */
import assert from "node:assert/strict";
import { appendFile, writeFile } from "node:fs/promises";
import { userInfo } from "node:os";
import { delimiter, dirname, join, relative } from "node:path";
import { after, before, test } from "node:test";
import { runRemoteOrThrow, type SshTarget } from "@quorumkit/components/internal/provider/unit/ssh.ts";
import { createHostsProject, HostStack, type ListedHost } from "../procedures/targets/hosts.ts";
import { run } from "../support/command.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { createHostNetwork } from "../systemd/host.ts";

const cleanup = new AsyncDisposableStack();
let stack: HostStack;
let config: string;

const at = (index: number): ListedHost => stack.list[index] ?? assert.fail(`there is no host ${index}`);
const listIncarnations = () => Promise.all(stack.members.map((member) => stack.findIncarnation(member)));

const profile = `printf Welcome; printf 'no terminal' >&2; read -r answer
set -o noclobber; export SHELLOPTS TAR_OPTIONS=--invalid; umask 777; trap 'exit 0' EXIT`;

/** The alias `web-NAME` logs in as the sudo user `deploy`, at port 2222. */
async function addAlias({ name, host }: ListedHost): Promise<void> {
  await host.run(`useradd -m -s /bin/bash -p '*' deploy; echo 'deploy ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/deploy
    install -d -o deploy ~deploy/.ssh; install -o deploy .ssh/authorized_keys ~deploy/.ssh
    cat > ~deploy/.bashrc <<'END'\n${profile}\nEND
    systemd-run --unit=second-sshd --service-type=notify /usr/sbin/sshd -D -p 2222 -o PermitRootLogin=no`);
  const settings = [`HostName ${host.address}`, `HostKeyAlias ${host.address}`, "Port 2222", "User deploy"];
  await appendFile(config, `Host web-${name}\n${settings.join("\n")}\n`);
}

async function useAliases(list = stack.list): Promise<void> {
  await stack.setHosts(list);
  const entries = list.map(({ name, host }) => ({
    name,
    address: host.address,
    zone: `zone-${name}`,
    ssh_host: `web-${name}`,
  }));
  await stack.edit({ target: { hosts: { list: entries, ssh_user: undefined, ssh_port: undefined } } });
}

async function preview(expected: "succeeds" | "fails"): Promise<string> {
  const { code, stdout, stderr } = await stack.project.pulumi("preview");
  assert.equal(code === 0 ? "succeeds" : "fails", expected, stdout + stderr);
  return stdout + stderr;
}

const blockPeerPort = (verdict: string): string =>
  `nft 'add table inet other; add chain inet other input { type filter hook input priority 0; }; add rule inet other input tcp dport 2380 ${verdict}'`;

before(async () => {
  const { path } = cleanup.use(temporaryFolder());
  config = join(path, "config");
  const interactive = ["RemoteCommand tmux attach", "RequestTTY force", "LogLevel QUIET", "SetEnv LC_ALL=de_DE.UTF-8"];
  const forward = [`LocalForward ${path}/missing/socket 127.0.0.1:22`, "ExitOnForwardFailure yes"];
  await writeFile(config, `${[...interactive, ...forward].join("\n")}\n`);
  // ssh does not take its config from HOME.
  await writeFile(join(path, "ssh"), `#!/bin/sh\nexec /usr/bin/ssh -F ${config} "$@"\n`, { mode: 0o755 });
  const project = await createHostsProject(cleanup);
  project.env["PATH"] = `${path}${delimiter}${project.env["PATH"] ?? ""}`;
  stack = await HostStack.init(cleanup.use(await createHostNetwork()), {
    project,
    options: { system: "coordinator", target: { hosts: { ssh_user: "root", ssh_port: 22 } } },
    members: 3,
  });
  for (const listed of stack.list) await addAlias(listed);
});

after(() => cleanup.disposeAsync());

test("a login uses the config's jump host, key and open connection, and falls back to root", async (t) => {
  const { identityFile, knownHostsFile } = stack.network;
  const files = `IdentityFile ${identityFile}\nUserKnownHostsFile ${knownHostsFile}`;
  const address = `HostName ${at(1).host.address}`;
  const socket = join(dirname(config), "socket");
  await appendFile(
    config,
    `Host bastion\nHostName ${at(0).host.address}\n${files}
    Host behind\n${address}\nProxyJump bastion\nUser deploy\n${files}
    Host rejected\n${address}\nUser nobody\n${files}
    Host open\n${address}\nControlPath ${socket}\n`,
  );
  const { PATH: path } = process.env;
  process.env["PATH"] = stack.project.env["PATH"];
  t.after(() => {
    process.env["PATH"] = path;
  });
  const logIn = (target: SshTarget) => runRemoteOrThrow(target, "testing", "id -un");
  assert.equal(await logIn({ host: "behind" }), "root\n");
  assert.ok(
    (await runRemoteOrThrow({ host: "behind" }, "testing", "journalctl -o cat")).includes(
      `for deploy from ${at(0).host.address}`,
    ),
  );
  assert.equal(await logIn({ host: "rejected" }), "root\n");
  await assert.rejects(logIn({ host: "rejected", sshUser: "nobody" }), /nobody@\S+:22 .*Permission denied/);
  assert.equal(
    await logIn({ host: "web-1", identityFile: `~/${relative(userInfo().homedir, identityFile)}`, knownHostsFile }),
    "root\n",
  );
  // The alias `open` has no key.
  const master = [
    "-F",
    "none",
    "-S",
    socket,
    "-i",
    identityFile,
    "-o",
    `UserKnownHostsFile=${knownHostsFile}`,
    at(1).host.address,
  ];
  await run("/usr/bin/ssh", ["-o", "ControlMaster=yes", "-o", "ControlPersist=60", ...master, "true"]);
  assert.equal(await logIn({ host: "open" }), "root\n");
});

test("one machine under two addresses, and peer ports that a firewall drops or rejects, stop the first update", async () => {
  const { list } = stack;
  const second = at(0).host.address.replace(/\d+$/, "200");
  await appendFile(config, `Host ${second}\nHostName ${at(0).host.address}\n`);
  await stack.setHosts(list.with(2, { name: "3", host: { ...at(0).host, address: second } }));
  assert.match(await preview("fails"), /host 1 \(\S+\), host 3 \(\S+\) are the same machine/);
  await stack.setHosts(list);

  await at(1).host.run(blockPeerPort("drop"));
  await at(2).host.run(blockPeerPort("reject"));
  const output = await preview("fails");
  assert.match(
    output,
    /host 2 \(\S+\): TCP port 2380 cannot be reached from host 1 \(\S+\), host 3 \(\S+\): Connection timed out/,
  );
  assert.match(output, /host 3 \(\S+\): TCP port 2380 .*Connection refused/);
  assert.doesNotMatch(output, /host 1 \(\S+\): TCP/);
  for (const { host } of list) await host.run("nft flush ruleset; ! grep ':094C 0*:0000 0A' /proc/net/tcp");
});

test("a stack with the former defaults switches to the SSH config, and removes `restore`, without a restart", async () => {
  await stack.shell("pulumi up --skip-preview");
  const incarnations = await listIncarnations();
  await at(1).host.run("echo 'sleep 3600 &' >> ~deploy/.bashrc");
  await useAliases();
  await stack.up({ restore: { from: "/mnt/old" } });
  await stack.edit({ restore: undefined });
  assert.doesNotMatch(await preview("succeeds"), /restarts/);
  await stack.shell("pulumi up --skip-preview\npulumi preview --expect-no-changes");
  assert.deepEqual(await listIncarnations(), incarnations);
  assert.match(await at(0).host.run("journalctl -u second-sshd -o cat"), /Accepted publickey for deploy/);
  const state = await stack.project.run("pulumi", "stack", "export");
  assert.ok(state.includes(`"2": "${(await at(1).host.run("cat /etc/machine-id")).trim()}"`));
});

test("a renamed host and requiretty each get one error with the real cause", async () => {
  const { list } = stack;
  await at(0).host.run("echo 'Defaults requiretty' > /etc/sudoers.d/tty");
  await appendFile(config, `Host web-new\nHostName ${at(2).host.address}\n`);
  await useAliases(list.with(2, { ...at(2), name: "new" }));
  const output = await preview("fails");
  assert.match(output, /Defaults:deploy !requiretty/);
  assert.match(output, /host new \(\S+\): it still runs its node under the name 3/);
  assert.doesNotMatch(output, /already in use|replace it/);
  await at(0).host.run("rm /etc/sudoers.d/tty");
  await useAliases(list);
});

test("a new host is checked against the running members, although their firewalls admit it only later", async () => {
  const added = await stack.takeHost();
  await addAlias(added);
  await useAliases(stack.list.with(2, added));
  await added.host.run(blockPeerPort("reject"));
  const output = await preview("fails");
  assert.match(output, /host 4 \(\S+\): TCP port 2380/);
  assert.doesNotMatch(output, /host [12] \(\S+\): TCP/);
  await added.host.run("nft flush ruleset");
  await stack.shell("pulumi up --skip-preview");
});

test("if two of three members have lost their data, the preview names `recover quorum`", async () => {
  await stack.destroyDisks(stack.members.slice(1));
  assert.match(await preview("succeeds"), /warning: 2 of 3 members .*recover quorum/);
});

test("a destroy fails for an unreachable host unless it is given up, and removes the units of the others", async () => {
  await at(2).host.powerOff();
  await assert.rejects(stack.shell("pulumi destroy --skip-preview"), /QUORUMKIT_DELETE_UNREACHABLE=true/);
  await stack.shell("QUORUMKIT_DELETE_UNREACHABLE=true pulumi destroy --skip-preview");
  for (const { host } of stack.list.slice(0, 2))
    assert.equal(await host.run("systemctl list-units -q 'quorumkit-*'"), "");
});
