/** A node as a systemd unit, with the real Pulumi engine, the system's ssh, a real sshd and a real systemd. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { createProject, type Project } from "../support/pulumi-project.ts";
import { run } from "../support/command.ts";
import { createNodeClient, type NodeClient } from "../support/node-client.ts";
import { until } from "../support/until.ts";
import { startSystemdHost, type Tunnel } from "./host.ts";

const name = "remote";
const unit = "quorumkit-orders-1.service";
const unitFile = `/etc/systemd/system/${unit}`;
const configFile = "/etc/quorumkit/orders-1/node.yaml";
const token = "an-admin-token-that-is-long-enough-for-it";
const resources = new AsyncDisposableStack();
let host: Awaited<ReturnType<typeof startSystemdHost>>;
let project: Project;
let stack: Stack;
let tunnel: Tunnel;
let node: NodeClient;
let task: string;

/** A spec change, in stack file notation. */
interface Change {
  keepData?: boolean;
  monitoring?: Record<string, unknown>;
  systemd?: Record<string, unknown>;
}

function cluster({ monitoring = {}, systemd = {}, keepData = true }: Change = {}): {
  cluster: Record<string, unknown>;
} {
  return {
    cluster: {
      name: "orders",
      system: "coordinator",
      preset: "development",
      api: { port: 8080 },
      monitoring,
      security: { admin_token: { secure: encryptedToken } },
      target: {
        single_node: {
          run_on: "systemd",
          keep_data: keepData,
          start_timeout: "20s",
          systemd: {
            host: host.address,
            identity_file: host.identityFile,
            known_hosts_file: host.knownHostsFile,
            restart_delay: "1s",
            memory_max: "512M",
            ...systemd,
          },
        },
      },
    },
  };
}

let encryptedToken = "";

/** Changes the stack file and runs an update. */
async function up(change: Change = {}): Promise<string> {
  await project.write(name, cluster(change));
  const { stdout, stderr } = await stack.up({ color: "never" });
  return stdout + stderr;
}

/** Runs an update that must fail, and returns its output. */
async function failingUp(change: Change): Promise<string> {
  await project.write(name, cluster(change));
  const { code, text } = await project.pulumi("up", "--yes", "--skip-preview", "--stack", name);
  assert.notEqual(code, 0, text);
  return text;
}

/** Returns the unit's properties from systemd. */
async function show(...properties: string[]): Promise<Record<string, string>> {
  const text = await host.run(`systemctl show ${unit} --property=${properties.join(",")}`);
  const lines = text.trim().split("\n");
  return Object.fromEntries(lines.map((line) => [line.slice(0, line.indexOf("=")), line.slice(line.indexOf("=") + 1)]));
}

async function mainPid(): Promise<number> {
  const { MainPID: pid, ActiveState: state } = await show("MainPID", "ActiveState");
  assert.equal(state, "active");
  return Number(pid);
}

/** Returns the fields of /proc/PID/status. */
async function processStatus(pid: number): Promise<Record<string, string>> {
  const text = await host.run(`cat /proc/${pid}/status`);
  return Object.fromEntries(
    text.split("\n").map((line) => [line.split(":")[0] ?? "", (line.split(":")[1] ?? "").trim()]),
  );
}

before(async () => {
  host = await startSystemdHost();
  resources.defer(() => host.stop());
  project = await createProject();
  resources.defer(() => project.remove());
  tunnel = await host.forward(8080);
  resources.defer(() => tunnel.close());
  stack = await project.stack(name);
  encryptedToken = await project.encrypt(name, token);
  node = createNodeClient(tunnel.address, token);
});

after(() => resources.disposeAsync());

test("up installs and starts the node on a bare host, and it responds on the host's loopback", async () => {
  await up();
  assert.deepEqual(await show("ActiveState", "SubState", "UnitFileState", "FragmentPath", "NRestarts"), {
    ActiveState: "active",
    SubState: "running",
    UnitFileState: "enabled",
    FragmentPath: unitFile,
    NRestarts: "0",
  });
  const response = await node.ready();
  assert.equal(response.ready, true);
  assert.equal(response.node_id, "orders-1");
  assert.equal(response.config.checksum, (await stack.outputs())["configChecksum"]?.value);
  await node.put("kept", "since the first start");
  task = await node.submit({ order: 7 });
});

test("a second up changes nothing", async () => {
  const pid = await mainPid();
  const { summary } = await stack.up({ color: "never" });
  assert.deepEqual(Object.keys(summary.resourceChanges ?? {}), ["same"]);
  assert.equal(await mainPid(), pid);
});

test("systemd finds nothing wrong with the unit, and little to harden", async () => {
  const { code, stdout, stderr } = await host.attempt(`systemd-analyze verify ${unitFile}`);
  assert.deepEqual({ code, text: stdout + stderr }, { code: 0, text: "" });
  // Exposure in tenths. systemd rates 2.0 or less as OK.
  const security = await host.attempt(`systemd-analyze security --threshold=20 --no-pager ${unit}`);
  assert.equal(security.code, 0, security.stdout);
});

test("the unit has its settings and its hardening", async () => {
  const expected = {
    User: "quorumkit",
    Restart: "on-failure",
    RestartUSec: "1s",
    KillMode: "mixed",
    KillSignal: "15",
    TimeoutStopUSec: "30s",
    MemoryMax: String(512 * 1024 * 1024),
    NoNewPrivileges: "yes",
    CapabilityBoundingSet: "",
    ProtectSystem: "strict",
    ProtectHome: "yes",
    PrivateTmp: "yes",
    PrivateDevices: "yes",
    PrivateUsers: "yes",
    ProtectKernelTunables: "yes",
    ProtectKernelModules: "yes",
    ProtectControlGroups: "yes",
    ProtectProc: "invisible",
    RestrictSUIDSGID: "yes",
    RestrictNamespaces: "yes",
    LockPersonality: "yes",
    ReadWritePaths: "/var/lib/coordinator",
  };
  assert.deepEqual(await show(...Object.keys(expected)), expected);
});

test("the kernel enforces these restrictions on the node", async () => {
  const pid = await mainPid();
  const status = await processStatus(pid);
  const account = (await host.run("id -u quorumkit")).trim();
  assert.equal(status["Uid"], Array(4).fill(account).join("\t"));
  assert.notEqual(account, "0");
  for (const set of ["CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb"]) assert.equal(status[set], "0".repeat(16), set);
  assert.equal(status["NoNewPrivs"], "1");
  assert.equal(status["Seccomp"], "2", "system calls are filtered");
  // Inside the node's mount namespace, even root can write only to what the node needs.
  const inside = (command: string) => host.attempt(`nsenter --target ${pid} --mount -- sh -c '${command}'`);
  for (const directory of ["/usr", "/etc", "/opt/quorumkit", "/var"]) {
    const { code, stderr } = await inside(`touch ${directory}/probe`);
    assert.notEqual(code, 0, directory);
    assert.match(stderr, /Read-only file system/, directory);
  }
  // The systemd of Debian 13 leaves /sys itself writable for root on this host, whatever the unit says.
  assert.match(await host.run(`cat /proc/${pid}/mountinfo`), / \/proc\/sys ro,/);
  assert.equal((await inside("ls -A /root /home")).stdout.replaceAll(/\/(root|home):|\s/g, ""), "");
  assert.equal((await inside("touch /var/lib/coordinator/probe && rm /var/lib/coordinator/probe")).code, 0);
  const group = await memoryLimit(pid);
  assert.equal(group, String(512 * 1024 * 1024), "MemoryMax reaches the cgroup");
});

/** Returns the memory limit of a process's cgroup in bytes, for cgroup v1 or v2. */
async function memoryLimit(pid: number): Promise<string> {
  const find = `group=$(sed -n "s/^[0-9]*:memory://p" /proc/${pid}/cgroup)
if [ -n "$group" ]; then cat /sys/fs/cgroup/memory$group/memory.limit_in_bytes
else cat /sys/fs/cgroup$(sed -n "s/^0:://p" /proc/${pid}/cgroup)/memory.max; fi`;
  return (await host.run(find)).trim();
}

test("only the node's user can read the config, and the program is not writable", async () => {
  const stat = async (path: string) => (await host.run(`stat --format='%U:%G %a' ${path}`)).trim();
  assert.equal(await stat(configFile), "quorumkit:quorumkit 600");
  assert.equal(await stat("/etc/quorumkit/orders-1"), "root:quorumkit 750");
  assert.equal(await stat("/var/lib/coordinator"), "quorumkit:quorumkit 700");
  assert.equal(await stat("/opt/quorumkit/bin/node"), "root:root 755");
  const foreign = await host.run("find /opt/quorumkit \\( ! -user root -o -perm /022 \\) ! -type l | head -3");
  assert.equal(foreign, "");
});

test("a hot change is reloaded by the running process", async () => {
  const pid = await mainPid();
  await up({ monitoring: { log_level: "debug" } });
  assert.equal(await mainPid(), pid);
  const { config } = await node.ready();
  assert.equal(config.generation, 2);
  assert.equal(config.checksum, (await stack.outputs())["configChecksum"]?.value);
});

test("any other change restarts it and keeps all acknowledged writes", async () => {
  const pid = await mainPid();
  await up({ monitoring: { log_level: "debug", metrics_port: 9191 } });
  assert.notEqual(await mainPid(), pid);
  assert.equal((await show("NRestarts"))["NRestarts"], "0", "restarted by the update, not after a failure");
  assert.equal(await node.get("kept"), "since the first start");
  const { status, payload } = await node.task(task);
  assert.deepEqual({ status, payload }, { status: "pending", payload: { order: 7 } });
});

test("systemd restarts a killed node with all acknowledged writes", async () => {
  const pid = await mainPid();
  await node.put("last", "before the kill");
  await host.run(`kill -9 ${pid}`);
  await until("systemd has started the node again", 90_000, async () => {
    const { MainPID: now } = await show("MainPID");
    return now !== "0" && now !== String(pid) && (await node.ready()).ready ? true : undefined;
  });
  const { NRestarts: restarts } = await show("NRestarts");
  assert.equal(restarts, "1");
  assert.equal(await node.get("last"), "before the kill");
});

test("a node starts automatically once a missing file appears, regardless of earlier failures", async () => {
  await host.run(`mv ${configFile} ${configFile}.late; systemctl restart ${unit}`);
  await until("systemd has started it in vain a dozen times", 180_000, async () => {
    return Number((await show("NRestarts"))["NRestarts"]) >= 12 || undefined;
  });
  await host.run(`mv ${configFile}.late ${configFile}`);
  await until("the node is ready", 90_000, async () => (await node.ready()).ready || undefined);
  assert.equal(await node.get("last"), "before the kill");
});

test("the next up repairs a unit that was stopped and edited manually", async () => {
  const before = await host.run(`cat ${unitFile}`);
  await host.run(
    `systemctl stop ${unit}; sed -i s/NoNewPrivileges=yes/NoNewPrivileges=no/ ${unitFile}; systemctl daemon-reload`,
  );
  await up({ monitoring: { log_level: "debug", metrics_port: 9191 } });
  assert.equal(await host.run(`cat ${unitFile}`), before);
  assert.equal((await show("NoNewPrivileges"))["NoNewPrivileges"], "yes");
  assert.equal((await node.ready()).ready, true);
});

test("a wrong port, host key or client key is reported, and changes nothing", async () => {
  const pid = await mainPid();
  const wrongKey = join(project.directory, "identity");
  await run("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", wrongKey]);
  const wrongHosts = join(project.directory, "known_hosts");
  const [, kind, key] = (await run("ssh-keygen", ["-y", "-f", wrongKey])).replace(/^/, `${host.address} `).split(" ");
  writeFileSync(wrongHosts, `${host.address} ${kind ?? ""} ${key ?? ""}\n`);
  const cases: [Record<string, unknown>, RegExp][] = [
    [{ ssh_port: 2 }, /Connection refused[^]*its address and ssh_port/],
    [{ known_hosts_file: wrongHosts }, /[Hh]ost key verification failed[^]*the target's known_hosts_file/],
    [{ known_hosts_file: "/dev/null" }, /[Hh]ost key verification failed[^]*the target's known_hosts_file/],
    [{ identity_file: wrongKey }, /Permission denied[^]*the target's ssh_user and identity_file/],
  ];
  for (const [systemd, message] of cases) {
    assert.match(await failingUp({ monitoring: { metrics_port: 9292 }, systemd }), message);
  }
  assert.equal(await mainPid(), pid);
});

test("a node that cannot start reports why, and the previous node is restored", async () => {
  const before = await host.run(`cat ${configFile}`);
  await host.run(
    'systemd-run --unit=squatter --service-type=exec /opt/quorumkit/bin/node -e \'require("node:net").createServer().listen(9393,"127.0.0.1")\'',
  );
  const text = await failingUp({ monitoring: { log_level: "debug", metrics_port: 9393 } });
  await host.run("systemctl stop squatter");
  assert.match(text, /metrics on 127\.0\.0\.1:9393: the address is in use/);
  assert.equal(await host.run(`cat ${configFile}`), before);
  await until("the old node is ready", 90_000, async () => (await node.ready()).ready || undefined);
  assert.equal(await node.get("kept"), "since the first start");
});

test("a unit keeps running after a forced replacement of its resource", async () => {
  const change = { monitoring: { log_level: "debug", metrics_port: 9191 } };
  await up(change);
  const pid = await mainPid();
  const { deployment } = (await stack.exportStack()) as { deployment: { resources: { urn: string }[] } };
  const replace = deployment.resources.map(({ urn }) => urn).filter((urn) => urn.includes("NodeUnit"));
  assert.equal(replace.length, 1);
  await stack.up({ replace });
  assert.equal(await mainPid(), pid);
  assert.equal(await node.get("kept"), "since the first start");
});

test("a different host is rejected, because the node would start empty there", async () => {
  await project.write(name, cluster({ systemd: { host: "other.invalid" } }));
  const { code, text } = await project.pulumi("preview", "--stack", name);
  assert.notEqual(code, 0, text);
  assert.match(
    text,
    /host cannot change from \S+ to other\.invalid in place: the data of orders-1 is in \/var\/lib\/coord/,
  );
});

test("writes a log file in a host folder without changing the folder's permissions", async () => {
  const permissions = () => host.run("stat -c '%U %a' /var/log");
  const before = await permissions();
  await up({ monitoring: { log_file: "/var/log/orders.log" } });
  assert.equal(await permissions(), before);
  assert.match(await host.run("cat /var/log/orders.log"), /ready/);
});

test("the unit can write to a directory in /home that an option names, and to no other", async () => {
  await host.run("install -d -o quorumkit /home/logs /home/other");
  await up({ monitoring: { log_file: "/home/logs/orders.log" } });
  assert.match(await host.run("cat /home/logs/orders.log"), /ready/);
  const { stderr } = await host.attempt(`nsenter --target ${await mainPid()} --mount touch /home/other/probe`);
  assert.match(stderr, /Read-only file system/);
});

test("destroy stops, disables and removes the unit but keeps the data, which the next up reuses", async () => {
  await project.write(name, cluster());
  await stack.destroy({ color: "never" });
  assert.deepEqual(await show("LoadState", "ActiveState"), { LoadState: "not-found", ActiveState: "inactive" });
  const left = await host.attempt(
    `ls -A ${unitFile} /etc/quorumkit/orders-1 /opt/quorumkit /etc/systemd/system/multi-user.target.wants/${unit}`,
  );
  assert.equal(left.stdout, "");
  assert.equal((await host.attempt("pgrep --uid quorumkit")).stdout, "");
  assert.match(await host.run("ls -A /var/lib/coordinator"), /./);
  await up();
  assert.equal(await node.get("kept"), "since the first start");
});

test("without keep_data, destroy deletes the data, unless another node's is below it", async () => {
  const destroyWithNeighbor = async (dataDirectory: string) => {
    await host.run(
      `mkdir -p /etc/quorumkit/other; echo '  data_dir: ${dataDirectory}' > /etc/quorumkit/other/node.yaml`,
    );
    await project.write(name, cluster({ keepData: false }));
    await stack.up({ color: "never" });
    await stack.destroy({ color: "never" });
    return (await host.attempt("ls -A /var/lib/coordinator")).stdout;
  };
  assert.match(await destroyWithNeighbor("/var/lib/coordinator/other"), /store/);
  assert.equal(await destroyWithNeighbor("/var/lib/coordinator-2"), "");
});
