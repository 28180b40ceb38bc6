/** Plans the recovery steps for the findings, within the configured limits. Pure. */
import { computeQuorumShortfall } from "../../../cluster/membership/quorum.ts";
import { nameFinding } from "../diagnosis/conditions.ts";
import { gravity, type Finding } from "../diagnosis/diagnosis.ts";
import { checkQuorum, checkRetryLimits, getRemainingVoters } from "../guards.ts";
import { answering, votersOf, type ClusterFacts } from "../state/cluster-facts.ts";

export type RecoveryAction =
  /** Starts the local node, stopping it first if it hangs. */
  | { readonly kind: "restart-node"; readonly node: string }
  /** Moves the local node's data aside. The node rejoins empty and syncs from the others. */
  | { readonly kind: "replace-data"; readonly node: string }
  | { readonly kind: "move-leadership"; readonly from: string; readonly to: string }
  /** Compacts, defragments the databases one at a time, and disarms the alarm. */
  | { readonly kind: "free-space" };

export interface Step {
  readonly finding: Finding;
  /** Null if no automatic action is allowed from this host. */
  readonly action: RecoveryAction | null;
  /** One sentence that explains the action, or why there is none. */
  readonly reason: string;
  /** Manual steps for the operator, in order. */
  readonly guide: readonly string[];
}

/** The config's `recovery` section, with durations in milliseconds. */
export interface Limits {
  readonly autoRestart: boolean;
  readonly maxRestartAttempts: number;
  readonly restartCooldown: number;
  readonly backupBeforeRecovery: boolean;
  /** systemd, Docker or Kubernetes restarts the local node. */
  readonly supervised: boolean;
}

/** A past action on a node. Lists are ordered oldest first. */
export interface Attempt {
  readonly node: string;
  readonly kind: RecoveryAction["kind"];
  readonly at: number;
}

interface PlanInputs {
  readonly findings: readonly Finding[];
  readonly facts: ClusterFacts;
  readonly limits: Limits;
  /** The attempts since the node or cluster was last healthy. */
  readonly attempts: readonly Attempt[];
}

/** Returns one step per finding, most severe first. At most one has an action, so only one node is affected. */
export function planRecovery(inputs: PlanInputs): readonly Step[] {
  const ordered = [...inputs.findings].sort((left, right) => gravity(left) - gravity(right));
  let taken: Step | undefined;
  return ordered.map((finding) => {
    const step = stepFor(finding, inputs);
    if (step.action === null) return step;
    if (taken !== undefined) {
      return {
        ...step,
        action: null,
        reason: `it waits for what is done about ${nameFinding(taken.finding)}: one at a time`,
      };
    }
    taken = step;
    return step;
  });
}

function stepFor(finding: Finding, inputs: PlanInputs): Step {
  switch (finding.condition) {
    case "quorum-lost":
      return lostQuorum(finding, inputs.facts);
    case "split-brain":
      return refuse(finding, "nobody but a person can say which side is to be kept", [
        "quorumkit-node recover split-brain --config node.yaml (on each host: says which side it is on, and what to do)",
        "docs/runbooks/procedures/split-brain.md",
      ]);
    case "process-crash":
      return restart(finding, inputs, "it crashed");
    case "deadlock":
      return answersLate(finding, inputs.facts) ?? restart(finding, inputs, "it hangs");
    case "slow-follower":
      return refuse(finding, "it follows as fast as it can, and a restart would only keep it longer", slowGuide);
    case "database-corruption":
    case "log-corruption":
      return replaceData(finding, inputs);
    case "state-divergence":
      return notCompared(finding, inputs.facts) ?? leadsOff(finding, inputs) ?? replaceData(finding, inputs);
    case "resource-exhaustion":
      return freeSpace(finding, inputs);
    case "network-partition":
      return refuse(
        finding,
        "a network can't be mended from here; members that can reach each other go on if they are enough",
        [
          `see that ${finding.node ?? "the hosts"} and the others reach each other at the peer ports (consensus.peer_port) and API ports`,
          "nothing is to be done on the nodes: they find each other as soon as the network is there",
        ],
      );
    case "term-divergence":
      return (
        leadsOff(finding, inputs) ??
        refuse(finding, "terms meet again as soon as the members hear each other", [
          "see that the clocks, the disks (commit latency) and the network are well: quorumkit-node monitor --config node.yaml",
          "where elections go on, raise consensus.election_timeout on all members",
        ])
      );
  }
}

function lostQuorum(finding: Finding, facts: ClusterFacts): Step {
  const voters = votersOf(facts);
  const missing = voters.filter((id) => !answering(facts).some(({ nodeId }) => nodeId === id));
  const { count, among } = computeQuorumShortfall(voters, missing);
  return refuse(finding, "what brings it back may cost data, which is never decided by a program", [
    `bring back ${count} of ${among.join(", ")} with their data: the quorum comes back by itself, and nothing is lost`,
    "only where a majority is gone for good, and one member with its data is left: quorumkit-node recover force-single --config node.yaml (on its host)",
    "where no member has its data: quorumkit-node restore-data --config node.yaml --backup-id latest",
    "docs/runbooks/procedures/quorum-lost.md",
  ]);
}

const slowGuide = [
  "see that its disk (commit latency), its processor and its network are well: quorumkit-node monitor --config node.yaml",
];

/** If the node and its etcd both respond, it is only slow and a restart does not help. Otherwise undefined. */
function answersLate(finding: Finding, facts: ClusterFacts): Step | undefined {
  const own = answering(facts).find(({ nodeId }) => nodeId === finding.node);
  if (own === undefined || own.members.some(({ nodeId, reachable }) => nodeId === finding.node && !reachable)) {
    return undefined;
  }
  return refuse(finding, "it answers, if late, and a restart makes nothing faster", slowGuide);
}

/** etcd's leader assumes that its own state is correct, so the member named by the alarm may be the correct one. */
function notCompared(finding: Finding, { integrity }: ClusterFacts): Step | undefined {
  if (finding.node === null || integrity?.differing.includes(finding.node) === true) return undefined;
  return refuse(finding, "etcd's alarm alone doesn't say who is right, and the members could not be compared", [
    "bring back the members that are missing, then: quorumkit-node recover --config node.yaml",
  ]);
}

/** Plans a restart of the local node, or names the host on which to run it. */
function restart(finding: Finding, { facts, limits, attempts }: PlanInputs, why: string): Step {
  const { node } = finding;
  const own = facts.local;
  if (node === null || own?.nodeId !== node) {
    return refuse(finding, `it is done on the host of ${node ?? "the node"}`, [
      `on the host of ${node ?? "the node"}: quorumkit-node recover --config node.yaml --act`,
      ...(node === null ? [] : [`where the host is gone for good: quorumkit-node recover replace --node ${node}`]),
    ]);
  }
  const guide = [`quorumkit-node recover restart --config node.yaml --yes (on the host of ${node})`];
  if (limits.supervised && own.process === null) {
    return refuse(finding, "systemd, Docker or Kubernetes starts it again on this host", guide);
  }
  if (!limits.autoRestart) return refuse(finding, "recovery.auto_restart is off", guide);
  const answers = answering(facts).some(({ nodeId }) => nodeId === node);
  if (answers && finding.condition === "process-crash")
    return refuse(finding, "the node starts its etcd again itself", guide);
  const late = limitOf(node, "restart-node", { facts, limits, attempts });
  if (late !== undefined) return refuse(finding, late, guide);
  if (own.process !== null) {
    const spared = spare(node, facts);
    if (spared !== undefined) return refuse(finding, spared, guide);
  }
  return { finding, action: { kind: "restart-node", node }, reason: `${node} is started again: ${why}`, guide };
}

/** Checks the attempt limit and cooldown. @returns why the action is not allowed now */
function limitOf(
  node: string,
  kind: RecoveryAction["kind"],
  { facts, limits, attempts }: Pick<PlanInputs, "facts" | "limits" | "attempts">,
): string | undefined {
  const own = attempts.filter((attempt) => attempt.node === node && attempt.kind === kind);
  const { exhausted, wait } = checkRetryLimits(own.length, facts.at - (own.at(-1)?.at ?? -Infinity), {
    cooldown: limits.restartCooldown,
    maxAttempts: limits.maxRestartAttempts,
  });
  if (exhausted)
    return `it was tried ${own.length} times in a row (recovery.max_restart_attempts), and ${node} is not well`;
  return wait > 0 ? `the next attempt comes in ${Math.ceil(wait / 1000)} s (recovery.restart_cooldown)` : undefined;
}

/** Checks that the others have a quorum without this node. @returns why it must not be stopped */
function spare(node: string, facts: ClusterFacts): string | undefined {
  const voters = votersOf(facts);
  if (!voters.includes(node) || voters.length === 1) return undefined;
  const remaining = getRemainingVoters(facts, node);
  // If no peer can reach its etcd, its vote is already lost.
  const votes = answering(facts).some(
    ({ nodeId, members }) => nodeId !== node && members.some((member) => member.nodeId === node && member.reachable),
  );
  const problem = !votes && remaining.healthy.length > 0 ? undefined : checkQuorum(remaining);
  return problem === undefined ? undefined : `without ${node} ${problem}`;
}

function replaceData(finding: Finding, inputs: PlanInputs): Step {
  const { facts } = inputs;
  const { node } = finding;
  if (node === null) {
    return refuse(finding, "no majority agrees, so that no member is known to be right", [
      "stop the writers, and copy the data directory of every member",
      "quorumkit-node restore-data --config node.yaml --backup-id latest, or find the member that is right by its contents",
      "then on the host of each other member: quorumkit-node recover replace --config node.yaml --node <its id> --force --yes",
    ]);
  }
  const guide = [`quorumkit-node recover corrupted --config node.yaml --node ${node} --yes (on the host of ${node})`];
  if (facts.local?.nodeId !== node) return refuse(finding, `it is done on the host of ${node}`, guide);
  const voters = votersOf(facts);
  if (voters.length < 2) {
    return refuse(finding, "there is no other copy of the state", [
      "quorumkit-node restore-data --config node.yaml --backup-id latest --force (the damaged data is moved aside)",
    ]);
  }
  const { healthy, unhealthy } = getRemainingVoters(facts, node);
  if (unhealthy.length > 0) {
    return refuse(finding, `${unhealthy.join(", ")} must be well first: its copy may be the only other one`, guide);
  }
  const late = limitOf(node, "replace-data", inputs);
  if (late !== undefined) return refuse(finding, late, guide);
  if (!inputs.limits.backupBeforeRecovery) {
    return refuse(finding, "recovery.backup_before_recovery is off, and data is never given up without a copy", guide);
  }
  const reason = `the data of ${node} is moved aside, and it takes the state of ${healthy.join(", ")}`;
  return { finding, action: { kind: "replace-data", node }, reason, guide };
}

/** Plans a leadership transfer away from an unhealthy leader. Returns undefined if the node is not the leader. */
function leadsOff(finding: Finding, { facts }: PlanInputs): Step | undefined {
  const { node } = finding;
  const leader = answering(facts).find(({ role }) => role === "leader")?.nodeId;
  if (node === null || leader !== node) return undefined;
  const [to] = getRemainingVoters(facts, node).healthy.toSorted();
  if (to === undefined) return undefined;
  const reason = `${node} leads and is not well: ${to} leads in its place first`;
  return { finding, action: { kind: "move-leadership", from: node, to }, reason, guide: [] };
}

function freeSpace(finding: Finding, { facts, attempts, limits }: PlanInputs): Step {
  const guide = [
    "delete keys that nobody needs, or raise consensus.quota on all members, then quorumkit-node recover --config node.yaml --act",
    "docs/runbooks/QuotaUsage.md, docs/runbooks/DiskSpace.md",
  ];
  const quota = finding.evidence.some((sentence) => /NOSPACE|consensus\.quota/.test(sentence));
  if (!quota) return refuse(finding, "room on a disk, or memory, can't be made from here", guide);
  // No node is ready while the quota is exhausted, so check instead that every member participates in Raft.
  const voters = votersOf(facts);
  const there = voters.filter((id) =>
    answering(facts).some(({ members }) =>
      members.some((member) => member.nodeId === id && member.reachable && member.leaderSeen !== null),
    ),
  ).length;
  if (there < voters.length) {
    return refuse(
      finding,
      `${there} of ${voters.length} voters take part: a member that is defragmented answers nothing meanwhile`,
      guide,
    );
  }
  const late = limitOf("*", "free-space", { facts, limits, attempts });
  if (late !== undefined) return refuse(finding, late, guide);
  const reason = "old revisions go, every database is defragmented, one after the other, and the alarm is taken back";
  return { finding, action: { kind: "free-space" }, reason, guide };
}

function refuse(finding: Finding, reason: string, guide: readonly string[]): Step {
  return { finding, action: null, reason, guide };
}
