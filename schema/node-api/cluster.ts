/** The responses about the whole cluster that the routes share with their clients. */
import * as z from "zod";
import { parseRedundancy, redundancyReport } from "../redundancy.ts";

export const nodeStatus = z
  .enum(["ready", "not-ready", "unreachable", "joining", "learner", "removed"])
  .describe(
    "joining: added but not started; learner: catching up without a vote; removed: running but no longer a member",
  );

export const consensusRole = z.enum(["leader", "follower", "learner", "gateway", "none"]);

export const quorumResponse = z.object({
  ok: z.boolean().describe("True if the healthy voters form a quorum"),
  voters: z.int(),
  healthy: z.int(),
  needed: z.int(),
  spare: z.int().describe("Number of additional voters that can fail without loss of quorum"),
});

export const redundancyResponse = redundancyReport
  .optional()
  .describe("The member's share of the data outside the Raft log. Absent if the system has no such data");

export const memberResponse = z.object({
  node_id: z.string().nullable().describe("Null for a member that has not started"),
  member_id: z.string().describe("Member ID as shown by etcdctl"),
  status: nodeStatus,
  role: consensusRole,
  voter: z.boolean(),
  stopping: z.boolean().describe("True if the node has announced that it is about to stop (announce-stop)"),
  peer_urls: z.array(z.string()),
  client_urls: z.array(z.string()),
});

export const membersResponse = z.object({
  cluster_id: z.string(),
  leader: z.string().nullable(),
  term: z.int(),
  quorum: quorumResponse,
  members: z.array(
    memberResponse.extend({
      lagging: z.boolean().describe("True if it is far behind the leader's log"),
      added_by_api: z
        .boolean()
        .optional()
        .describe("True if add-node or replace-node has admitted it. Absent with an external etcd"),
      redundancy: redundancyResponse,
    }),
  ),
});

/** Reads the member list of any release. Earlier ones omit `stopping` and `lagging`, and later ones may add a status. */
export const memberListSchema = membersResponse.pick({ cluster_id: true, leader: true }).extend({
  members: z.array(
    memberResponse
      .pick({ node_id: true, voter: true })
      .extend({
        status: z.string(),
        stopping: z.boolean().default(false),
        lagging: z.boolean().default(false),
        added_by_api: z.boolean().optional(),
        redundancy: z.unknown().optional(),
      })
      .transform(({ redundancy, ...member }) => ({ ...member, ...parseRedundancy(redundancy) })),
  ),
});

export const leaderResponse = z.object({
  leader: z.string().nullable().describe("Null if the responding node knows of no leader"),
  term: z.int(),
  address: z.string().nullable().describe("The leader's API address"),
  is_self: z.boolean(),
  answered_by: z
    .string()
    .describe(
      "The responding node. When you compare nodes, a term has at most one leader, and an older term indicates a stale view",
    ),
});

export const clusterHealthResponse = z.object({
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
      complaints: z.array(z.string()).describe("Errors that etcd reports, such as alarms or a missing leader"),
      error: z.string().nullable(),
      redundancy: redundancyResponse,
    }),
  ),
  checked_at: z.iso.datetime(),
});

export const consensusResponse = z.object({
  engine: z.enum(["embedded", "etcd"]),
  node_id: z.string(),
  role: z.enum(["leader", "follower", "candidate", "learner", "gateway"]),
  leader: z.string().nullable(),
  term: z.int(),
  raft_index: z.int().nullable(),
  applied_index: z.int().nullable(),
  quorum: quorumResponse,
  members: z.array(
    z.object({
      node_id: z.string(),
      member_id: z.string(),
      role: consensusRole,
      leader_seen: z.string().nullable().describe("The leader as seen by this member"),
      term: z.int().nullable(),
      raft_index: z.int().nullable(),
      applied_index: z.int().nullable(),
      version: z.string().nullable().describe("etcd version"),
      complaints: z.array(z.string()),
      error: z.string().nullable(),
    }),
  ),
});

export const replicationResponse = z.object({
  leader: z.string().nullable(),
  term: z.int(),
  in_sync: z.boolean().describe("True if every member has caught up with the leader, apart from entries in flight"),
  members: z.array(
    z.object({
      node_id: z.string(),
      role: consensusRole,
      state: z.enum(["in-sync", "catching-up", "unreachable", "joining"]),
      raft_index: z.int().nullable(),
      applied_index: z.int().nullable(),
      lag_entries: z.int().nullable().describe("Number of log entries that the member lags behind"),
      revision: z.int().nullable(),
      size_bytes: z.int().nullable(),
    }),
  ),
});

export const checksumResponse = z.object({
  checksum: z
    .string()
    .describe("etcd's HashKV, or a digest of all live keys. Members with the same state have the same checksum"),
  revision: z.int().describe("Revision at which the checksum was computed"),
  node_id: z.string(),
  engine: z.string().describe("The store type. Only checksums of the same type are comparable"),
});

export const integrityResponse = z.object({
  status: z.enum(["consistent", "divergent", "unknown"]),
  reason: z.string().nullable(),
  checked_at: z.iso.datetime(),
  revision: z.int().nullable().describe("Revision at which the members were compared"),
  differing: z.array(z.string()).describe("Nodes whose state differs from the majority"),
  members: z.array(
    z.object({
      node_id: z.string(),
      state: z
        .enum(["equal", "different", "incomparable", "unreachable", "learner", "not-started"])
        .describe("incomparable: the member retains a different history; learner: etcd learners do not report a hash"),
      hash: z.string().nullable().describe("etcd's HashKV, hexadecimal"),
      compact_revision: z.int().nullable(),
      error: z.string().nullable(),
    }),
  ),
});

export const nodesResponse = z.object({
  nodes: z.array(
    z.object({
      node_id: z.string(),
      name: z.string(),
      role: z.string(),
      leader: z.boolean(),
      self: z.boolean(),
      address: z.string(),
      region: z.string().nullable(),
      zone: z.string().nullable(),
      rack: z.string().nullable(),
      labels: z.record(z.string(), z.string()),
      version: z.string(),
      peer_id: z.string().nullable().describe("libp2p peer ID. Null if libp2p is disabled or the node is down"),
      p2p_addresses: z.array(z.string()),
      status: nodeStatus,
      consensus_role: consensusRole,
      member_id: z.string().nullable().describe("Member ID as shown by etcdctl. Null if the node is not a member"),
      started_at: z.iso.datetime().nullable(),
    }),
  ),
});
