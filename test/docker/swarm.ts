/** A swarm of one host that only this host can reach. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, isIPv4, type Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import { type Docker, insertFirewallRule } from "../support/docker.ts";
import { freePorts } from "../support/ports.ts";

/** The `http_port` that a stack needs for {@link forwardBalancer}. It is MAIF's default. */
export const balancerPort = 8000;

/** Not the default, which other overlay networks may use. It is fixed, because Docker leaves firewall rules for each port behind. */
const dataPort = "14789";

/** Creates the swarm, unless the daemon is in one. */
export async function ensureSwarm({ docker }: Docker, resources: AsyncDisposableStack): Promise<void> {
  if ((await docker("info", "--format", "{{.Swarm.LocalNodeState}}")).trim() !== "inactive") return;
  // The kernel binds the overlay network's port to all addresses.
  resources.defer(await insertFirewallRule(["INPUT", "!", "-i", "lo", "-p", "udp", "--dport", dataPort, "-j", "DROP"]));
  const address = `127.0.0.1:${(await freePorts(1)).join("")}`;
  await docker("swarm", "init", "--advertise-addr", address, "--listen-addr", address, "--data-path-port", dataPort);
  resources.defer(async () => {
    await docker("swarm", "leave", "--force");
  });
}

/** Runs the commands that `compose-file --swarm --json` lists in `before`, with this host in place of every machine. */
export async function labelHost({ docker }: Docker, printed: string): Promise<void> {
  const host = (await docker("info", "--format", "{{.Swarm.NodeID}}")).trim();
  for (const command of (JSON.parse(printed) as { before: string[] }).before)
    await docker(...command.replace("MACHINE", host).split(" ").slice(1));
}

/** Swarm cannot publish a port on localhost only, so this forwards one to the load balancer's bridge address. */
export async function forwardBalancer(
  { docker }: Docker,
  stack: string,
  resources: AsyncDisposableStack,
): Promise<string> {
  // An update can replace the container, so each connection looks it up.
  const forward = async (client: Socket): Promise<void> => {
    const id = (await docker("ps", "--quiet", "--no-trunc", "--filter", `name=${stack}_load-balancer`)).trim();
    const format = `{{(index .Containers "${id}").IPv4Address}}`;
    const [address] = (await docker("network", "inspect", "--format", format, "docker_gwbridge")).split("/");
    assert.ok(address !== undefined && isIPv4(address), "the load balancer is not running");
    await pipeline(client, connect(balancerPort, address), client);
  };
  const server = createServer((client) => {
    client.on("error", () => undefined);
    forward(client).catch(() => client.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  resources.defer(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
