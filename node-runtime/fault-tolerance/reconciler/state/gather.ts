/** Gathers the facts about a whole cluster. */
import { setTimeout as delay } from "node:timers/promises";
import { consensusResponse, integrityResponse, memberListSchema } from "@quorumkit/schema/internal/node-api/cluster.ts";
import {
  checkListSchema,
  dbResponse,
  detailedResponse,
  readyResponse,
  resourcesResponse,
  statusResponse,
} from "@quorumkit/schema/internal/node-api/node.ts";
import { engineOfNode, type NodeConfig, quotaOf } from "@quorumkit/schema";
import * as z from "zod";
import {
  getErrorDetail,
  type NodeApiClient,
  type RequestOutcome,
  type NodeApiRequest,
  type NodeTarget,
} from "../../../cluster/node-api-client.ts";
import { diagnose, type Diagnosis } from "../diagnosis/diagnosis.ts";
import type { LocalNode } from "../actions/local-node.ts";
import {
  respondingNodes,
  type ClusterFacts,
  type Contact,
  type ObservedMember,
  type NodeFacts,
  unknownFacts,
} from "./cluster-facts.ts";
import { gatherLocal } from "./local.ts";

// Only the fields that recovery reads are parsed, because a node of a different release may omit others.
const readyFields = readyResponse.pick({
  ready: true,
  node_id: true,
  reasons: true,
  waiting_for_members: true,
  leader: true,
  term: true,
});
const detailedFields = detailedResponse
  .pick({ phase: true, uptime_seconds: true, reasons: true })
  .extend({ checks: checkListSchema });
const statusFields = statusResponse.pick({
  role: true,
  current_leader: true,
  term: true,
  commit_index: true,
  revision: true,
});
const consensusFields = consensusResponse.omit({ engine: true }).extend({
  members: z.array(consensusResponse.shape.members.element.extend({ role: z.string() })),
});
const integrityFields = integrityResponse.pick({ status: true, differing: true, revision: true, reason: true });

/** Gathers one node's facts. Never throws: an unreachable node is also a fact. */
async function gatherNode(client: NodeApiClient, target: NodeTarget): Promise<NodeFacts> {
  const first = await client.request(target, { path: "/api/v1/ready" });
  const ready = parseBody(first, readyFields);
  const contact = toContact(first, ready !== undefined);
  const nodeId = ready?.node_id ?? target.nodeId ?? new URL(target.url).host;
  const base = { ...unknownFacts, nodeId, url: target.url, gateway: target.gateway, contact };
  if (ready === undefined) return base;
  const get = <Body>(path: string, schema: z.ZodType<Body>, peers = false) =>
    fetchParsed(client, target, { path, peers }, schema);
  const [detailed, status, consensus, members, resources, database] = await Promise.all([
    get("/api/v1/health/detailed", detailedFields),
    get("/api/status", statusFields),
    get("/api/v1/consensus/state", consensusFields),
    get("/api/v1/cluster/members", memberListSchema, true),
    get("/api/health/resources", resourcesResponse.pick({ memory: true, disk: true })),
    get("/api/health/db", dbResponse.pick({ size_bytes: true })),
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
    uptimeSeconds: detailed?.uptime_seconds ?? null,
    // A node whose etcd has not responded has no term, and reports the cluster name instead of the cluster ID.
    clusterId: term > 0 ? (members?.cluster_id ?? null) : null,
    role: status?.role ?? consensus?.role ?? null,
    leader: consensus?.leader ?? status?.current_leader ?? ready.leader,
    term,
    raftIndex: consensus?.raft_index ?? status?.commit_index ?? null,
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

function toContact(outcome: RequestOutcome, isValid: boolean): Contact {
  if (outcome.kind === "failure") return { state: outcome.state, detail: outcome.detail };
  return isValid ? { state: "up" } : { state: "rejecting", detail: getErrorDetail(outcome) };
}

/** Sends a request and parses the response. Returns undefined on any failure. */
export async function fetchParsed<Body>(
  client: NodeApiClient,
  target: NodeTarget,
  request: NodeApiRequest,
  schema: z.ZodType<Body>,
): Promise<Body | undefined> {
  return parseBody(await client.request(target, request), schema);
}

/** Ignores the status code, because a not-ready response has the same schema. */
function parseBody<Body>(outcome: RequestOutcome, schema: z.ZodType<Body>): Body | undefined {
  return outcome.kind === "failure" ? undefined : schema.safeParse(outcome.body).data;
}

function toObservedMembers(
  consensus: z.output<typeof consensusFields> | undefined,
  members: z.output<typeof memberListSchema> | undefined,
): ObservedMember[] {
  const listed = new Map((members?.members ?? []).map((member) => [member.node_id, member]));
  return (consensus?.members ?? []).map((member) => ({
    nodeId: member.node_id,
    reachable: member.error === null,
    voter: listed.get(member.node_id)?.voter ?? member.role !== "learner",
    stopping: listed.get(member.node_id)?.stopping ?? false,
    hasLeader: member.leader_seen !== null,
    raftIndex: member.raft_index,
    appliedIndex: member.applied_index,
    errors: member.complaints,
    redundancy: listed.get(member.node_id)?.redundancy,
  }));
}

/** Reading every member's whole state takes longer than the other requests. */
const integrityTimeoutMilliseconds = 10_000;

/**
 * Queries every node and inspects this host. Never throws: failures are recorded as facts.
 * @param config the local node's config; undefined if only addresses were given
 * @param files the config files, which identify the node's process
 */
export async function gatherCluster(
  client: NodeApiClient,
  config: NodeConfig | undefined,
  files: readonly string[],
): Promise<ClusterFacts> {
  const [nodes, local] = await Promise.all([
    Promise.all(client.targets.map((target) => gatherNode(client, target))),
    config === undefined ? null : gatherLocal(config, files),
  ]);
  const isSingle = nodes.every(({ members }) => members.length < 2) && nodes.length === 1;
  const engine = config === undefined ? (isSingle ? "embedded" : "etcd") : engineOfNode(config);
  const facts: ClusterFacts = {
    at: Date.now(),
    cluster: config?.cluster.name ?? "",
    engine,
    self: config?.node.id ?? null,
    nodes,
    local,
    integrity: null,
    quotaBytes: config === undefined || engine === "embedded" ? null : quotaOf(config),
  };
  return { ...facts, integrity: engine === "etcd" ? await fetchIntegrity(client, respondingNodes(facts)) : null };
}

/** The members run the comparison. Prefer the leader, which is known to reach the others. */
async function fetchIntegrity(client: NodeApiClient, nodes: readonly NodeFacts[]): Promise<ClusterFacts["integrity"]> {
  const candidates = nodes.filter(({ leader, gateway }) => leader !== null && !gateway);
  const best = candidates.find(({ role }) => role === "leader") ?? candidates[0];
  const target = client.targets.find(({ url }) => url === best?.url);
  if (target === undefined) return null;
  const request = { path: "/api/v1/cluster/integrity", timeoutMilliseconds: integrityTimeoutMilliseconds };
  return (await fetchParsed(client, target, request, integrityFields)) ?? null;
}

interface ObserveOptions {
  /** The diagnosis that the first check continues. */
  previous?: Diagnosis | undefined;
  /** Milliseconds between two checks. */
  interval?: number;
  /** No wait starts after this many milliseconds. */
  timeout?: number;
  signal?: AbortSignal | undefined;
}

/** Diagnoses the cluster until it has settled or the timeout expires, and returns the last result in either case. */
export async function observeUntil(
  { client, config, files }: LocalNode,
  isSettled: (diagnosis: Diagnosis) => boolean,
  { previous, interval = 1_000, timeout = 15_000, signal }: ObserveOptions = {},
): Promise<Diagnosis> {
  const deadline = performance.now() + timeout;
  let diagnosis = previous;
  for (;;) {
    diagnosis = diagnose(await gatherCluster(client, config, files), diagnosis);
    if (isSettled(diagnosis) || performance.now() > deadline || signal?.aborted === true) return diagnosis;
    await delay(interval, undefined, { signal }).catch(() => undefined);
  }
}
