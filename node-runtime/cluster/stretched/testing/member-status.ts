/** Member status polls for tests. */
import type { Member } from "../../membership/members.ts";
import { computeQuorum } from "../../membership/quorum.ts";
import { type MemberReport, type MemberStatusPoll, toVoters } from "../../membership/member-status-poll.ts";

/** Creates a voter whose member id equals its node id. */
export function createMember(id: string): Member {
  return { id, nodeId: id, started: true, learner: false, peerUrls: [], clientUrls: [] };
}

/** Creates a poll of healthy members, with the given overrides. */
export function createPoll(members: Readonly<Record<string, Partial<MemberReport>>>): MemberStatusPoll {
  const reports = Object.entries(members).map(([id, changes]) => ({
    member: createMember(id),
    reachable: true,
    healthy: true,
    leaderId: "leader",
    term: 1,
    version: "3.6",
    raftIndex: 5_000,
    appliedIndex: 5_000,
    revision: 1,
    sizeBytes: 1,
    roundTripMilliseconds: 1,
    errors: [],
    error: null,
    ...changes,
  }));
  const quorum = computeQuorum(toVoters(reports));
  return { at: new Date(0), clusterId: "1", reports, leaderId: "leader", term: 1, quorum };
}
