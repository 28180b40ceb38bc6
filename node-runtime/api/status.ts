/** Node status, node list and version: `/api/status`, `/api/v1/nodes`, `/api/v1/version`. */
import { statusResponse, versionResponse } from "@quorumkit/schema/internal/node-api/node.ts";
import { nodesResponse } from "@quorumkit/schema/internal/node-api/cluster.ts";
import * as z from "zod";
import { formatEtcdId } from "../cluster/membership/members.ts";
import type { NodeEntry } from "../cluster/presence/node-table.ts";
import { problemResponses } from "../http/problem.ts";
import { type App, type AppDeps, getCluster } from "./deps.ts";
import { evaluateReadiness } from "./health-evaluation.ts";
import { getWorkloadActivity, uptimeSeconds } from "./shared.ts";

const tags = ["status"];

export function statusRoutes(app: App, deps: AppDeps): void {
  const { identity, state, store } = deps;
  const emulated = deps.slot.workload.emulation?.status ?? {};
  const emulatedField = z.unknown().describe("For the clients of the server that this system emulates");
  const emulatedShape: object = Object.fromEntries(Object.keys(emulated).map((name) => [name, emulatedField]));
  app.get(
    "/api/status",
    {
      schema: {
        tags,
        summary: "Get the node's status and its role in the cluster",
        description: "A single node is always the leader. Its term is the number of starts with this data directory.",
        response: { 200: statusResponse.extend(emulatedShape), ...problemResponses(503) },
      },
    },
    async () => {
      const [{ ready }, { revision, engine }] = await Promise.all([evaluateReadiness(deps), store.status()]);
      const cluster = getCluster(deps);
      const { role, leader, term, raftIndex, appliedIndex } = cluster.raftStatus();
      return {
        node_id: identity.nodeId,
        name: deps.config.current.node.name ?? identity.nodeId,
        system: identity.system,
        cluster: identity.cluster,
        version: identity.version,
        phase: state.phase,
        ready,
        role,
        current_leader: leader,
        term,
        commit_index: raftIndex ?? revision,
        last_applied: appliedIndex ?? revision,
        revision,
        engine,
        members: cluster.nodes().map((entry) => ({
          node_id: entry.nodeId,
          role: getNodeRole(entry),
          self: entry.nodeId === identity.nodeId,
          consensus_role: entry.consensusRole,
          status: entry.status,
        })),
        started_at: identity.startedAt.toISOString(),
        uptime_seconds: uptimeSeconds(deps),
        activity: await getWorkloadActivity(deps),
        ...emulated,
      };
    },
  );
  app.get(
    "/api/v1/nodes",
    {
      schema: {
        tags,
        summary: "List the cluster's nodes, this one first",
        response: { 200: nodesResponse, ...problemResponses(503) },
      },
    },
    () => ({
      nodes: getCluster(deps)
        .nodes()
        .map((entry) => nodeBody(entry, identity.nodeId)),
    }),
  );
  app.get(
    "/api/v1/version",
    {
      config: { always: true, access: "public" },
      schema: { tags, summary: "Get version information", response: { 200: versionResponse } },
    },
    () => ({ version: identity.version, node: process.versions.node, sqlite: process.versions["sqlite"] ?? "unknown" }),
  );
}

function nodeBody(entry: NodeEntry, selfId: string): z.input<typeof nodesResponse>["nodes"][number] {
  const { nodeId, presence, member, status, consensusRole } = entry;
  return {
    node_id: nodeId,
    name: presence?.name ?? nodeId,
    role: getNodeRole(entry),
    leader: consensusRole === "leader",
    self: nodeId === selfId,
    address: presence?.address ?? entry.admission?.address ?? "",
    region: presence?.region ?? null,
    zone: presence?.zone ?? null,
    rack: presence?.rack ?? null,
    labels: presence?.labels ?? {},
    version: presence?.version ?? "",
    peer_id: presence?.peer_id ?? null,
    p2p_addresses: presence?.p2p_addresses ?? [],
    status,
    consensus_role: consensusRole,
    member_id: member === null || member.clientUrls.length === 0 ? null : formatEtcdId(member.id),
    started_at: presence?.started_at ?? null,
  };
}

function getNodeRole({ presence, admission }: NodeEntry): "member" | "gateway" {
  return presence?.role ?? admission?.role ?? "member";
}
