/**
 * Options that cannot change while a cluster's containers exist. Without this check the update would start anyway, with
 * different certificates, empty volumes, and a network that cannot be removed because it is in use.
 */
import { BlockList, isIPv6 } from "node:net";
import { dockerName } from "../../plan/docker-host.ts";
import type { DockerHostInputs } from "../../resources/host/inputs/docker.ts";
import { migrationHint } from "../cluster/cluster-rename.ts";
import type { CheckFailure } from "../core/handler.ts";
import type { Engine, ExistingContainer } from "./engine.ts";
import { isSameEndpoint } from "./provider-endpoint.ts";

/** Compares with both the last update and the live containers, since a state from an earlier release is incomplete. */
export async function rejectMigrations(
  { subnets }: Pick<Engine, "subnets">,
  olds: { [Name in keyof DockerHostInputs]?: DockerHostInputs[Name] | undefined },
  news: DockerHostInputs,
  existing: readonly ExistingContainer[],
): Promise<CheckFailure[]> {
  const names = [olds.loneNode, ...(olds.containers ?? []).map(({ name }) => name)];
  const own = existing.filter(({ name }) => names.includes(name));
  if (olds.dockerHost !== undefined && !isSameEndpoint(olds.dockerHost, news.dockerHost) && own.length === 0) {
    const why = "containers and volumes cannot move to a different Docker host";
    return [createFailure("dockerHost", news.option, [olds.dockerHost, news.dockerHost], `${why}. ${migrationHint}`)];
  }
  if (news.cluster === undefined) return [];
  const cluster = olds.cluster ?? own.map(({ labels }) => labels["quorumkit.cluster"]).find((name) => name);
  if (cluster === undefined) return [];
  if (cluster !== news.cluster) {
    const why = "the nodes' IDs, certificates and volumes depend on it";
    return [createFailure("cluster", "name", [cluster, news.cluster], `${why}. ${migrationHint}`)];
  }
  if (olds.subnet === news.subnet) return [];
  const currentSubnets = await subnets(news.dockerHost, dockerName(news.stack, cluster));
  const { subnet } = news;
  if (
    currentSubnets === undefined ||
    (subnet !== undefined && currentSubnets.some((other) => isSameNetwork(other, subnet)))
  )
    return [];
  const why =
    `all containers use the network. ${migrationHint}, or: 1. pulumi destroy (keeps the data unless keep_data is false); ` +
    "2. set the new subnet; 3. pulumi up";
  return [
    createFailure(
      "subnet",
      "target.compose.subnet",
      [currentSubnets.join(), subnet ?? "a subnet chosen by Docker"],
      why,
    ),
  ];
}

function createFailure(property: string, option: string, [before, after]: [string, string], why: string): CheckFailure {
  return { property, reason: `${option} cannot change from ${before} to ${after} in place (migrate): ${why}` };
}

/** Returns whether two CIDR strings denote the same network. IPv6 addresses have several notations. */
function isSameNetwork(one: string, other: string): boolean {
  const [address = "", bits] = one.split("/");
  const [otherAddress = "", otherBits] = other.split("/");
  const family = (text: string) => (isIPv6(text) ? "ipv6" : "ipv4");
  if (bits !== otherBits || family(address) !== family(otherAddress)) return false;
  const block = new BlockList();
  block.addSubnet(address, Number(bits), family(address));
  return block.check(otherAddress, family(address));
}
