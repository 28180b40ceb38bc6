/** Gathers the facts about a whole cluster. */
import { parseRedundancy } from "@quorumkit/schema/internal/redundancy.ts";
import { engineOfNode, type NodeConfig, quotaOf } from "@quorumkit/schema";
import { z } from "zod";
import {
  getErrorDetail,
  type NodeApiClient,
  type RequestOutcome,
  type NodeApiRequest,
  type NodeTarget,
} from "../../../cluster/node-api-client.ts";
import {
  respondingNodes,
  type ClusterFacts,
  type Contact,
  type IntegrityFacts,
  type ObservedMember,
  type NodeFacts,
  unknownFacts,
} from "./cluster-facts.ts";
import { gatherLocal } from "./local.ts";

// The response fields that recovery reads. A node of a different release may omit some of them.

const role = z.enum(["leader", "follower", "candidate", "learner", "gateway"]);
const nullable = <Schema extends z.ZodType>(schema: Schema) => schema.nullish().transform((value) => value ?? null);
const count = nullable(z.number());

const readyResponse = z.object({
  ready: z.boolean(),
  node_id: z.string(),
  reasons: z.array(z.string()).default([]),
  waiting_for_members: z.boolean().default(false),
  leader: nullable(z.string()),
  term: count,
  started_at: z.string(),
  version: z.string(),
});

const detailedResponse = z.object({
  phase: z.string(),
  uptime_seconds: z.number(),
  reasons: z.array(z.string()).default([]),
  checks: z.array(z.object({ name: z.string(), details: z.record(z.string(), z.unknown()).optional() })).default([]),
});

const statusResponse = z.object({
  role,
  current_leader: nullable(z.string()),
  term: count,
  commit_index: count,
  last_applied: count,
  revision: count,
});

const quorumResponse = z.object({
  ok: z.boolean(),
  voters: z.int(),
  healthy: z.int(),
  needed: z.int(),
  spare: z.int(),
});

const consensusResponse = z.object({
  role,
  leader: nullable(z.string()),
  term: count,
  raft_index: count,
  applied_index: count,
  quorum: quorumResponse,
  members: z.array(
    z.object({
      node_id: z.string(),
      role: z.string(),
      leader_seen: nullable(z.string()),
      term: count,
      raft_index: count,
      applied_index: count,
      complaints: z.array(z.string()).default([]),
      error: nullable(z.string()),
    }),
  ),
});

const membersResponse = z.object({
  cluster_id: z.string(),
  members: z.array(
    z.object({
      node_id: nullable(z.string()),
      voter: z.boolean(),
      stopping: z.boolean().default(false),
      redundancy: z.unknown().optional(),
    }),
  ),
});

const resourcesResponse = z.object({
  memory: z.object({ machine_total_bytes: z.number(), machine_free_bytes: z.number() }),
  disk: nullable(z.object({ total_bytes: z.number(), free_bytes: z.number() })),
});

const databaseResponse = z.object({ size_bytes: count });

const integrityResponse = z.object({
  status: z.enum(["consistent", "divergent", "unknown"]),
  differing: z.array(z.string()),
  revision: count,
  reason: nullable(z.string()),
});

/** Gathers one node's facts. Never throws: an unreachable node is also a fact. */
async function gatherNode(asker: NodeApiClient, target: NodeTarget): Promise<NodeFacts> {
  const first = await asker.request(target, { path: "/api/v1/ready" });
  const ready = parseBody(first, readyResponse);
  const contact = toContact(first, ready !== undefined);
  const nodeId = ready?.node_id ?? target.nodeId ?? new URL(target.url).host;
  const base = { ...unknownFacts, nodeId, url: target.url, gateway: target.gateway, contact };
  if (ready === undefined) return base;
  const get = <Body>(path: string, schema: z.ZodType<Body>, peers = false) =>
    fetchParsed(asker, target, { path, peers }, schema);
  const [detailed, status, consensus, members, resources, database] = await Promise.all([
    get("/api/v1/health/detailed", detailedResponse),
    get("/api/status", statusResponse),
    get("/api/v1/consensus/state", consensusResponse),
    get("/api/v1/cluster/members", membersResponse, true),
    get("/api/health/resources", resourcesResponse),
    get("/api/health/db", databaseResponse),
  ]);
  const delay = detailed?.checks.find(({ name }) => name === "event_loop")?.details?.["mean_delay_ms"];
  const memory = resources?.memory;
  const term = consensus?.term ?? status?.term ?? ready.term;
  return {
    ...base,
    gateway: target.gateway || status?.role === "gateway",
    ready: ready.ready,
    waitingForMembers: ready.waiting_for_members,
    reasons: [...new Set([...ready.reasons, ...(detailed?.reasons ?? [])])],
    phase: detailed?.phase ?? null,
    version: ready.version,
    uptimeSeconds: detailed?.uptime_seconds ?? null,
    // A node whose etcd has not responded has no term, and reports the cluster name instead of the cluster ID.
    clusterId: (term ?? 0) > 0 ? (members?.cluster_id ?? null) : null,
    role: status?.role ?? consensus?.role ?? null,
    leader: consensus?.leader ?? status?.current_leader ?? ready.leader,
    term,
    raftIndex: consensus?.raft_index ?? status?.commit_index ?? null,
    appliedIndex: consensus?.applied_index ?? status?.last_applied ?? null,
    revision: status?.revision ?? null,
    members: toObservedMembers(consensus, members),
    quorum: consensus?.quorum ?? null,
    loopDelayMilliseconds: typeof delay === "number" ? delay : null,
    memoryFreeShare: memory === undefined ? null : memory.machine_free_bytes / memory.machine_total_bytes,
    disk:
      resources?.disk == null ? null : { freeBytes: resources.disk.free_bytes, totalBytes: resources.disk.total_bytes },
    databaseBytes: database?.size_bytes ?? null,
  };
}

function toContact(outcome: RequestOutcome, understood: boolean): Contact {
  if (outcome.kind === "silent") return outcome;
  if (understood) return { kind: "answers", milliseconds: outcome.milliseconds };
  return { kind: "refuses", detail: getErrorDetail(outcome) };
}

/** Sends a request and parses the response. Returns undefined on any failure. */
export async function fetchParsed<Body>(
  asker: NodeApiClient,
  target: NodeTarget,
  request: NodeApiRequest,
  schema: z.ZodType<Body>,
): Promise<Body | undefined> {
  return parseBody(await asker.request(target, request), schema);
}

/** Ignores the status code, because a not-ready response has the same schema. */
function parseBody<Body>(outcome: RequestOutcome, schema: z.ZodType<Body>): Body | undefined {
  return outcome.kind === "silent" ? undefined : schema.safeParse(outcome.body).data;
}

function toObservedMembers(
  consensus: z.output<typeof consensusResponse> | undefined,
  members: z.output<typeof membersResponse> | undefined,
): ObservedMember[] {
  const listed = new Map((members?.members ?? []).map((member) => [member.node_id, member]));
  return (consensus?.members ?? []).map((member) => ({
    nodeId: member.node_id,
    reachable: member.error === null,
    voter: listed.get(member.node_id)?.voter ?? member.role !== "learner",
    stopping: listed.get(member.node_id)?.stopping ?? false,
    leaderSeen: member.leader_seen,
    term: member.term,
    raftIndex: member.raft_index,
    appliedIndex: member.applied_index,
    errors: member.complaints,
    ...parseRedundancy(listed.get(member.node_id)?.redundancy),
  }));
}

interface GatherOptions {
  asker: NodeApiClient;
  /** The local node's config; undefined if only addresses were given. */
  config?: NodeConfig;
  /** The config files, which identify the node's process. */
  files?: readonly string[];
  now?: () => number;
}

/** Reading every member's whole state takes longer than the other requests. */
const integrityTimeoutMilliseconds = 10_000;

/** Queries every node and inspects this host. Never throws: failures are recorded as facts. */
export async function gatherCluster({
  asker,
  config,
  files = [],
  now = Date.now,
}: GatherOptions): Promise<ClusterFacts> {
  const [nodes, local] = await Promise.all([
    Promise.all(asker.targets.map((target) => gatherNode(asker, target))),
    config === undefined ? null : gatherLocal(config, files),
  ]);
  const isSingle = nodes.every(({ members }) => members.length < 2) && nodes.length === 1;
  const engine = config === undefined ? (isSingle ? "embedded" : "etcd") : engineOfNode(config);
  const facts: ClusterFacts = {
    at: now(),
    cluster: config?.cluster.name ?? "",
    engine,
    self: config?.node.id ?? null,
    nodes,
    local,
    integrity: null,
    quotaBytes: config === undefined || engine === "embedded" ? null : quotaOf(config),
  };
  return { ...facts, integrity: engine === "etcd" ? await fetchIntegrity(asker, respondingNodes(facts)) : null };
}

/** The members run the comparison. Prefer the leader, which is known to reach the others. */
async function fetchIntegrity(asker: NodeApiClient, nodes: readonly NodeFacts[]): Promise<IntegrityFacts | null> {
  const able = nodes.filter(({ leader, gateway }) => leader !== null && !gateway);
  const best = able.find(({ role }) => role === "leader") ?? able[0];
  const target = asker.targets.find(({ url }) => url === best?.url);
  if (target === undefined) return null;
  const request = { path: "/api/v1/cluster/integrity", timeoutMilliseconds: integrityTimeoutMilliseconds };
  return (await fetchParsed(asker, target, request, integrityResponse)) ?? null;
}
