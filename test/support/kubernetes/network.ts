/**
 * The network of a test cluster. All its hosts are on a bridge in the control plane's host, which the real host joins
 * through one link. The real host forwards nothing, so the cluster has no outbound access. Clusters run concurrently, so
 * each gets its own networks by index, within 10.104.0.0/13 … 10.136.0.0/14, which no other test in this repository uses.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { tryRun, run } from "../command.ts";
import type { SimulatedHost } from "./simulated-host.ts";

/** How many clusters may run at once on the real host. */
const maxClusters = 8;

/** Networks and addresses of one cluster. */
export interface Addresses {
  /** The real host's link to the cluster. */
  link: string;
  /** The real host's address as seen from the cluster. */
  host: string;
  controlPlane: string;
  /** The pod CIDR of the whole cluster. */
  pods: string;
  services: string;
  /** `kubernetes.default`. */
  apiService: string;
  dnsService: string;
  loadBalancers: string;
  /** Returns a worker's address. Ordinals start at 1. */
  worker: (ordinal: number) => string;
  /** Returns a worker's pod CIDR. Ordinals start at 1. */
  podCidr: (ordinal: number) => string;
  /** Returns an address for a Service of type LoadBalancer; `number` is 1 to 254. */
  loadBalancer: (number: number) => string;
}

/** @param index from 1 to {@link maxClusters} */
export function getAddresses(index: number): Addresses {
  const second = 100 + 4 * index;
  const hosts = `10.${second}.0`;
  const services = `10.${second + 2}`;
  const loadBalancers = `10.${second + 3}.0`;
  return {
    link: `${linkPrefix}${index}`,
    host: `${hosts}.1`,
    controlPlane: `${hosts}.2`,
    pods: `10.${second + 1}.0.0/16`,
    services: `${services}.0.0/16`,
    apiService: `${services}.0.1`,
    dnsService: `${services}.0.10`,
    loadBalancers: `${loadBalancers}.0/24`,
    worker: (ordinal) => `${hosts}.${10 + ordinal}`,
    podCidr: (ordinal) => `10.${second + 1}.${ordinal}.0/24`,
    loadBalancer: (number) => `${loadBalancers}.${number}`,
  };
}

/** Name prefix of the links and cgroups of test clusters. */
export const linkPrefix = "qkk";

/** An index that is reserved until it is released or this process exits. */
interface Reservation {
  index: number;
  release: () => Promise<void>;
}

/** A previous holder may have deleted the lock file on release, which invalidates this lock. */
const hold = `[ "$(stat --dereference --format=%i /proc/self/fd/3)" = "$(stat --format=%i "$1")" ] && echo held && exec cat`;

/** Reserves the given index, or the first free one. */
export async function reserve(index?: number): Promise<Reservation> {
  const candidates = index === undefined ? Array.from({ length: maxClusters }, (_, at) => at + 1) : [index];
  for (const candidate of candidates) {
    const reservation = await tryToReserve(candidate);
    if (reservation !== undefined) return reservation;
  }
  const which = index === undefined ? `all ${maxClusters} networks` : `network ${index}`;
  throw new Error(`${which} of test clusters are in use: other tests of Kubernetes are running on this machine`);
}

async function tryToReserve(index: number): Promise<Reservation | undefined> {
  const file = join(tmpdir(), `quorumkit-kubernetes-${index}.lock`);
  const holder = spawn("flock", ["--nonblock", file, "sh", "-c", hold, "sh", file], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = once(holder, "close");
  const output = await Promise.race([once(holder.stdout, "data"), ended]);
  if (String(output[0]).trim() !== "held") return undefined;
  return {
    index,
    release: async () => {
      rmSync(file, { force: true });
      holder.stdin.end();
      await ended;
    },
  };
}

const bridge = "machines";

/** Connects the control plane's host, which has the bridge, to the network. */
export async function connectHub(hub: SimulatedHost, addresses: Addresses): Promise<void> {
  const { link } = addresses;
  await run("ip", ["link", "add", link, "type", "veth", "peer", "name", "outside", "netns", String(hub.pid)]);
  await run("ip", ["address", "add", `${addresses.host}/24`, "dev", link]);
  await run("ip", ["link", "set", link, "up"]);
  await run("ip", ["route", "replace", addresses.loadBalancers, "via", addresses.controlPlane]);
  const setUp = [
    `ip link add ${bridge} type bridge`,
    `ip address add ${addresses.controlPlane}/24 dev ${bridge}`,
    `ip link set ${bridge} up`,
    `ip link set outside master ${bridge} up`,
    // Make all load balancer addresses local, so that it can listen on them.
    `ip route add local ${addresses.loadBalancers} dev lo`,
  ];
  await hub.run(["sh", "-euc", setUp.join("\n")]);
}

/** Removes the real host's link. The kernel would do so only some time after the host at the other end has stopped. */
export async function disconnect({ link }: Addresses): Promise<void> {
  await tryRun("ip", ["link", "delete", link]);
}

/** Connects a worker with routes to all pods, and gives the hub a route to the worker's pods. */
export async function connectWorker(
  { hub, worker, ordinal, workers }: { hub: SimulatedHost; worker: SimulatedHost; ordinal: number; workers: number },
  addresses: Addresses,
): Promise<void> {
  const port = `worker${ordinal}`;
  // Do not enter the hub's pid namespace, in which the worker has no pid.
  const inHub = ["--target", String(hub.pid), "--net", "--", "ip", "link"];
  await tryRun("nsenter", [...inHub, "delete", port]);
  const peer = ["peer", "name", "eth0", "netns", String(worker.pid)];
  await run("nsenter", [...inHub, "add", port, "type", "veth", ...peer]);
  const route = (to: number) => `ip route replace ${addresses.podCidr(to)} via ${addresses.worker(to)}`;
  await hub.run(["sh", "-euc", `ip link set ${port} master ${bridge} up\n${route(ordinal)}`]);
  const others = Array.from({ length: workers }, (_, at) => at + 1).filter((other) => other !== ordinal);
  const setUp = [
    `ip address add ${addresses.worker(ordinal)}/24 dev eth0`,
    "ip link set eth0 up",
    // kube-proxy redirects Service addresses, but without a route nothing would be sent.
    `ip route add ${addresses.services} dev eth0`,
    ...others.map(route),
    // Pods see each other's addresses; other destinations see the worker's address.
    `iptables -t nat -A POSTROUTING -s ${addresses.podCidr(ordinal)} ! -d ${addresses.pods} -j MASQUERADE`,
  ];
  await worker.run(["sh", "-euc", setUp.join("\n")]);
}
