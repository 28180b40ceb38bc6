/** Derives symptoms from reachability and leadership: crashes, partitions, hangs, quorum loss, split brain. Pure. */
import { quorumSize } from "../../../cluster/membership/quorum.ts";
import {
  respondingNodes,
  type ClusterFacts,
  type NodeFacts,
  getVoters,
  getNodeIds,
  getObservations,
  getReachability,
  reachesOwnEtcd,
} from "../state/cluster-facts.ts";
import { gracePeriods, type Symptom } from "./conditions.ts";
import { splitBrain } from "./split-brain.ts";

/** A node that started more recently than this may still be initialising. */
const startupGraceSeconds = 60;

export function contactSymptoms(facts: ClusterFacts): Symptom[] {
  return [
    ...facts.nodes.flatMap((node) => unreachableSymptoms(node, facts)),
    ...facts.nodes.flatMap((node) => engineSymptoms(node)),
    ...partitionSymptoms(facts),
  ];
}

/** A starting node reports what it is waiting for. */
function isStarting({ phase, uptimeSeconds }: NodeFacts): boolean {
  return phase === "starting" && (uptimeSeconds ?? 0) < startupGraceSeconds;
}

function unreachableSymptoms(node: NodeFacts, facts: ClusterFacts): Symptom[] {
  const { contact, nodeId } = node;
  if (contact.state === "up" || contact.state === "rejecting") return [];
  if (getObservations(facts).some((member) => member.nodeId === nodeId && member.stopping)) return [];
  const own = facts.local?.nodeId === nodeId ? facts.local : undefined;
  const { reachedBy, missedBy } = getReachability(facts, nodeId);
  const summary = `${nodeId} (${node.url}): ${contact.detail}`;
  const others =
    reachedBy.length > 0
      ? `${reachedBy.join(", ")} can still reach its etcd`
      : missedBy.length > 0
        ? `${missedBy.join(", ")} cannot reach its etcd either`
        : "no other node could report on it";
  if (own?.process != null || contact.state === "hung") {
    const how = own?.process == null ? "it accepts connections" : `its process ${own.process.pid} is running`;
    const evidence = [summary, `${how}, but it does not respond: it is hung, or the host is overloaded; ${others}`];
    return [{ condition: "deadlock", node: nodeId, confidence: 0.9, evidence }];
  }
  // For the local node, `localSymptoms` has better evidence than a refused connection.
  if (own !== undefined) return [];
  if (contact.state === "down") {
    const evidence = [
      summary,
      `its host refuses the connection, so the network is not partitioned; ${others}`,
      "a node that was shut down cleanly looks the same from here: run `quorumkit-node recover` on its host to find out",
    ];
    return [
      { condition: "process-crash", node: nodeId, confidence: 0.7, evidence, gracePeriod: gracePeriods.remoteCrash },
    ];
  }
  const evidence =
    reachedBy.length > 0
      ? [summary, `${others}: this host is partitioned from ${nodeId}`]
      : [
          summary,
          `its host does not respond; ${others}`,
          "a host that is down looks the same from here: a host that refuses connections is up, and a host that does not respond is down or partitioned",
        ];
  const confidence = reachedBy.length > 0 ? 0.9 : 0.5;
  return [{ condition: "network-partition", node: nodeId, confidence, evidence }];
}

const corruptLogPattern = /\bwal\b|log.*(?:damaged|corrupt)|crc mismatch/i;
const corruptPattern =
  /etcd-data-damaged|store_corrupt|is damaged|corrupt|panic: (?:assertion|page|freepages)|invalid database/i;
const exitedPattern = /etcd (?:ended|exited|was killed)|etcd-failed|ended with exit code|was ended by SIG/i;

/** A node lists engine failures among its reasons for not being ready. */
function engineSymptoms(node: NodeFacts): Symptom[] {
  if (node.contact.state !== "up" || node.ready !== false) return [];
  const { nodeId } = node;
  const reasons = node.reasons.filter((reason) => !/waits for /.test(reason));
  const corruption = reasons.find((reason) => corruptPattern.test(reason) || corruptLogPattern.test(reason));
  if (corruption !== undefined) {
    const condition = corruptLogPattern.test(corruption) ? "log-corruption" : "database-corruption";
    const evidence = [`${nodeId} reports: ${corruption}`];
    return [{ condition, node: nodeId, confidence: 0.9, evidence, gracePeriod: gracePeriods.firstHand }];
  }
  const exited = reasons.find((reason) => exitedPattern.test(reason));
  if (exited !== undefined) {
    const evidence = [`${nodeId} reports: ${exited}`, "the node restarts its etcd automatically"];
    return [{ condition: "process-crash", node: nodeId, confidence: 0.9, evidence }];
  }
  if (reachesOwnEtcd(node) === false && !isStarting(node)) {
    const evidence = [`${nodeId} responds, but its own etcd does not: etcd is hung`];
    return [{ condition: "deadlock", node: nodeId, confidence: 0.8, evidence }];
  }
  return [];
}

/** Finds running nodes that cannot reach each other's etcd. */
function partitionSymptoms(facts: ClusterFacts): Symptom[] {
  const up = respondingNodes(facts).filter(
    (node) => !node.gateway && !isStarting(node) && reachesOwnEtcd(node) === true,
  );
  const missed = new Map<string, string[]>();
  const addBrokenLink = (from: string, to: string) => missed.set(from, [...new Set(missed.get(from)).add(to)]);
  for (const { nodeId, members } of up) {
    for (const { nodeId: other, reachable } of members) {
      if (reachable || other === nodeId || !getNodeIds(up).includes(other)) continue;
      addBrokenLink(other, nodeId);
      addBrokenLink(nodeId, other);
    }
  }
  // The node with the most broken links is the partitioned one. In a tie, each is reported.
  const maxMissed = Math.max(...[...missed.values()].map((ends) => ends.length));
  return [...missed]
    .filter(([, ends]) => ends.length === maxMissed)
    .map(([node, ends]): Symptom => {
      const evidence = [
        `${node} is running and responds, but its etcd and the etcd of ${ends.join(", ")} cannot reach each other`,
      ];
      return { condition: "network-partition", node, confidence: 0.9, evidence };
    });
}

/** Number of term changes between two checks that is still normal. */
const maxTermsPerCheck = 2;

export function consensusSymptoms(facts: ClusterFacts, before?: ClusterFacts): Symptom[] {
  if (facts.engine !== "etcd") return [];
  return [...lostQuorum(facts), ...splitBrain(facts), ...termDivergence(facts, before)];
}

function lostQuorum(facts: ClusterFacts): Symptom[] {
  const voters = getVoters(facts);
  const needed = quorumSize(voters.length);
  const known = facts.nodes.filter(({ nodeId }) => voters.includes(nodeId));
  const up = known.filter(({ contact }) => contact.state === "up");
  if (up.some(({ leader, quorum }) => leader !== null || quorum?.ok === true)) return [];
  // Nodes that have just started may be about to form their cluster.
  if (up.some(isStarting)) return [];
  // If no node has data yet, there was never a quorum to lose.
  if (facts.local?.hasData === false && up.every(({ waitingForMembers }) => waitingForMembers)) return [];
  const down = known.filter(({ contact }) => contact.state === "down");
  if (up.length === 0 && down.length <= voters.length - needed) return [];
  const stopped = facts.local !== null && !facts.local.crashed && facts.local.process === null && up.length === 0;
  const unreachable = known.filter(({ contact }) => contact.state !== "up").map(({ nodeId }) => nodeId);
  const evidence = [
    `no reachable voter has a leader: ${up.length} of ${voters.length} respond (${getNodeIds(up).join(", ") || "none"}), and a quorum requires ${needed}`,
    ...(unreachable.length === 0 ? [] : [`unreachable: ${unreachable.join(", ")}`]),
    ...(stopped ? ["the node on this host was shut down cleanly; the whole cluster may have been stopped"] : []),
  ];
  const confidence = stopped ? 0.5 : up.length > 0 ? 0.95 : 0.8;
  return [{ condition: "quorum-lost", node: null, confidence, evidence }];
}

function termDivergence(facts: ClusterFacts, before: ClusterFacts | undefined): Symptom[] {
  const terms = getTerms(facts);
  const highest = Math.max(0, ...terms.values());
  const found: Symptom[] = [];
  for (const [node, term] of terms) {
    if (term === highest) continue;
    const evidence = [
      `${node} is in term ${term}, but other members are in term ${highest}: it receives no messages from the leader`,
    ];
    found.push({ condition: "term-divergence", node, confidence: 0.8, evidence });
  }
  if (before === undefined || highest === 0) return found;
  const earlier = Math.max(0, ...getTerms(before).values());
  if (earlier > 0 && highest - earlier > maxTermsPerCheck) {
    const seconds = Math.round((facts.at - before.at) / 1000);
    const evidence = [`${highest - earlier} elections within ${seconds} s: leadership is unstable`];
    found.push({ condition: "term-divergence", node: null, confidence: 0.8, evidence });
  }
  return found;
}

function getTerms(facts: ClusterFacts): Map<string, number> {
  return new Map(
    respondingNodes(facts)
      .filter((node) => !node.gateway && !isStarting(node))
      .flatMap(({ nodeId, term }) => (term === null || term === 0 ? [] : [[nodeId, term] as const])),
  );
}
