/**
 * A virtual network: each host is a network namespace with one address, attached to a bridge in a further namespace. The
 * only change to the real host's network is one link through which the tests reach the hosts, so partitions between hosts
 * never affect the tests' access. Needs root.
 */
import { networkInterfaces } from "node:os";
import { tryRun, run } from "../support/command.ts";
import { ensureDebianPackages } from "../support/toolchain.ts";

const prefix = "qkf";

export interface Host {
  /** For `ip netns exec`. */
  namespace: string;
  address: string;
}

let createdCount = 0;

export class Network {
  readonly hosts: readonly Host[];
  readonly #hub: string;

  private constructor(hub: string, hosts: readonly Host[]) {
    this.#hub = hub;
    this.hosts = hosts;
  }

  /** Creates a network of `count` hosts. */
  static async create(count: number): Promise<Network> {
    if (process.getuid?.() !== 0)
      throw new Error("the fault tests make network namespaces, which needs root: use sudo");
    await ensureDebianPackages(["iproute2", "iptables"]);
    await removeLeftovers();
    createdCount += 1;
    const name = `${prefix}-${process.pid}-${createdCount}`;
    const base = freeSubnet();
    const hub = `${name}-hub`;
    const hosts = Array.from({ length: count }, (_, index) => ({
      namespace: `${name}-${index + 1}`,
      address: `${base}.${11 + index}`,
    }));
    const network = new Network(hub, hosts);
    try {
      await network.#build(`${prefix}${process.pid % 1_000_000}x${createdCount}`, base);
    } catch (error) {
      await network.remove();
      throw error;
    }
    return network;
  }

  async #build(link: string, base: string): Promise<void> {
    await ip("netns", "add", this.#hub);
    await ip("-netns", this.#hub, "link", "add", "bridge", "type", "bridge");
    await ip("-netns", this.#hub, "link", "set", "bridge", "up");
    await ip("link", "add", link, "type", "veth", "peer", "name", "tests", "netns", this.#hub);
    await ip("-netns", this.#hub, "link", "set", "tests", "master", "bridge", "up");
    await ip("address", "add", `${base}.1/24`, "dev", link);
    await ip("link", "set", link, "up");
    for (const [index, { namespace, address }] of this.hosts.entries()) {
      const port = `host${index + 1}`;
      await ip("netns", "add", namespace);
      await ip("-netns", this.#hub, "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", namespace);
      await ip("-netns", this.#hub, "link", "set", port, "master", "bridge", "up");
      await ip("-netns", namespace, "address", "add", `${address}/24`, "dev", "eth0");
      await ip("-netns", namespace, "link", "set", "eth0", "up");
      await ip("-netns", namespace, "link", "set", "lo", "up");
    }
  }

  /** Drops all packets from one host to another. The opposite direction still works. */
  async dropTraffic(from: Host, to: Host): Promise<void> {
    await runOnHost(to, "iptables", "--wait", "--append", "INPUT", "--source", from.address, "--jump", "DROP");
  }

  /** Removes all drop rules. */
  async heal(): Promise<void> {
    await Promise.all(this.hosts.map((host) => runOnHost(host, "iptables", "--wait", "--flush", "INPUT")));
  }

  /** Removes the network and kills all processes in it. */
  async remove(): Promise<void> {
    for (const name of [...this.hosts.map(({ namespace }) => namespace), this.#hub]) await removeNamespace(name);
  }
}

/** Returns a host's pids in ascending order. */
export async function listHostPids(host: Host): Promise<number[]> {
  const text = await ip("netns", "pids", host.namespace);
  return text
    .split("\n")
    .filter((line) => line !== "")
    .map(Number)
    .sort((a, b) => a - b);
}

function ip(...args: string[]): Promise<string> {
  return run("ip", args);
}

export function runOnHost(host: Host, ...command: string[]): Promise<string> {
  return ip("netns", "exec", host.namespace, ...command);
}

/** Subnets that this process has allocated, since a second network may be created before the first has its link. */
const allocatedSubnets = new Set<string>();

/** Returns the first three octets of a /24 that no local interface uses. */
function freeSubnet(): string {
  const taken = Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .map(({ address }) => address);
  for (let third = 0; third < 256; third += 1) {
    const base = `10.231.${(process.pid + third) % 256}`;
    if (allocatedSubnets.has(base) || taken.some((address) => address.startsWith(`${base}.`))) continue;
    allocatedSubnets.add(base);
    return base;
  }
  throw new Error("every network of 10.231.0.0/16 is in use on this machine");
}

async function namespaces(): Promise<string[]> {
  const text = await ip("netns", "list");
  return text.split("\n").flatMap((line) => line.split(" ")[0] || []);
}

async function removeNamespace(name: string): Promise<void> {
  if (!(await namespaces()).includes(name)) return;
  for (const pid of await listHostPids({ namespace: name, address: "" })) kill(pid);
  await tryRun("ip", ["netns", "delete", name]);
}

/** Removes namespaces left behind by killed test runs. */
async function removeLeftovers(): Promise<void> {
  for (const name of await namespaces()) {
    const owner = new RegExp(`^${prefix}-(\\d+)-`).exec(name)?.[1];
    if (owner !== undefined && !isRunning(Number(owner))) await removeNamespace(name);
  }
}

function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // It has already exited.
  }
}
