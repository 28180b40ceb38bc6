/** Cluster and member status: `GET /api/v1/cluster/{status,leader,health,members}`. Served by every node. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import { z } from "zod";
import { getMemberName } from "../cluster/membership/members.ts";
import { computeFaultTolerance } from "../cluster/membership/quorum.ts";
import { problemResponses } from "../http/problem.ts";
import { type AppDeps, getCluster } from "./deps.ts";
import { consensusRole, memberResponse, toMemberResponses, quorumResponse, timestamp } from "./shared.ts";

const statusResponse = z.object({
  cluster_id: z.string(),
  cluster_name: z.string(),
  engine: z.enum(["embedded", "etcd"]),
  leader: z.string().nullable().describe("Null where the node that is asked knows of none"),
  term: z.int(),
  nodes: z.array(
    z.object({
      id: z.string(),
      status: z
        .enum(["healthy", "degraded", "unreachable", "joining", "learner", "removed"])
        .describe("healthy and degraded: it is up, and ready or not"),
      role: consensusRole,
    }),
  ),
  fault_tolerance: z.object({
    enabled: z.boolean(),
    predictive_detection: z.enum(["active", "inactive"]).describe("Whether it runs on the node that is asked"),
    self_healing: z.enum(["active", "inactive"]).describe("Whether it runs on the node that is asked"),
    redundancy_factor: z.int().describe("Copies of the state: the voters"),
    failures_tolerated: z.int().describe("Voters that may fail and leave the rest able to decide"),
  }),
});

const leaderResponse = z.object({
  leader: z.string().nullable().describe("Null where the node that is asked knows of none"),
  term: z.int(),
  address: z.string().nullable().describe("Of its API"),
  is_self: z.boolean(),
  answered_by: z.string().describe("Ask every node: two leaders of one term can't be; an older term is a stale view"),
});

const healthResponse = z.object({
  status: z.enum(["healthy", "degraded", "unhealthy"]),
  reason: z.string().nullable(),
  leader: z.string().nullable(),
  quorum: quorumResponse,
  members: z.array(
    z.object({
      node_id: z.string(),
      reachable: z.boolean(),
      healthy: z.boolean(),
      voter: z.boolean(),
      round_trip_ms: z.number().nullable(),
      complaints: z.array(z.string()).describe("What etcd says of itself: alarms, no leader"),
      error: z.string().nullable(),
    }),
  ),
  checked_at: timestamp,
});

const membersResponse = z.object({
  cluster_id: z.string(),
  leader: z.string().nullable(),
  term: z.int(),
  quorum: quorumResponse,
  members: z.array(memberResponse),
});

const tags = ["cluster"];
const statusLabels = { ready: "healthy", "not-ready": "degraded" } as const;

export function clusterRoutes(parent: FastifyInstance, deps: AppDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { nodeId, cluster: name } = deps.identity;
  app.get(
    "/api/v1/cluster/status",
    {
      schema: {
        tags,
        summary: "The cluster and its nodes",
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
        summary: "The leader, as this node sees it",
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
        summary: "Health of all members, asked now",
        response: { 200: healthResponse, ...problemResponses(503) },
      },
    },
    async () => {
      const cluster = getCluster(deps);
      const { quorum, reports, at } = await cluster.pollMembers();
      const { status, reason } = cluster.quorumCheck();
      return {
        status,
        reason: reason ?? null,
        leader: cluster.raftStatus().leader,
        quorum,
        members: reports.map(({ member, reachable, healthy, roundTripMilliseconds, complaints, error }) => ({
          ...{ node_id: getMemberName(member), reachable, healthy, voter: !member.learner },
          ...{ round_trip_ms: roundTripMilliseconds, complaints: [...complaints], error },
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
        summary: "Members of the consensus: voters and learners",
        response: { 200: membersResponse, ...problemResponses(503) },
      },
    },
    async () => {
      const cluster = getCluster(deps);
      const { quorum, reports } = await cluster.pollMembers();
      const { clusterId, leader, term } = cluster.raftStatus();
      const members = toMemberResponses(
        cluster,
        reports.map(({ member }) => member),
      );
      return { cluster_id: clusterId, leader, term, quorum, members };
    },
  );
}
