/** Derives symptoms from reachability and leadership: crashes, partitions, hangs, quorum loss, split brain. Pure. */
import { quorumSize } from "../../../cluster/membership/quorum.ts";
import { respondingNodes, type ClusterFacts, type NodeFacts, getVoters } from "../state/cluster-facts.ts";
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

/** Splits the other nodes by whether they can reach this node's etcd. */
function getPeerReachability(id: string, facts: ClusterFacts): { see: string[]; miss: string[] } {
  const seen = respondingNodes(facts)
    .filter(({ nodeId }) => nodeId !== id)
    .flatMap(({ nodeId, members }) => {
      const member = members.find((each) => each.nodeId === id);
      return member === undefined ? [] : [{ nodeId, reachable: member.reachable }];
    });
  return {
    see: seen.filter(({ reachable }) => reachable).map(({ nodeId }) => nodeId),
    miss: seen.filter(({ reachable }) => !reachable).map(({ nodeId }) => nodeId),
  };
}

function unreachableSymptoms(node: NodeFacts, facts: ClusterFacts): Symptom[] {
  const { contact, nodeId } = node;
  if (contact.kind !== "silent") return [];
  const isStopping = respondingNodes(facts).some(({ members }) =>
    members.some((member) => member.nodeId === nodeId && member.stopping),
  );
  if (isStopping) return [];
  const { local } = facts;
  const own = local?.nodeId === nodeId ? local : undefined;
  const { see, miss } = getPeerReachability(nodeId, facts);
  const summary = `${nodeId} (${node.url}): ${contact.detail}`;
  const others =
    see.length > 0
      ? `${see.join(", ")} can still reach its etcd`
      : miss.length > 0
        ? `${miss.join(", ")} cannot reach its etcd either`
        : "no other node could report on it";
  if (own?.process != null || contact.way === "hangs") {
    const how = own?.process == null ? "it accepts connections" : `its process ${own.process.pid} is running`;
    const evidence = [summary, `${how}, but it does not respond: it is hung, or the host is overloaded; ${others}`];
    return [{ condition: "deadlock", node: nodeId, confidence: 0.9, evidence, gracePeriod: gracePeriods.contact }];
  }
  // For the local node, `localSymptoms` has better evidence than a refused connection.
  if (own !== undefined) return [];
  if (contact.way === "nothing-listens") {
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
    see.length > 0
      ? [summary, `${others}: this host is partitioned from ${nodeId}`]
      : [
          summary,
          `its host does not respond; ${others}`,
          "a host that is down looks the same from here: a host that refuses connections is up, and a host that does not respond is down or partitioned",
        ];
  const confidence = see.length > 0 ? 0.9 : 0.5;
  return [{ condition: "network-partition", node: nodeId, confidence, evidence, gracePeriod: gracePeriods.contact }];
}

const corruptLogPattern = /\bwal\b|log.*(?:damaged|corrupt)|crc mismatch/i;
const corruptPattern =
  /etcd-data-damaged|store_corrupt|is damaged|corrupt|panic: (?:assertion|page|freepages)|invalid database/i;
const exitedPattern = /etcd (?:ended|exited|was killed)|etcd-failed|ended with exit code|was ended by SIG/i;

/** A node lists engine failures among its reasons for not being ready. */
function engineSymptoms(node: NodeFacts): Symptom[] {
  if (node.contact.kind !== "answers" || node.ready !== false) return [];
  const { nodeId } = node;
  const reasons = node.reasons.filter((reason) => !/waits for /.test(reason));
  const broken = reasons.find((reason) => corruptPattern.test(reason) || corruptLogPattern.test(reason));
  if (broken !== undefined) {
    const condition = corruptLogPattern.test(broken) ? "log-corruption" : "database-corruption";
    const evidence = [`${nodeId} reports: ${broken}`];
    return [{ condition, node: nodeId, confidence: 0.9, evidence, gracePeriod: gracePeriods.resources }];
  }
  const gone = reasons.find((reason) => exitedPattern.test(reason));
  if (gone !== undefined) {
    const evidence = [`${nodeId} reports: ${gone}`, "the node restarts its etcd automatically"];
    return [{ condition: "process-crash", node: nodeId, confidence: 0.9, evidence, gracePeriod: gracePeriods.contact }];
  }
  const own = node.members.find((member) => member.nodeId === nodeId);
  if (own?.reachable === false && !isStarting(node)) {
    const evidence = [`${nodeId} responds, but its own etcd does not: etcd is hung`];
    return [{ condition: "deadlock", node: nodeId, confidence: 0.8, evidence, gracePeriod: gracePeriods.contact }];
  }
  return [];
}

/** Finds running nodes that cannot reach each other's etcd. */
function partitionSymptoms(facts: ClusterFacts): Symptom[] {
  const up = respondingNodes(facts).filter(
    (node) => !node.gateway && !isStarting(node) && node.members.some((m) => m.nodeId === node.nodeId && m.reachable),
  );
  const ids = new Set(up.map(({ nodeId }) => nodeId));
  const missed = new Map<string, string[]>();
  for (const { nodeId, members } of up) {
    for (const member of members) {
      if (member.reachable || member.nodeId === nodeId || !ids.has(member.nodeId)) continue;
      for (const [end, other] of [
        [member.nodeId, nodeId],
        [nodeId, member.nodeId],
      ] as const) {
        missed.set(end, [...new Set([...(missed.get(end) ?? []), other])]);
      }
    }
  }
  if (missed.size === 0) return [];
  // The node with the most broken links is the partitioned one. In a tie, each is reported.
  const maxMissed = Math.max(...[...missed.values()].map((ends) => ends.length));
  return [...missed]
    .filter(([, ends]) => ends.length === maxMissed)
    .map(([node, ends]): Symptom => {
      const evidence = [
        `${node} is running and responds, but its etcd and the etcd of ${ends.join(", ")} cannot reach each other`,
      ];
      return { condition: "network-partition", node, confidence: 0.9, evidence, gracePeriod: gracePeriods.contact };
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
  const up = known.filter(({ contact }) => contact.kind === "answers");
  if (up.some(({ leader, quorum }) => leader !== null || quorum?.ok === true)) return [];
  // Nodes that have just started may be about to form their cluster.
  if (up.some(isStarting)) return [];
  // If no node has data yet, there was never a quorum to lose.
  if (facts.local?.hasData === false && up.every(({ waitingForMembers }) => waitingForMembers)) return [];
  const gone = known.filter(({ contact }) => contact.kind === "silent" && contact.way === "nothing-listens");
  const without = up.filter(({ leader }) => leader === null);
  if (without.length === 0 && gone.length <= voters.length - needed) return [];
  const stopped = facts.local !== null && !facts.local.crashed && facts.local.process === null && up.length === 0;
  const silent = known.filter(({ contact }) => contact.kind !== "answers").map(({ nodeId }) => nodeId);
  const evidence = [
    `no reachable voter has a leader: ${up.length} of ${voters.length} respond (${up.map(({ nodeId }) => nodeId).join(", ") || "none"}), and a quorum requires ${needed}`,
    ...(silent.length === 0 ? [] : [`unreachable: ${silent.join(", ")}`]),
    ...(stopped ? ["the node on this host was shut down cleanly; the whole cluster may have been stopped"] : []),
  ];
  const confidence = stopped ? 0.5 : up.length > 0 ? 0.95 : 0.8;
  return [{ condition: "quorum-lost", node: null, confidence, evidence, gracePeriod: gracePeriods.consensus }];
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
    found.push({ condition: "term-divergence", node, confidence: 0.8, evidence, gracePeriod: gracePeriods.consensus });
  }
  if (before === undefined || highest === 0) return found;
  const earlier = Math.max(0, ...getTerms(before).values());
  if (earlier > 0 && highest - earlier > maxTermsPerCheck) {
    const seconds = Math.round((facts.at - before.at) / 1000);
    const evidence = [`${highest - earlier} elections within ${seconds} s: leadership is unstable`];
    found.push({
      condition: "term-divergence",
      node: null,
      confidence: 0.8,
      evidence,
      gracePeriod: gracePeriods.consensus,
    });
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
