/** Routes for the progress of each member: consensus state, replication lag and joins in progress. */
import { consensusResponse, consensusRole, replicationResponse } from "@quorumkit/schema/internal/node-api/cluster.ts";
import { hasAllCopies } from "@quorumkit/schema/internal/redundancy.ts";
import * as z from "zod";
import { isLagging } from "../cluster/membership/member-views.ts";
import { computeRaftLag } from "../cluster/stats.ts";
import { type Member, getMemberName, formatEtcdId } from "../cluster/membership/members.ts";
import type { MemberReport, MemberStatusPoll } from "../cluster/membership/member-status-poll.ts";
import { problemResponses } from "../http/problem.ts";
import { type App, type AppDeps, getCluster } from "./deps.ts";

const migrationResponse = z.object({
  state: z.enum(["idle", "running"]),
  detail: z.string(),
  migrations: z.array(
    z.object({
      node_id: z.string(),
      kind: z.enum(["join", "replace"]),
      state: z.enum(["joining", "catching-up", "unreachable", "in-sync"]),
      replaces: z.string().nullable(),
      lag_entries: z.int().nullable(),
    }),
  ),
});

export function consensusRoutes(app: App, deps: AppDeps): void {
  app.get(
    "/api/v1/consensus/state",
    {
      schema: {
        tags: ["cluster"],
        summary: "Get the Raft state of all members",
        response: { 200: consensusResponse, ...problemResponses(503) },
      },
    },
    async () => {
      const cluster = getCluster(deps);
      const poll = await cluster.pollMembers();
      const { role, leader, term, raftIndex, appliedIndex } = cluster.raftStatus();
      const nameById = new Map(poll.reports.map(({ member }) => [member.id, getMemberName(member)]));
      return {
        engine: cluster.engine,
        node_id: deps.identity.nodeId,
        role,
        leader,
        term,
        raft_index: raftIndex,
        applied_index: appliedIndex,
        quorum: poll.quorum,
        members: poll.reports.map(({ member, leaderId, ...report }) => ({
          node_id: getMemberName(member),
          member_id: formatEtcdId(member.id),
          role: getRole(member, poll),
          leader_seen: leaderId === null ? null : (nameById.get(leaderId) ?? formatEtcdId(leaderId)),
          term: report.term,
          raft_index: report.raftIndex,
          applied_index: report.appliedIndex,
          version: report.version,
          complaints: [...report.errors],
          error: report.error,
        })),
      };
    },
  );
  app.get(
    "/api/v1/cluster/replication",
    {
      schema: {
        tags: ["cluster"],
        summary: "Get the replication progress of each member",
        response: { 200: replicationResponse, ...problemResponses(503) },
      },
    },
    async () => {
      const cluster = getCluster(deps);
      const poll = await cluster.pollMembers();
      const { leader, term } = cluster.raftStatus();
      const members = poll.reports.map((report) => ({
        node_id: getMemberName(report.member),
        role: getRole(report.member, poll),
        state: replicationState(report, poll),
        raft_index: report.raftIndex,
        applied_index: report.appliedIndex,
        lag_entries: computeRaftLag(poll, report.raftIndex),
        revision: report.revision,
        size_bytes: report.sizeBytes,
      }));
      return { leader, term, in_sync: members.every(({ state }) => state === "in-sync"), members };
    },
  );
  app.get(
    "/admin/cluster/migration-status",
    {
      schema: {
        tags: ["admin"],
        summary: "Get the status of data transfers between members",
        description:
          "`migrations` lists the joining members. The state is also `running` while replicas of shards move.",
        response: { 200: migrationResponse, ...problemResponses(401, 403, 503) },
      },
    },
    async () => {
      const cluster = getCluster(deps);
      const poll = await cluster.pollMembers();
      const reports = new Map(poll.reports.map((report) => [report.member.id, report]));
      const migrations = cluster.nodes().flatMap(({ nodeId, status, member, admission }) => {
        const report = member === null ? undefined : reports.get(member.id);
        const replaces = admission?.replaces ?? null;
        if (status !== "joining" && status !== "learner" && replaces === null) return [];
        return {
          node_id: nodeId,
          kind: replaces === null ? ("join" as const) : ("replace" as const),
          state: report === undefined ? ("joining" as const) : replicationState(report, poll),
          replaces,
          lag_entries: computeRaftLag(poll, report?.raftIndex ?? null),
        };
      });
      const pendingMoves = (await deps.slot.workload.shards?.())?.pendingMoves ?? 0;
      const [state, detail] =
        migrations.length > 0
          ? ([
              "running",
              "joining nodes are copying the state from the leader, and become voters when they have caught up",
            ] as const)
          : pendingMoves > 0
            ? (["running", `${pendingMoves} shard replicas still have to be copied, moved or removed`] as const)
            : (["idle", "no data is being moved"] as const);
      return { state, detail, migrations };
    },
  );
}

function replicationState(report: MemberReport, poll: MemberStatusPoll) {
  if (!report.member.started) return "joining" as const;
  if (!report.reachable) return "unreachable" as const;
  const behind = isLagging(report, poll.reports) || !hasAllCopies(report.redundancy);
  return behind || report.member.learner ? ("catching-up" as const) : ("in-sync" as const);
}

function getRole(member: Member, poll: MemberStatusPoll): z.output<typeof consensusRole> {
  if (member.learner) return "learner";
  return member.id === poll.leaderId ? "leader" : "follower";
}
