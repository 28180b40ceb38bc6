/** Plans the recovery steps for the findings, within the configured limits. Pure. */
import { decideStop } from "@quorumkit/schema/internal/stop-rule.ts";
import { type NodeConfig, parseDuration } from "@quorumkit/schema";
import { computeQuorumShortfall } from "../../../cluster/membership/quorum.ts";
import { nameFinding } from "../diagnosis/conditions.ts";
import { severityRank, type Finding } from "../diagnosis/diagnosis.ts";
import { checkRetryLimits, getRemainingVoters } from "../guards.ts";
import {
  respondingNodes,
  getMemberViews,
  getVoters,
  type ClusterFacts,
  getNodeIds,
  getObservations,
  getReachability,
  isResponding,
  reachesOwnEtcd,
} from "../state/cluster-facts.ts";

export type RecoveryAction =
  /** Starts the local node, stopping it first if it hangs. */
  | { readonly kind: "restart-node"; readonly node: string }
  /** Moves the local node's data aside. The node rejoins empty and syncs from the others. */
  | { readonly kind: "replace-data"; readonly node: string }
  | { readonly kind: "move-leadership"; readonly from: string; readonly to: string }
  /** Compacts, defragments the databases one at a time, and disarms the alarm. */
  | { readonly kind: "free-space" };

export interface RecoveryStep {
  readonly finding: Finding;
  /** Null if no automatic action is allowed from this host. */
  readonly action: RecoveryAction | null;
  /** One sentence that explains the action, or why there is none. */
  readonly reason: string;
  /** Manual steps for the operator, in order. */
  readonly guide: readonly string[];
}

/** The config's `recovery` section, with durations in milliseconds. */
export interface RecoveryLimits {
  readonly autoRestart: boolean;
  readonly maxRestartAttempts: number;
  readonly restartCooldown: number;
  readonly backupBeforeRecovery: boolean;
  /** systemd, Docker or Kubernetes restarts the local node. */
  readonly supervised: boolean;
}

export function getRecoveryLimits({ recovery }: Pick<NodeConfig, "recovery">, supervised: boolean): RecoveryLimits {
  return { ...recovery, restartCooldown: parseDuration(recovery.restartCooldown), supervised };
}

/** A past action on a node. Lists are ordered oldest first. */
export interface RecoveryAttempt {
  readonly node: string;
  readonly kind: RecoveryAction["kind"];
  readonly at: number;
}

interface PlanInputs {
  readonly findings: readonly Finding[];
  readonly facts: ClusterFacts;
  readonly limits: RecoveryLimits;
  /** The attempts since the node or cluster was last healthy. */
  readonly attempts: readonly RecoveryAttempt[];
}

/** Returns one step per finding, most severe first. At most one has an action, so only one node is affected. */
export function planRecovery(inputs: PlanInputs): readonly RecoveryStep[] {
  const ordered = [...inputs.findings].sort((left, right) => severityRank(left) - severityRank(right));
  let taken: RecoveryStep | undefined;
  return ordered.map((finding) => {
    const step = planStep(finding, inputs);
    if (step.action === null) return step;
    if (taken !== undefined) {
      return {
        ...step,
        action: null,
        reason: `waiting until ${nameFinding(taken.finding)} is handled: only one action runs at a time`,
      };
    }
    taken = step;
    return step;
  });
}

function planStep(finding: Finding, inputs: PlanInputs): RecoveryStep {
  switch (finding.condition) {
    case "quorum-lost":
      return lostQuorum(finding, inputs.facts);
    case "split-brain":
      return manualStep(finding, "an operator must decide which side to keep", [
        "quorumkit-node recover split-brain --config node.yaml (on each host: shows which side the host is on, and what to do)",
        "docs/runbooks/procedures/split-brain.md",
      ]);
    case "process-crash":
      return restart(finding, inputs, "it crashed");
    case "deadlock":
      return skipIfOnlySlow(finding, inputs.facts) ?? restart(finding, inputs, "it is hung");
    case "slow-follower":
      return manualStep(finding, "it is catching up as fast as it can, and a restart would only delay it", slowGuide);
    case "missing-copies":
      return manualStep(finding, "members fetch missing copies automatically, and a restart would only delay that", [
        "do not stop or replace another member until GET /api/v1/cluster/health reports healthy",
        "if the number does not fall, check the member's log and its free disk space",
      ]);
    case "database-corruption":
    case "log-corruption":
      return replaceData(finding, inputs);
    case "state-divergence":
      return (
        skipIfUnconfirmed(finding, inputs.facts) ?? moveLeadershipFrom(finding, inputs) ?? replaceData(finding, inputs)
      );
    case "resource-exhaustion":
      return freeSpace(finding, inputs);
    case "network-partition":
      return manualStep(
        finding,
        "a network partition cannot be repaired from here; members that can reach each other keep serving if they have a quorum",
        [
          `check that ${finding.node ?? "the hosts"} and the other members can reach each other on the peer ports (consensus.peer_port) and API ports`,
          "no action is needed on the nodes: they reconnect as soon as the network is back",
        ],
      );
    case "term-divergence":
      return (
        moveLeadershipFrom(finding, inputs) ??
        manualStep(finding, "the terms converge as soon as the members can reach each other", [
          "check the clocks, the disks (commit latency) and the network: quorumkit-node monitor --config node.yaml",
          "if elections continue, raise consensus.election_timeout on all members",
        ])
      );
  }
}

function lostQuorum(finding: Finding, facts: ClusterFacts): RecoveryStep {
  const voters = getVoters(facts);
  const missing = voters.filter((id) => !isResponding(facts, id));
  const { count, among } = computeQuorumShortfall(voters, missing);
  return manualStep(finding, "restoring the quorum can lose data, so it is never done automatically", [
    `start ${count} of ${among.join(", ")} with their data: the quorum returns automatically, and no data is lost`,
    "only if a majority is permanently lost and one member still has its data: quorumkit-node recover force-single --config node.yaml (on its host)",
    "if no member has its data: quorumkit-node restore-data --config node.yaml --backup-id latest",
    "docs/runbooks/procedures/quorum-lost.md",
  ]);
}

const slowGuide = ["check its disk (commit latency), CPU and network: quorumkit-node monitor --config node.yaml"];

/** If the node and its etcd both respond, it is only slow and a restart does not help. Otherwise undefined. */
function skipIfOnlySlow(finding: Finding, facts: ClusterFacts): RecoveryStep | undefined {
  const own = respondingNodes(facts).find(({ nodeId }) => nodeId === finding.node);
  if (own === undefined || reachesOwnEtcd(own) === false) return undefined;
  return manualStep(finding, "it responds, although slowly, and a restart would not make it faster", slowGuide);
}

/** etcd's leader assumes that its own state is correct, so the member named by the alarm may be the correct one. */
function skipIfUnconfirmed(finding: Finding, { integrity }: ClusterFacts): RecoveryStep | undefined {
  if (finding.node === null || integrity?.differing.includes(finding.node) === true) return undefined;
  return manualStep(
    finding,
    "etcd's alarm alone does not show which member is correct, and the members could not be compared",
    ["start the missing members, then run: quorumkit-node recover --config node.yaml"],
  );
}

/** Plans a restart of the local node, or names the host on which to run it. */
function restart(finding: Finding, { facts, limits, attempts }: PlanInputs, why: string): RecoveryStep {
  const { node } = finding;
  const own = facts.local;
  if (node === null || own?.nodeId !== node) {
    return manualStep(finding, `this action must run on the host of ${node ?? "the node"}`, [
      `on the host of ${node ?? "the node"}: quorumkit-node recover --config node.yaml --act`,
      ...(node === null ? [] : [`if the host is permanently lost: quorumkit-node recover replace --node ${node}`]),
    ]);
  }
  const guide = [`quorumkit-node recover restart --config node.yaml --yes (on the host of ${node})`];
  if (limits.supervised && own.process === null) {
    return manualStep(finding, "systemd, Docker or Kubernetes restarts it on this host", guide);
  }
  if (!limits.autoRestart) return manualStep(finding, "recovery.auto_restart is off", guide);
  if (isResponding(facts, node) && finding.condition === "process-crash")
    return manualStep(finding, "the node restarts its etcd automatically", guide);
  const blocker = checkAttempts(node, "restart-node", { facts, limits, attempts });
  if (blocker !== undefined) return manualStep(finding, blocker, guide);
  if (own.process !== null) {
    const quorumProblem = checkRemovable(node, facts);
    if (quorumProblem !== undefined) return manualStep(finding, quorumProblem, guide);
  }
  return { finding, action: { kind: "restart-node", node }, reason: `restarting ${node}: ${why}`, guide };
}

/**
 * Checks the attempt limit and cooldown.
 * @returns why the action is not allowed now
 */
function checkAttempts(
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
    return `${node} is still unhealthy after ${own.length} attempts in a row (recovery.max_restart_attempts)`;
  return wait > 0 ? `the next attempt is in ${Math.ceil(wait / 1000)} s (recovery.restart_cooldown)` : undefined;
}

/**
 * Checks that the others have a quorum without this node.
 * @returns why it must not be stopped
 */
function checkRemovable(node: string, facts: ClusterFacts): string | undefined {
  const remaining = getRemainingVoters(facts, node);
  // If no peer can reach its etcd, its vote is already lost.
  const { reachedBy, missedBy } = getReachability(facts, node);
  const isDown = missedBy.length > 0 && reachedBy.length === 0 && remaining.healthy.length > 0;
  const members = getMemberViews(facts).map((view) =>
    isDown && view.id === node ? { ...view, state: "down" as const } : view,
  );
  const decision = decideStop(members, [node], getVoters(facts).length === 1 ? "unavoidable" : "planned");
  return decision.allowed ? undefined : `without ${node}, ${decision.reason}`;
}

function replaceData(finding: Finding, inputs: PlanInputs): RecoveryStep {
  const { facts } = inputs;
  const { node } = finding;
  if (node === null) {
    return manualStep(finding, "no majority of the members has the same data, so no member is known to be correct", [
      "stop all clients that write, and copy the data directory of every member",
      "quorumkit-node restore-data --config node.yaml --backup-id latest, or inspect the data to find the correct member",
      "then on the host of each other member: quorumkit-node recover replace --config node.yaml --node <its id> --force --yes",
    ]);
  }
  const guide = [`quorumkit-node recover corrupted --config node.yaml --node ${node} --yes (on the host of ${node})`];
  if (facts.local?.nodeId !== node) return manualStep(finding, `this action must run on the host of ${node}`, guide);
  const voters = getVoters(facts);
  if (voters.length < 2) {
    return manualStep(finding, "there is no other copy of the data", [
      "quorumkit-node restore-data --config node.yaml --backup-id latest --force (the corrupted data is moved aside)",
    ]);
  }
  const { healthy, unhealthy } = getRemainingVoters(facts, node);
  if (unhealthy.length > 0) {
    return manualStep(
      finding,
      `${unhealthy.join(", ")} must be healthy first: it may have the only other copy of the data`,
      guide,
    );
  }
  const blocker = checkAttempts(node, "replace-data", inputs);
  if (blocker !== undefined) return manualStep(finding, blocker, guide);
  if (!inputs.limits.backupBeforeRecovery) {
    return manualStep(
      finding,
      "recovery.backup_before_recovery is off, and data is never discarded without a copy",
      guide,
    );
  }
  const reason = `moving the data of ${node} aside and resyncing it from ${healthy.join(", ")}`;
  return { finding, action: { kind: "replace-data", node }, reason, guide };
}

/** Plans a leadership transfer away from an unhealthy leader. Returns undefined if the node is not the leader. */
function moveLeadershipFrom(finding: Finding, { facts }: PlanInputs): RecoveryStep | undefined {
  const { node } = finding;
  const leader = respondingNodes(facts).find(({ role }) => role === "leader")?.nodeId;
  if (node === null || leader !== node) return undefined;
  const [to] = getRemainingVoters(facts, node).healthy.toSorted();
  if (to === undefined) return undefined;
  const reason = `${node} is the leader and is unhealthy: transferring leadership to ${to} first`;
  return { finding, action: { kind: "move-leadership", from: node, to }, reason, guide: [] };
}

function freeSpace(finding: Finding, { facts, attempts, limits }: PlanInputs): RecoveryStep {
  const guide = [
    "delete unneeded keys, or raise consensus.quota on all members, then run quorumkit-node recover --config node.yaml --act",
    "docs/runbooks/QuotaUsage.md, docs/runbooks/DiskSpace.md",
  ];
  const quota = finding.evidence.some((sentence) => /NOSPACE|consensus\.quota/.test(sentence));
  if (!quota) return manualStep(finding, "disk space and memory cannot be freed automatically", guide);
  // No node is ready while the quota is exhausted, so check instead that every member participates in Raft.
  const voters = getVoters(facts);
  const active = getNodeIds(getObservations(facts).filter(({ reachable, hasLeader }) => reachable && hasLeader));
  const participating = voters.filter((id) => active.includes(id)).length;
  if (participating < voters.length) {
    return manualStep(
      finding,
      `only ${participating} of ${voters.length} voters are available, and a member does not respond while it is defragmented`,
      guide,
    );
  }
  const blocker = checkAttempts("*", "free-space", { facts, limits, attempts });
  if (blocker !== undefined) return manualStep(finding, blocker, guide);
  const reason = "compacting the history, defragmenting the members one at a time, and disarming the alarm";
  return { finding, action: { kind: "free-space" }, reason, guide };
}

function manualStep(finding: Finding, reason: string, guide: readonly string[]): RecoveryStep {
  return { finding, action: null, reason, guide };
}
