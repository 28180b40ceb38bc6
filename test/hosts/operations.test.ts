/** One cluster with load balancers, reached as a sudo user through a jump host. The tests run in order. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFile, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { shellQuote } from "@quorumkit/schema";
import { parse } from "yaml";
import { writeTestCertificate } from "../../node-runtime/tls/testing/certificates.ts";
import { connect } from "../procedures/cluster.ts";
import { Load } from "../procedures/load.ts";
import { createHostsProject, HostStack, type ListedHost } from "../procedures/targets/hosts.ts";
import { run } from "../support/command.ts";
import { findCodeBlock, findCommands } from "../support/markdown.ts";
import { folderFor } from "../support/temporary.ts";
import { ensurePrometheus } from "../support/toolchain.ts";
import { until } from "../support/until.ts";
import { createHostNetwork, type SystemdHost } from "../systemd/host.ts";
import { importFixture } from "../workloads/fixture.ts";

const cleanup = new AsyncDisposableStack();
let stack: HostStack;
let jump: SystemdHost;
let load: Load;

const at = (index: number): ListedHost => stack.list[index] ?? assert.fail(`there is no host ${index}`);
const connectBalancer = (index: number) => connect({ url: `https://${at(index).host.address}` });

/** The user `deploy` can log in only from the jump host. */
async function addDeployUser(host: SystemdHost): Promise<void> {
  await host.run(`useradd -m -p '*' deploy; echo 'deploy ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/deploy
    install -d -o deploy ~deploy/.ssh; sed 's/^/from="${jump.address}" /' .ssh/authorized_keys > ~deploy/.ssh/authorized_keys`);
}

async function takeHost(roles?: string[]): Promise<ListedHost> {
  const listed = await stack.takeHost();
  await addDeployUser(listed.host);
  return { ...listed, ...(roles && { roles }) };
}

async function expectFailure(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await stack.project.pulumi(...args);
  assert.notEqual(code, 0, stdout);
  return stdout + stderr;
}

/** Kills Pulumi, its provider and their ssh processes when a line of the output matches. */
async function killUpdateAt(line: RegExp, milliseconds: number): Promise<void> {
  const { directory: cwd, env } = stack.project;
  const pulumi = spawn("pulumi", ["up", "--skip-preview", "--non-interactive"], { cwd, env, stdio: "pipe" });
  let output = "";
  pulumi.stdout.on("data", (chunk: Buffer) => (output += chunk.toString()));
  const exited = once(pulumi, "exit");
  await until(`the update reaches ${String(line)}`, 900_000, () => Promise.resolve(line.test(output) || undefined));
  await delay(milliseconds);
  const listTree = async (pid: string): Promise<string[]> => {
    const children = await run("pgrep", ["-P", pid]).catch(() => "");
    return [pid, ...(await Promise.all(children.split("\n").filter(Boolean).map(listTree))).flat()];
  };
  await run("kill", ["-KILL", ...(await listTree(String(pulumi.pid)))]).catch(() => undefined);
  await exited;
  await stack.shell("pulumi cancel --yes");
}

before(async () => {
  const network = cleanup.use(await createHostNetwork());
  jump = await network.addHost();
  const hosts = { ssh_user: "deploy", jump_host: `root@${jump.address}`, firewall: { allow: [] } };
  stack = await HostStack.init(network, {
    project: await createHostsProject(cleanup),
    options: { system: "coordinator", target: { hosts } },
    members: 3,
  });
  await stack.setHosts(
    stack.list.map((each, index) => (index < 2 ? { ...each, roles: ["member", "load-balancer"] } : each)),
  );
  for (const { host } of stack.list) await addDeployUser(host);
  load = new Load(await importFixture("tasks"), () => [connectBalancer(0), connectBalancer(1)]);
});

after(() => cleanup.disposeAsync());

test("a busy port, a full disk and a skewed clock name their hosts, and no host is changed", async () => {
  const busy = at(0).host;
  const full = at(1).host;
  const skewed = at(2).host;
  await busy.run("systemd-run --unit=busy systemd-socket-activate --listen=2380 true");
  await full.run("mkdir /srv/data; mount -t tmpfs -o size=1m tmpfs /srv/data");
  // The hosts share the kernel's clock.
  await skewed.run(
    `printf '#!/bin/sh\\nexec /usr/bin/date -d "10 seconds" "$@"' > /usr/local/bin/date; chmod +x /usr/local/bin/date`,
  );
  for (const command of [["preview"], ["up", "--skip-preview"]]) {
    const output = await expectFailure(...command);
    assert.ok(output.includes(`host 1 (${busy.address}): port 2380 is already in use`), output);
    assert.ok(output.includes(`host 2 (${full.address}): the disk of /srv/data has 1 MiB free`), output);
    assert.match(output, /host 3 \(\S+\): its clock is \S+ s ahead/);
  }
  for (const { host } of stack.list) assert.equal(await host.run("find /etc /opt -name '*quorumkit*'"), "");
  await busy.run("systemctl stop busy");
  await full.run("umount /srv/data");
  await skewed.run("rm /usr/local/bin/date");
});

test("a wrong host key, a rejected key and an unreachable host name their hosts", async () => {
  const { knownHostsFile } = stack.network;
  const known = await readFile(knownHostsFile, "utf8");
  const [, jumpKey = ""] = /^\S+ (.*)/.exec(known) ?? [];
  const without = ({ address }: SystemdHost) => known.replace(new RegExp(`^${address} .*\n`, "m"), "");
  await at(1).host.run("mv ~deploy/.ssh ~deploy/off");
  await at(2).host.powerOff();
  await writeFile(knownHostsFile, `${without(at(0).host)}${at(0).host.address} ${jumpKey}\n`);
  const output = await expectFailure("up", "--skip-preview");
  assert.match(output, /host 1 \([^]*Host key verification failed/);
  assert.match(output, /host 2 \(.*Permission denied/);
  assert.match(output, /host 3 \([^]*(?:No route to host|timed out)/);
  await writeFile(knownHostsFile, without(jump));
  assert.match(await expectFailure("preview"), /through root@[^]*No ED25519 host key is known/);
  await appendFile(knownHostsFile, `${jump.address} ${jumpKey}\n`);
  await at(1).host.run("mv ~deploy/off ~deploy/.ssh");
  await at(2).host.powerOn();
});

test("an update that is killed during the first deployment is finished by the next one", async () => {
  await killUpdateAt(/NodeUnit \S+-2 creating/, 3_000);
  await stack.shell("pulumi up --skip-preview\npulumi preview --expect-no-changes");
  await load.write(20);
});

test("only the cluster's hosts reach the private ports, and an existing Prometheus accepts the outputs", async () => {
  const connects = async (from: SystemdHost, port: number) =>
    (await from.attempt(`timeout 3 bash -c ': > /dev/tcp/${at(0).host.address}/${port}'`)).code === 0;
  for (const port of [2379, 2380, 8443, 9090, 9101]) {
    assert.deepEqual([await connects(jump, port), await connects(at(2).host, port)], [false, true], `port ${port}`);
  }
  assert.equal(
    (await connect({ url: `https://${at(0).host.address}` })("/api/v1/kv", { headers: { authorization: "" } })).status,
    401,
  );
  await stack.shell(findCommands("monitoring", "scrapeConfig"));
  const config = { scrape_config_files: ["orders.scrape.yaml"], rule_files: ["orders.rules.yaml"] };
  await writeFile(join(stack.project.directory, "prometheus.yml"), JSON.stringify(config));
  await stack.project.run(join(await ensurePrometheus(), "promtool"), "check", "config", "prometheus.yml");
  assert.ok(
    (await readFile(join(stack.project.directory, "orders.scrape.yaml"), "utf8")).includes(
      `${at(2).host.address}:9090`,
    ),
  );
});

test("a rolling update restarts the leader last, also after it was killed halfway", async () => {
  await stack.edit({ target: { hosts: { memory_max: "2G" } } });
  const { stdout } = await stack.project.pulumi("preview");
  assert.match(stdout, /rolling update: restarts orders-1, orders-2, orders-3 one at a time/);
  assert.match(await stack.project.run("quorumkit", "preview", "--stack", "prod"), /restart one at a time while/);
  await killUpdateAt(/NodeUnit \S+-2 updating/, 1_500);
  const leader = await until("there is a leader", 180_000, async () => {
    const { body } = await connectBalancer(0)("/api/v1/cluster/leader");
    return (body as { leader: string | null }).leader ?? undefined;
  });
  assert.equal(leader, "orders-3");
  await stack.shell("pulumi up --skip-preview\npulumi preview --expect-no-changes");
  for (const { name, host } of stack.list) {
    assert.equal(await host.run(`systemctl show --value -p MemoryMax quorumkit-orders-${name}`), `${2 * 2 ** 30}\n`);
  }
  await load.verify([connectBalancer(0)]);
});

test("no request through a load balancer fails while the keys are rotated", async () => {
  const finished = new AbortController();
  const statuses = new Set<number>();
  const reading = (async () => {
    for (let turn = 0; !finished.signal.aborted; turn++) {
      await delay(200);
      // A reload closes idle connections, which clients retry.
      const read = () => connectBalancer(turn % 2)("/api/v1/kv?limit=1");
      statuses.add((await read().catch(read)).status);
    }
  })();
  await stack.shell(findCommands("key-rotation", "replace-keys")).finally(() => {
    finished.abort();
  });
  await reading;
  assert.deepEqual([...statuses], [200]);
  const trusted = await at(0).host.run("cat /etc/quorumkit/orders.load-balancer/ca.crt");
  assert.equal(trusted.trim(), (await stack.project.run("pulumi", "stack", "output", "caCertificate")).trim());
});

test("a config that the load balancer rejects fails the update, and the previous one keeps serving", async () => {
  await at(0).host.run("echo invalid > /etc/invalid.pem");
  await at(1).host.run("echo invalid > /etc/invalid.pem");
  await stack.edit({ load_balancer: { tls: { verify_peer: true, ca_file: "/etc/invalid.pem" } } });
  assert.match(
    await expectFailure("up", "--skip-preview"),
    /load-balancer.service on \S+ [^]*previous config and unit were restored/,
  );
  await stack.edit({ load_balancer: undefined });
  await until(
    "the load balancer serves",
    90_000,
    async () => (await connectBalancer(0)("/api/v1/kv")).status === 200 || undefined,
  );
});

test("the load balancers switch to the certificate that certbot's hook has installed, and back", async (t) => {
  const { certFile, keyFile } = await writeTestCertificate(folderFor(t));
  const chain = await readFile(certFile, "utf8");
  const key = await readFile(keyFile, "utf8");
  for (const { host } of [at(0), at(1)]) {
    await host.run(`cd "$(mktemp -d)"; printf %s ${shellQuote(chain)} > fullchain.pem; printf %s ${shellQuote(key)} > privkey.pem
      RENEWED_LINEAGE=$PWD sh -ec ${shellQuote(findCommands("security", "RENEWED_LINEAGE"))}`);
  }
  const options = parse(findCodeBlock("security", "yaml", "orders-tls")) as { load_balancer: { tls: object } };
  // The tests connect by address, so they leave out the server name.
  await stack.up({ load_balancer: { tls: options.load_balancer.tls } });
  for (const { host } of [at(0), at(1)]) {
    await run("curl", [
      "-sS",
      "--cacert",
      certFile,
      "--resolve",
      `localhost:443:${host.address}`,
      "https://localhost/health",
    ]);
  }
  await stack.up({ load_balancer: undefined });
});

test("a running member keeps its address, and moves to a new name with its load balancer", async () => {
  const list = stack.list;
  const added = await takeHost(["member", "load-balancer"]);
  const old = at(0);
  await stack.setHosts(list.with(0, { ...added, name: old.name }));
  assert.match(await expectFailure("preview"), /host 1 \(\S+\) still runs its member/);
  await stack.setHosts(list.with(0, added));
  const output = await stack.project.run("pulumi", "up", "--skip-preview");
  assert.match(output, /removed member orders-1/);
  assert.equal(await old.host.run("find /etc/systemd /etc/quorumkit /opt -mindepth 1 -path '*quorumkit*'"), "");
  await old.host.powerOff();
  await load.verify([connectBalancer(0)]);
});

test("after two of three hosts are lost, new hosts and `recover quorum` bring back every write", async () => {
  await Promise.all([at(0).host.powerOff(), at(2).host.powerOff()]);
  await stack.setHosts([await takeHost(["member", "load-balancer"]), at(1), await takeHost()]);
  assert.match(
    await expectFailure("up", "--skip-preview"),
    /cannot remove orders-3: the cluster has no quorum[^]*quorumkit recover/,
  );
  await stack.recoverQuorum(stack.toNode(at(1)));
  await stack.shell("pulumi up --skip-preview\npulumi preview --expect-no-changes\nquorumkit doctor --stack prod");
  await load.verify([connectBalancer(0), connectBalancer(1)]);
});

test("a destroy keeps only the data", async () => {
  await stack.shell("pulumi destroy --skip-preview");
  for (const { host } of stack.list) {
    assert.equal(
      await host.run("find /etc/systemd /etc/quorumkit /opt -mindepth 1 -path '*quorumkit*'; nft list tables"),
      "",
    );
    await host.run("test -f /srv/data/member.json");
  }
});
