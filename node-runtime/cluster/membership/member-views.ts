/** Evaluates a member poll for the stop rule, the cluster's health and the readiness probe. Pure. */
import { describeRedundancyProblem, hasAllCopies } from "@quorumkit/schema/internal/redundancy.ts";
import type { MemberView } from "@quorumkit/schema/internal/stop-rule.ts";
import type { HealthCheck } from "../../common/health-check.ts";
import type { ReportingNode } from "../presence/node-table.ts";
import type { MemberReport } from "./member-status-poll.ts";
import { getMemberName } from "./members.ts";

/** A follower in a busy cluster may lag by this many entries and still count as in sync. */
const maxInFlightEntries = 1_000;

type LogPosition = Pick<MemberReport, "raftIndex">;

export function isLagging({ raftIndex }: LogPosition, members: readonly LogPosition[]): boolean {
  return raftIndex !== null && members.some((other) => (other.raftIndex ?? 0) - raftIndex > maxInFlightEntries);
}

export function toMemberViews(reports: readonly MemberReport[]): MemberView[] {
  return reports.map((report) => ({
    id: getMemberName(report.member),
    voter: !report.member.learner,
    // A member that this node cannot reach may still vote for the others.
    state: report.healthy ? "ready" : "unready",
    lagging: isLagging(report, reports),
    redundancy: report.redundancy,
  }));
}

/** The `redundancy` health check. */
export function redundancyCheck(nodes: readonly ReportingNode[]): HealthCheck {
  const problems = nodes.flatMap(({ nodeId, redundancy }) => describeRedundancyProblem(nodeId, redundancy) ?? []);
  return problems.length === 0
    ? { name: "redundancy", status: "healthy" }
    : { name: "redundancy", status: "degraded", reason: problems.join("; ") };
}

/**
 * Whether a member that lacks copies must stay in service. If all members lack some, the first one does: clients are then
 * still served, and a disruption budget still allows no eviction.
 */
export function isLastResort(nodeId: string, nodes: readonly ReportingNode[]): boolean {
  const others = nodes.filter((node) => node.nodeId !== nodeId && node.member !== null && node.status === "ready");
  return others.every((other) => !hasAllCopies(other.redundancy) && other.nodeId > nodeId);
}
