/**
 * Hosts with real systemd and a real SSH server, built from namespaces on this host. The system's ssh reaches them over a
 * dedicated network. They have no Node.js and nothing from this project.
 * Measured (Debian 12, kernel 6.18, cgroup v1, 2 cores): 3 s from nothing until `systemctl is-system-running` reports
 * running over SSH; the root file system is built once, in 32 s. systemd 252 applies every hardening setting of the unit
 * there. Differences from a real host: the kernel, its clock and its page cache are shared, and CAP_SYS_RESOURCE is missing here.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import {
  appendFileSync,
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
import { basename, join } from "node:path";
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
  /** Returns the file that nsenter needs to run this host's programs in its network. */
  findNetworkNamespace: () => string;
  /** Kills all of its processes. Its files stay. */
  powerOff: () => Promise<void>;
  powerOn: () => Promise<void>;
  /** Powers it off, and boots its disk with a new address. */
  changeAddress: () => Promise<SystemdHost>;
  /** True from the end of its own shutdown, as after `systemctl reboot`, until `powerOff`. Only `powerOn` boots it again. */
  hasShutDown: () => boolean;
}

export interface HostNetwork extends AsyncDisposable {
  /** The address at which the hosts reach this one. */
  ownAddress: string;
  identityFile: string;
  knownHostsFile: string;
  /** @param model a host whose /opt the new one starts with, which saves the uploads */
  addHost: (model?: SystemdHost) => Promise<SystemdHost>;
}

/** An SSH tunnel. */
export interface Tunnel {
  /** For example `http://127.0.0.1:40211`. */
  address: string;
  close: () => Promise<void>;
}

/** Starts a host in its own network. `stop` removes both. */
export async function startSystemdHost(): Promise<SystemdHost & { stop: () => Promise<void> }> {
  await using cleanup = new AsyncDisposableStack();
  const host = await cleanup.use(await createHostNetwork()).addHost();
  const resources = cleanup.move();
  return { ...host, stop: () => resources.disposeAsync() };
}

export async function createHostNetwork(): Promise<HostNetwork> {
  if (process.platform !== "linux" || process.getuid?.() !== 0) {
    throw new Error(
      "a host in namespaces needs Linux and root: run the tests as root, or in a container with --privileged",
    );
  }
  await ensureDebianPackages(["openssh-client", "iproute2", "util-linux"]);
  const root = await provideHostRoot();
  await using cleanup = new AsyncDisposableStack();
  const { path } = cleanup.use(temporaryFolder());
  const files = { identityFile: join(path, "identity"), knownHostsFile: join(path, "known_hosts") };
  await createKey(files.identityFile);
  const { bridge, prefix } = await createBridge();
  cleanup.defer(async () => {
    await run("ip", ["link", "delete", bridge]);
  });
  await run("ip", ["address", "add", `${prefix}.1/24`, "dev", bridge]);
  await run("ip", ["link", "set", bridge, "up"]);
  const resources = cleanup.move();
  let last = 1;

  const addHost = async (model?: SystemdHost): Promise<SystemdHost> => {
    const address = `${prefix}.${++last}`;
    const folder = join(path, address);
    await prepare(join(folder, "machine"), address, files);
    const programs = join(path, model?.address ?? address, "machine", "upper", "opt");
    if (existsSync(programs)) await run("cp", ["-al", programs, join(folder, "machine", "upper")]);
    return startHost(folder, address);
  };

  const startHost = async (folder: string, address: string): Promise<SystemdHost> => {
    const ssh = createSshClient(address, files);
    let booted: BootedHost | undefined;
    const powerOff = async (): Promise<void> => {
      if (booted !== undefined) await kill(booted);
      booted = undefined;
    };
    const powerOn = async (): Promise<void> => {
      booted = await boot(folder, root);
      try {
        await connect(booted.pid, bridge, address);
        await waitForBoot(ssh);
      } catch (error) {
        const console = readFileSync(join(folder, "console"), "utf8").slice(-4000);
        throw new Error(`the systemd host did not start; its console:\n${console}`, { cause: error });
      }
    };
    const changeAddress = async (): Promise<SystemdHost> => {
      await powerOff();
      const next = `${prefix}.${++last}`;
      const known = readFileSync(files.knownHostsFile, "utf8").split("\n");
      appendFileSync(
        files.knownHostsFile,
        `${known.find((line) => line.startsWith(`${address} `))?.replace(address, next)}\n`,
      );
      return startHost(folder, next);
    };
    resources.defer(powerOff);
    await powerOn();
    const hasShutDown = (): boolean => booted !== undefined && hasExited(booted.unshare);
    const findNetworkNamespace = () => `/proc/${booted?.pid ?? 0}/ns/net`;
    return {
      address,
      sshPort: 22,
      ...files,
      ...ssh,
      findNetworkNamespace,
      powerOff,
      powerOn,
      hasShutDown,
      changeAddress,
    };
  };
  return { ownAddress: `${prefix}.1`, ...files, addHost, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

/** Makes a directory a mount point, also after a reboot. As with a disk, it cannot be removed, and no rename crosses it. */
export async function mountDisk(host: SystemdHost, directory: string): Promise<void> {
  const disk = `/disks/${basename(directory)}`;
  await host.run(`mkdir -p ${disk} ${directory}; echo '${disk} ${directory} none bind' >> /etc/fstab
    systemctl daemon-reload; mount ${directory}`);
}

type KeyFiles = Pick<SystemdHost, "identityFile" | "knownHostsFile">;
type SshClient = Pick<SystemdHost, "attempt" | "run" | "forward">;

interface BootedHost {
  unshare: ChildProcess;
  /** Its PID 1, as seen from the outer PID namespace. */
  pid: number;
  cgroup: string;
}

async function boot(folder: string, root: string): Promise<BootedHost> {
  const cgroup = `quorumkit-test-${randomUUID()}`;
  const work = join(folder, "machine");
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
  const pid = await until("the machine's first process", 60_000, () => {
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

function createKey(file: string): Promise<string> {
  return run("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", "", "-f", file]);
}

/** Writes the host-specific files: its hostname, its host key and the client's authorized key. */
async function prepare(work: string, address: string, { identityFile, knownHostsFile }: KeyFiles): Promise<void> {
  const etc = join(work, "upper", "etc");
  const ssh = join(work, "upper", "root", ".ssh");
  mkdirSync(join(etc, "ssh"), { recursive: true });
  mkdirSync(ssh, { recursive: true, mode: 0o700 });
  writeFileSync(join(etc, "hostname"), "systemd-host\n");
  writeFileSync(join(etc, "hosts"), "127.0.0.1 localhost systemd-host\n::1 localhost\n");
  const hostKey = join(etc, "ssh", "ssh_host_ed25519_key");
  await createKey(hostKey);
  appendFileSync(knownHostsFile, `${address} ${readFileSync(`${hostKey}.pub`, "utf8")}`);
  writeFileSync(join(ssh, "authorized_keys"), readFileSync(`${identityFile}.pub`), { mode: 0o600 });
}

/** Connects the new host to the bridge. It keeps its MAC address across reboots, as a real host does. */
async function connect(pid: number, bridge: string, address: string): Promise<void> {
  const link = `qk${pid}`;
  const mac = ["02", "00", ...address.split(".").map((part) => Number(part).toString(16))].join(":");
  await run("ip", ["link", "add", link, "type", "veth", "peer", "name", "eth0", "address", mac, "netns", String(pid)]);
  await run("ip", ["link", "set", link, "master", bridge, "up"]);
  const inside = (...args: string[]) => run("nsenter", ["--target", String(pid), "--net", "ip", ...args]);
  await inside("link", "set", "lo", "up");
  await inside("address", "add", `${address}/24`, "dev", "eth0");
  await inside("link", "set", "eth0", "up");
}

/** Picks a /24 from the range reserved for test networks (RFC 2544). The name of its bridge reserves it. */
async function createBridge(): Promise<{ bridge: string; prefix: string }> {
  const taken = Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map(({ address }) => address));
  let error = "";
  for (let third = 0; third < 256; third++) {
    const bridge = `qkhosts${third}`;
    const prefix = `198.18.${third}`;
    const mac = `02:00:00:00:${third.toString(16)}:1`;
    if (taken.includes(`${prefix}.1`)) continue;
    const { code, stderr } = await tryRun("ip", ["link", "add", "name", bridge, "address", mac, "type", "bridge"]);
    if (code === 0) return { bridge, prefix };
    error = stderr;
  }
  throw new Error(`no free network in 198.18.0.0/16: ${error}`);
}

function createSshClient(address: string, { identityFile, knownHostsFile }: KeyFiles): SshClient {
  const options = [
    "BatchMode=yes",
    "StrictHostKeyChecking=yes",
    "ConnectTimeout=15",
    `UserKnownHostsFile=${knownHostsFile}`,
  ];
  const args = [...options.flatMap((option) => ["-o", option]), "-i", identityFile, "-l", "root", address];
  return {
    attempt: (command) => tryRun("ssh", [...args, command]),
    run: (command) => run("ssh", [...args, command]),
    forward: (port) => openTunnel(args, port),
  };
}

async function waitForBoot(host: SshClient): Promise<void> {
  await until("ssh reaches the host", 180_000, async () => {
    const { code, stderr } = await host.attempt("true");
    if (code !== 0) throw new Error(stderr);
    return true;
  });
  const state = await host.attempt("systemctl is-system-running --wait");
  if (state.stdout.trim() !== "running") {
    throw new Error(`systemd is ${state.stdout.trim()}:\n${await host.run("systemctl --failed --no-pager")}`);
  }
}

async function openTunnel(args: readonly string[], port: number): Promise<Tunnel> {
  const [near = 0] = await freePorts(1);
  const forward = ["-N", "-o", "ExitOnForwardFailure=yes", "-L", `127.0.0.1:${near}:127.0.0.1:${port}`];
  const ssh = spawn("ssh", [...forward, ...args], { stdio: "ignore" });
  const exited = once(ssh, "close");
  await until(`ssh listens on port ${near}`, 60_000, () => accepts(near));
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

function hasExited({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}

async function kill({ unshare, pid, cgroup }: BootedHost): Promise<void> {
  const exited = hasExited(unshare) ? undefined : once(unshare, "close");
  // The link goes first, because a host without power does not reset its connections.
  await tryRun("ip", ["link", "delete", `qk${pid}`]);
  if (!hasExited(unshare)) await tryRun("kill", ["-s", "KILL", String(pid)]);
  await exited;
  for (const hierarchy of [
    "/sys/fs/cgroup",
    ...readdirSync("/sys/fs/cgroup").map((name) => join("/sys/fs/cgroup", name)),
  ]) {
    const group = join(hierarchy, cgroup);
    if (existsSync(group)) await until(`${group} is empty`, 60_000, () => Promise.resolve(removeGroup(group)));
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
