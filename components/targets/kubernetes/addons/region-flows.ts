/** The allowed network flows between regions. Pure. */
import { regionsWithData, witnessesOf } from "@quorumkit/schema";
import { peerPurposes, nodeComponents, nodePorts } from "../common.ts";
import type { Layout } from "../object.ts";
import { getUrlPort } from "./destinations.ts";
import type { Flow, FlowPeer } from "./flows.ts";
import { publicPorts } from "./public-service.ts";

/**
 * Empty for a single region. A region's own networks are included, because its pods may reach each other through a load
 * balancer.
 */
export function regionFlows(layout: Layout): Flow[] {
  return [...voterFlows(layout), ...standbyFlows(layout)];
}

function toNetworkPeer(regions: readonly { networks: readonly string[] }[]): FlowPeer {
  return { networks: regions.flatMap(({ networks }) => networks) };
}

function voterFlows(layout: Layout): Flow[] {
  const { spec, part } = layout;
  if (part === undefined || part.voters.length === 0) return [];
  const { list } = spec.regions;
  const voters = toNetworkPeer(list.filter(({ name }) => part.voters.some(({ region }) => region === name)));
  const members: FlowPeer = { pods: ["node"] };
  const ports = nodePorts(layout, "node", peerPurposes).map((port) => ({ port }));
  return [
    {
      name: "voters-in",
      description: "members in other regions reach this region's members",
      from: [voters],
      to: members,
      ports,
    },
    {
      name: "voters-out",
      description: "members reach the members in other regions",
      from: [members],
      to: voters,
      ports,
    },
  ];
}

/** Replaces the client flows if the part is a witness, because only data nodes query it. */
export function witnessClientFlows(layout: Layout): Flow[] | undefined {
  const { spec, part } = layout;
  if (part === undefined || part.multiRegion !== undefined) return undefined;
  return [
    {
      name: "clients",
      description: "nodes in all regions ask the witness which region is the primary",
      from: [toNetworkPeer(regionsWithData(spec.regions)), { nodesOf: part.keys.name }],
      to: { pods: ["node"] },
      ports: nodePorts(layout, "node", ["api-tls"]).map((port) => ({ port })),
    },
  ];
}

function standbyFlows(layout: Layout): Flow[] {
  const { spec, part } = layout;
  if (part?.witnesses === undefined) return [];
  const from: FlowPeer[] = [{ pods: nodeComponents(layout) }];
  const { port, name } = part.witnesses;
  const withData = regionsWithData(spec.regions);
  const endpointPorts = new Set(
    withData.flatMap(({ endpoint }) => (endpoint === undefined ? [] : getUrlPort(endpoint))),
  );
  const witnessFlow = { description: "nodes ask the witnesses which region is the primary", from, ports: [{ port }] };
  return [
    { ...witnessFlow, name: "witnesses", to: toNetworkPeer(witnessesOf(spec.regions)) },
    ...(name === undefined ? [] : [{ ...witnessFlow, name: "own-witness", to: { nodesOf: name } }]),
    {
      name: "regions-out",
      description: "nodes reach the regions' endpoints",
      from,
      // Policies cannot match host names, and a public endpoint may have any address.
      to: withData.some(({ exposure }) => exposure === "public") ? { anywhere: true } : toNetworkPeer(withData),
      ports: [...endpointPorts].map((number) => ({ port: number })),
    },
    {
      name: "regions-in",
      description: "other regions reach the load balancer, regardless of which clients are allowed",
      from: [toNetworkPeer(withData)],
      to: { pods: ["load-balancer"] },
      ports: publicPorts(layout).map(({ number }) => ({ port: number })),
    },
  ];
}
