/** Derives symptoms of corruption, resource exhaustion, divergence and lag. Pure. */
import { usableQuotaShare } from "@quorumkit/schema/internal/quota.ts";
import { describeRedundancyProblem } from "@quorumkit/schema/internal/redundancy.ts";
import { quorumSize } from "../../../cluster/membership/quorum.ts";
import {
  respondingNodes,
  type ClusterFacts,
  type ObservedMember,
  reachableMembers,
  type NodeFacts,
  getMemberRedundancy,
  getVoters,
  getNodeIds,
  getObservations,
  isResponding,
} from "../state/cluster-facts.ts";
import { gracePeriods, type Symptom } from "./conditions.ts";

export function localSymptoms(facts: ClusterFacts): Symptom[] {
  const { local } = facts;
  if (local === null || local.removed || !local.hasData) return [];
  const { nodeId: node, corruption } = local;
  if (local.process !== null || isResponding(facts, node)) return [];
  const symptoms = (["database", "log"] as const).flatMap((file): Symptom[] => {
    if (corruption[file] === null) return [];
    const evidence = [`${node} is down, and ${corruption[file]}`];
    return [{ condition: `${file}-corruption`, node, confidence: 1, evidence, gracePeriod: 0 }];
  });
  if (symptoms.length > 0) return symptoms;
  if (!local.crashed) return [];
  const evidence = [
    `${node} is not running on this host, and its data directory shows that it did not shut down cleanly`,
  ];
  return [{ condition: "process-crash", node, confidence: 1, evidence, gracePeriod: gracePeriods.firstHand }];
}

const minDiskFreeRatio = 0.03;
const memoryFreeShare = 0.02;
const stuckMilliseconds = 1_000;

/** Detects exhaustion of the quota, disk, memory or event loop. */
export function resourceSymptoms(facts: ClusterFacts): Symptom[] {
  return [
    ...quotaAlarms(facts),
    ...facts.nodes.flatMap((node) => shortageSymptoms(node, facts)),
    ...respondingNodes(facts).flatMap(stuckLoop),
  ];
}

/** One full member blocks writes on all, and etcd raises the alarm for each of them. */
function quotaAlarms(facts: ClusterFacts): Symptom[] {
  const nodes = getAlarmedMembers(facts, "NOSPACE");
  if (nodes.length === 0) return [];
  const sizes = facts.nodes.flatMap(({ nodeId, databaseBytes }) =>
    databaseBytes === null ? [] : [`${nodeId} has ${databaseBytes} bytes`],
  );
  const evidence = [
    `etcd raised the NOSPACE alarm (${nodes.join(", ")}): the cluster rejects writes`,
    ...(facts.quotaBytes === null ? [] : [`consensus.quota is ${facts.quotaBytes} bytes; ${sizes.join(", ")}`]),
  ];
  return [{ condition: "resource-exhaustion", node: null, confidence: 1, evidence, gracePeriod: 0 }];
}

function getAlarmedMembers(facts: ClusterFacts, alarm: "NOSPACE" | "CORRUPT"): string[] {
  const alarmed = getObservations(facts).filter(({ errors }) => errors.some((error) => error.includes(alarm)));
  return [...new Set(getNodeIds(alarmed))].sort();
}

function shortageSymptoms(node: NodeFacts, facts: ClusterFacts): Symptom[] {
  const { nodeId, databaseBytes, memoryFreeShare: memory } = node;
  const { quotaBytes, local } = facts;
  const disk = node.disk ?? (local?.nodeId === nodeId ? local.disk : null);
  const evidence: string[] = [];
  const nearQuota = quotaBytes !== null && databaseBytes !== null && databaseBytes > quotaBytes * usableQuotaShare;
  if (nearQuota && getAlarmedMembers(facts, "NOSPACE").length === 0) {
    evidence.push(`the database of ${nodeId} uses ${databaseBytes} of ${quotaBytes} bytes of consensus.quota`);
  }
  if (disk !== null && disk.freeBytes < disk.totalBytes * minDiskFreeRatio) {
    evidence.push(`the disk of ${nodeId} has ${disk.freeBytes} of ${disk.totalBytes} bytes free`);
  }
  if (memory !== null && memory < memoryFreeShare) {
    evidence.push(`the host of ${nodeId} has ${(memory * 100).toFixed(1)} % of its memory free`);
  }
  const full = node.reasons.find((reason) => /no space left|disk .* is full|etcd-disk-full/i.test(reason));
  if (full !== undefined) evidence.push(`${nodeId} reports: ${full}`);
  if (evidence.length === 0) return [];
  return [
    { condition: "resource-exhaustion", node: nodeId, confidence: 0.9, evidence, gracePeriod: gracePeriods.firstHand },
  ];
}

function stuckLoop({ nodeId, loopDelayMilliseconds: delay }: NodeFacts): Symptom[] {
  if (delay === null || delay < stuckMilliseconds) return [];
  const evidence = [`the event loop of ${nodeId} is delayed by ${Math.round(delay)} ms: the node barely responds`];
  return [{ condition: "deadlock", node: nodeId, confidence: 0.8, evidence }];
}

/** Number of entries that may be in flight to a follower in a healthy cluster. */
const normalLag = 1_000;
/** An entry batches up to 128 writes, so a follower that stalls for seconds is behind by fewer entries. */
const stalledLag = 100;
/** A follower that recovers less than this fraction of its lag between two checks is not catching up. */
const minCatchUpRatio = 0.1;

/** Detects diverged state, lagging followers, and members that have stopped applying entries. */
export function stateSymptoms(facts: ClusterFacts, before?: ClusterFacts): Symptom[] {
  return [...divergence(facts), ...alarmSymptoms(facts), ...lagging(facts, before), ...missingCopies(facts)];
}

function missingCopies(facts: ClusterFacts): Symptom[] {
  return reachableMembers(facts).flatMap(({ nodeId: node }): Symptom[] => {
    const problem = describeRedundancyProblem(node, getMemberRedundancy(facts, node));
    if (problem === undefined) return [];
    return [{ condition: "missing-copies", node, confidence: 1, evidence: [problem] }];
  });
}

function divergence(facts: ClusterFacts): Symptom[] {
  const { integrity } = facts;
  if (integrity?.status !== "divergent") return [];
  const at = integrity.revision === null ? "" : ` at revision ${integrity.revision}`;
  const why = integrity.reason ?? "the members have different data";
  const voters = getVoters(facts).length;
  // The faulty members are known only if a majority agrees.
  const known = integrity.differing.length > 0 && voters - integrity.differing.length >= quorumSize(voters);
  const nodes: readonly (string | null)[] = known ? integrity.differing : [null];
  return nodes.map((node) => ({
    condition: "state-divergence",
    node,
    confidence: node === null ? 0.9 : 1,
    evidence: [`the members' data was compared${at}: ${why}`],
    gracePeriod: 0,
  }));
}

/** Matches the reason that a node gives for rejecting writes under the CORRUPT alarm. */
const corruptAlarm = /data of a member differs/;

function alarmSymptoms(facts: ClusterFacts): Symptom[] {
  // The integrity check already accounts for the alarm and may be more specific.
  if (facts.integrity?.status === "divergent") return [];
  const named = getAlarmedMembers(facts, "CORRUPT");
  if (named.length === 0) {
    if (!respondingNodes(facts).some(({ reasons }) => reasons.some((reason) => corruptAlarm.test(reason)))) return [];
    const evidence = [
      "etcd raised the CORRUPT alarm without naming a member: it cannot tell which member's data is wrong",
    ];
    return [{ condition: "state-divergence", node: null, confidence: 0.9, evidence }];
  }
  return named.map((node) => ({
    condition: "state-divergence",
    node,
    confidence: 0.9,
    evidence: [`etcd raised the CORRUPT alarm for ${node}: its data differs from the other members'`],
    gracePeriod: 0,
  }));
}

/** The first check can only suspect lag. The second shows whether it is shrinking. */
function lagging(facts: ClusterFacts, before: ClusterFacts | undefined): Symptom[] {
  const now = reachableMembers(facts);
  const then = before === undefined ? undefined : reachableMembers(before);
  const head = getHighestIndex(now);
  const headBefore = getHighestIndex(then ?? []);
  return now.flatMap((member): Symptom[] => {
    const { nodeId: node, raftIndex, appliedIndex } = member;
    const earlier = then?.find((each) => each.nodeId === node);
    if (raftIndex === null || (then !== undefined && earlier?.raftIndex == null)) return [];
    const lag = head - raftIndex;
    const lagBefore = headBefore - (earlier?.raftIndex ?? 0);
    const shrinks = earlier !== undefined && lag <= lagBefore * (1 - minCatchUpRatio);
    const moves = earlier !== undefined && earlier.raftIndex !== raftIndex;
    const suspicious = moves ? normalLag : stalledLag;
    if (lag > suspicious && !shrinks) {
      const compared = earlier === undefined ? "" : ` (${lagBefore} at the previous check) and is not catching up`;
      const evidence = [`${node} is ${lag} log entries behind${compared}`];
      return [{ condition: "slow-follower", node, confidence: 0.9, evidence }];
    }
    const unapplied = raftIndex - (appliedIndex ?? raftIndex);
    const isStalled = earlier === undefined || appliedIndex === earlier.appliedIndex;
    if (unapplied > normalLag && appliedIndex !== null && isStalled) {
      const evidence = [
        `${node} has ${unapplied} unapplied log entries; its applied index is stuck at ${appliedIndex}`,
      ];
      return [{ condition: "deadlock", node, confidence: 0.8, evidence }];
    }
    return [];
  });
}

function getHighestIndex(members: readonly ObservedMember[]): number {
  return Math.max(0, ...members.map(({ raftIndex }) => raftIndex ?? 0));
}
