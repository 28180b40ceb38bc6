/** Cluster and member status: `GET /api/v1/cluster/{status,leader,health,members}`. Served by every node. */
import {
  clusterHealthResponse,
  consensusRole,
  leaderResponse,
  membersResponse,
} from "@quorumkit/schema/internal/node-api/cluster.ts";
import { toRedundancyReport } from "@quorumkit/schema/internal/redundancy.ts";
import * as z from "zod";
import { isLagging, redundancyCheck } from "../cluster/membership/member-views.ts";
import { getMemberName } from "../cluster/membership/members.ts";
import { computeFaultTolerance } from "../cluster/membership/quorum.ts";
import { problemResponses } from "../http/problem.ts";
import { type App, type AppDeps, getCluster } from "./deps.ts";
import { checkLimitation, worstStatus } from "./health-evaluation.ts";
import { toMemberResponses } from "./shared.ts";

const statusResponse = z.object({
  cluster_id: z.string(),
  cluster_name: z.string(),
  engine: z.enum(["embedded", "etcd"]),
  leader: z.string().nullable().describe("Null if the responding node knows of no leader"),
  term: z.int(),
  nodes: z.array(
    z.object({
      id: z.string(),
      status: z
        .enum(["healthy", "degraded", "unreachable", "joining", "learner", "removed"])
        .describe("healthy: running and ready; degraded: running but not ready"),
      role: consensusRole,
    }),
  ),
  fault_tolerance: z.object({
    enabled: z.boolean(),
    predictive_detection: z.enum(["active", "inactive"]).describe("Whether it is running on the responding node"),
    self_healing: z.enum(["active", "inactive"]).describe("Whether it is running on the responding node"),
    redundancy_factor: z.int().describe("Number of copies of the state, which is the number of voters"),
    failures_tolerated: z.int().describe("Number of voters that can fail without loss of quorum"),
  }),
});

const tags = ["cluster"];
const statusLabels = { ready: "healthy", "not-ready": "degraded" } as const;

export function clusterRoutes(app: App, deps: AppDeps): void {
  const { nodeId, cluster: name } = deps.identity;
  app.get(
    "/api/v1/cluster/status",
    {
      schema: {
        tags,
        summary: "Get the status of the cluster and its nodes",
        response: { 200: statusResponse, ...problemResponses(503) },
      },
    },
    () => {
      const cluster = getCluster(deps);
      const { clusterId, leader, term } = cluster.raftStatus();
      const voters = cluster.stats().members.voter;
      const { enabled, features } = deps.faultTolerance.settings;
      return {
        cluster_id: clusterId,
        cluster_name: name,
        engine: cluster.engine,
        leader,
        term,
        nodes: cluster.nodes().map(({ nodeId: id, status, consensusRole: role }) => ({
          id,
          status: status === "ready" || status === "not-ready" ? statusLabels[status] : status,
          role,
        })),
        fault_tolerance: {
          enabled,
          predictive_detection: features.predictive_detection ? ("active" as const) : ("inactive" as const),
          self_healing: features.self_healing ? ("active" as const) : ("inactive" as const),
          redundancy_factor: voters,
          failures_tolerated: computeFaultTolerance(voters),
        },
      };
    },
  );
  app.get(
    "/api/v1/cluster/leader",
    {
      schema: {
        tags,
        summary: "Get the leader as seen by this node",
        response: { 200: leaderResponse, ...problemResponses(503) },
      },
    },
    () => {
      const cluster = getCluster(deps);
      const { leader, term } = cluster.raftStatus();
      const address = cluster.nodes().find((entry) => entry.nodeId === leader)?.presence?.address ?? null;
      return { leader, term, address, is_self: leader === nodeId, answered_by: nodeId };
    },
  );
  app.get(
    "/api/v1/cluster/health",
    {
      schema: {
        tags,
        summary: "Check the health of all members",
        response: { 200: clusterHealthResponse, ...problemResponses(503) },
      },
    },
    async () => {
      const cluster = getCluster(deps);
      const { quorum, reports, at } = await cluster.pollMembers();
      const checks = [cluster.quorumCheck(), redundancyCheck(cluster.nodesWithRedundancy()), ...checkLimitation(deps)];
      return {
        status: worstStatus(checks),
        reason: checks.flatMap(({ reason }) => reason ?? []).join("; ") || null,
        leader: cluster.raftStatus().leader,
        quorum,
        members: reports.map(({ member, reachable, healthy, roundTripMilliseconds, errors, error, redundancy }) => ({
          node_id: getMemberName(member),
          reachable,
          healthy,
          voter: !member.learner,
          round_trip_ms: roundTripMilliseconds,
          complaints: [...errors],
          error,
          redundancy: toRedundancyReport(redundancy),
        })),
        checked_at: at.toISOString(),
      };
    },
  );
  app.get(
    "/api/v1/cluster/members",
    {
      config: { peers: true },
      schema: {
        tags,
        summary: "List the members (voters and learners)",
        response: { 200: membersResponse, ...problemResponses(503) },
      },
    },
    async () => {
      const cluster = getCluster(deps);
      const { quorum, reports } = await cluster.pollMembers();
      const { clusterId, leader, term } = cluster.raftStatus();
      const admitted = cluster.nodes().flatMap(({ nodeId: id, admission }) => (admission === null ? [] : id));
      const isManaged = deps.config.current.consensus.mode === "managed";
      const members = reports.flatMap((report) =>
        toMemberResponses(cluster, [report.member]).map((member) => ({
          ...member,
          lagging: isLagging(report, reports),
          ...(isManaged && { added_by_api: admitted.includes(getMemberName(report.member)) }),
          redundancy: toRedundancyReport(report.redundancy),
        })),
      );
      return { cluster_id: clusterId, leader, term, quorum, members };
    },
  );
}
