/**
 * A host with real systemd and a real SSH server, built from namespaces on this host. The system's ssh reaches it over a
 * dedicated network. It has no Node.js and nothing from this project.
 * Measured (Debian 12, kernel 6.18, cgroup v1, 2 cores): 3 s from nothing until `systemctl is-system-running` reports
 * running over SSH; the root file system is built once, in 32 s. systemd 252 applies every hardening setting of the unit
 * there. Differences from a real host: the kernel is shared, and CAP_SYS_RESOURCE is missing here.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import {
  createWriteStream,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmdirSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createConnection } from "node:net";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { tryRun, run, type CommandResult } from "../support/command.ts";
import { provideHostRoot } from "../support/debian-root.ts";
import { freePorts } from "../support/ports.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { ensureDebianPackages } from "../support/toolchain.ts";
import { until } from "../support/until.ts";

export interface SystemdHost {
  address: string;
  sshPort: number;
  /** The private key that root accepts, and the file with the host key. */
  identityFile: string;
  knownHostsFile: string;
  /** Runs a shell command as root over SSH, and does not throw on a non-zero exit code. */
  attempt: (command: string) => Promise<CommandResult>;
  /** Runs a command that must succeed, and returns its output. */
  run: (command: string) => Promise<string>;
  /** Opens a tunnel to a port that listens only on the host's loopback interface. */
  forward: (port: number) => Promise<Tunnel>;
  /** Shuts the host down and removes all of its resources. */
  stop: () => Promise<void>;
}

/** An SSH tunnel. */
export interface Tunnel {
  /** For example `http://127.0.0.1:40211`. */
  address: string;
  close: () => Promise<void>;
}

/** SIGRTMIN+3 halts systemd as PID 1. The C library reserves the first two real-time signals. */
const haltSignal = "RTMIN+3";

export async function startSystemdHost(): Promise<SystemdHost> {
  if (process.platform !== "linux" || process.getuid?.() !== 0) {
    throw new Error(
      "a host in namespaces needs Linux and root: run the tests as root, or in a container with --privileged",
    );
  }
  await ensureDebianPackages(["openssh-client", "iproute2", "util-linux"]);
  const root = await provideHostRoot();
  const folder = temporaryFolder();
  const booted = await boot(folder.path, root);
  const stop = async () => {
    await halt(booted);
    folder[Symbol.dispose]();
  };
  try {
    const address = await connect(booted.pid);
    const host = await connectSsh(folder.path, address);
    return { ...host, stop };
  } catch (error) {
    const console = readFileSync(join(folder.path, "console"), "utf8").slice(-4000);
    await stop();
    throw new Error(`the systemd host did not start; its console:\n${console}`, { cause: error });
  }
}

interface BootedHost {
  unshare: ChildProcess;
  /** Its PID 1, as seen from the outer PID namespace. */
  pid: number;
  cgroup: string;
}

async function boot(folder: string, root: string): Promise<BootedHost> {
  const cgroup = `quorumkit-test-${process.pid}`;
  const work = join(folder, "machine");
  await prepare(folder, work);
  const namespaces = ["--fork", "--pid", "--mount", "--net", "--uts", "--ipc", "--cgroup", "--kill-child=KILL"];
  const scripts = import.meta.dirname;
  // The host dies with this process, however the process exits.
  const args = ["--pdeathsig", "KILL", "sh", join(scripts, "enter.sh"), cgroup, "unshare", ...namespaces];
  const unshare = spawn("setpriv", [...args, "sh", join(scripts, "boot.sh"), work, root], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  const console = createWriteStream(join(folder, "console"));
  unshare.stdout.pipe(console, { end: false });
  unshare.stderr.pipe(console, { end: false });
  unshare.once("close", () => console.end());
  const pid = await until("the machine's first process", 10_000, () => {
    if (unshare.exitCode !== null) throw new Error(`unshare ended with ${unshare.exitCode}`);
    return Promise.resolve(findInitProcess(unshare.pid ?? 0));
  });
  return { unshare, pid, cgroup };
}

/** Finds the child in a different PID namespace. Earlier children are helpers of a script. */
function findInitProcess(parent: number): number | undefined {
  const children = readFileSync(`/proc/${parent}/task/${parent}/children`, "utf8").trim().split(" ");
  const pidNamespace = (pid: string) => readlinkSync(`/proc/${pid}/ns/pid`);
  const found = children.find((pid) => pid !== "" && pidNamespace(pid) !== pidNamespace("self"));
  return found === undefined ? undefined : Number(found);
}

/** Writes the host-specific files: its hostname, its host key and the client's authorized key. */
async function prepare(folder: string, work: string): Promise<void> {
  const etc = join(work, "upper", "etc");
  const ssh = join(work, "upper", "root", ".ssh");
  mkdirSync(join(etc, "ssh"), { recursive: true });
  mkdirSync(ssh, { recursive: true, mode: 0o700 });
  writeFileSync(join(etc, "hostname"), "systemd-host\n");
  writeFileSync(join(etc, "hosts"), "127.0.0.1 localhost systemd-host\n::1 localhost\n");
  const key = (file: string) => run("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", "", "-f", file]);
  await Promise.all([key(join(etc, "ssh", "ssh_host_ed25519_key")), key(join(folder, "identity"))]);
  writeFileSync(join(ssh, "authorized_keys"), readFileSync(join(folder, "identity.pub")), { mode: 0o600 });
}

/** Connects the new host's network to the outer network, and returns its address. */
async function connect(pid: number): Promise<string> {
  const { near, far } = freeNetwork();
  const link = `qk${pid}`;
  await run("ip", ["link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", String(pid)]);
  await run("ip", ["address", "add", `${near}/30`, "dev", link]);
  await run("ip", ["link", "set", link, "up"]);
  const inside = (...args: string[]) => run("nsenter", ["--target", String(pid), "--net", "ip", ...args]);
  await inside("link", "set", "lo", "up");
  await inside("address", "add", `${far}/30`, "dev", "eth0");
  await inside("link", "set", "eth0", "up");
  return far;
}

/** Picks two addresses for a dedicated link from the range reserved for test networks (RFC 2544). */
function freeNetwork(): { near: string; far: string } {
  const taken = new Set(
    Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map(({ address }) => address)),
  );
  for (let third = 0; third < 256; third++) {
    const near = `198.18.${third}.1`;
    if (!taken.has(near)) return { near, far: `198.18.${third}.2` };
  }
  throw new Error("no free network in 198.18.0.0/16");
}

async function connectSsh(folder: string, address: string): Promise<Omit<SystemdHost, "stop">> {
  const identityFile = join(folder, "identity");
  const knownHostsFile = join(folder, "known_hosts");
  const hostKey = readFileSync(join(folder, "machine", "upper", "etc", "ssh", "ssh_host_ed25519_key.pub"), "utf8");
  writeFileSync(knownHostsFile, `${address} ${hostKey}`);
  const options = [
    "BatchMode=yes",
    "StrictHostKeyChecking=yes",
    "ConnectTimeout=5",
    `UserKnownHostsFile=${knownHostsFile}`,
  ];
  const args = [...options.flatMap((option) => ["-o", option]), "-i", identityFile, "-l", "root", address];
  const host = {
    address,
    sshPort: 22,
    identityFile,
    knownHostsFile,
    attempt: (command: string) => tryRun("ssh", [...args, command]),
    run: (command: string) => run("ssh", [...args, command]),
    forward: (port: number) => openTunnel(args, port),
  };
  await until("ssh reaches the host", 60_000, async () => {
    const { code, stderr } = await host.attempt("true");
    if (code !== 0) throw new Error(stderr);
    return true;
  });
  const state = await host.attempt("systemctl is-system-running --wait");
  if (state.stdout.trim() !== "running") {
    throw new Error(`systemd is ${state.stdout.trim()}:\n${await host.run("systemctl --failed --no-pager")}`);
  }
  return host;
}

async function openTunnel(args: readonly string[], port: number): Promise<Tunnel> {
  const [near = 0] = await freePorts(1);
  const forward = ["-N", "-o", "ExitOnForwardFailure=yes", "-L", `127.0.0.1:${near}:127.0.0.1:${port}`];
  const ssh = spawn("ssh", [...forward, ...args], { stdio: "ignore" });
  const exited = once(ssh, "close");
  await until(`ssh listens on port ${near}`, 10_000, () => accepts(near));
  return {
    address: `http://127.0.0.1:${near}`,
    close: async () => {
      ssh.kill();
      await exited;
    },
  };
}

async function accepts(port: number): Promise<true> {
  const socket = createConnection(port, "127.0.0.1");
  await once(socket, "connect");
  socket.destroy();
  return true;
}

async function halt({ unshare, pid, cgroup }: BootedHost): Promise<void> {
  const exited = unshare.exitCode === null && unshare.signalCode === null ? once(unshare, "close") : undefined;
  await tryRun("kill", ["-s", haltSignal, String(pid)]);
  const timer = setTimeout(() => unshare.kill("SIGKILL"), 30_000);
  await exited;
  clearTimeout(timer);
  for (const hierarchy of [
    "/sys/fs/cgroup",
    ...readdirSync("/sys/fs/cgroup").map((name) => join("/sys/fs/cgroup", name)),
  ]) {
    const group = join(hierarchy, cgroup);
    if (existsSync(group)) await until(`${group} is empty`, 10_000, () => Promise.resolve(removeGroup(group)));
  }
}

/** A cgroup can be removed once its processes have exited, innermost first. */
function removeGroup(group: string): true {
  for (const name of readdirSync(group)) {
    if (statSync(join(group, name)).isDirectory()) removeGroup(join(group, name));
  }
  rmdirSync(group);
  return true;
}
