/** Plans the recovery steps for the findings, within the configured limits. Pure. */
import { type NodeConfig, parseDuration } from "@quorumkit/schema";
import { computeQuorumShortfall } from "../../../cluster/membership/quorum.ts";
import { nameFinding } from "../diagnosis/conditions.ts";
import { severityRank, type Finding } from "../diagnosis/diagnosis.ts";
import { checkRetryLimits, getRemainingVoters, checkRestart } from "../guards.ts";
import {
  respondingNodes,
  getVoters,
  type ClusterFacts,
  getNodeIds,
  getObservations,
  isResponding,
  reachesOwnEtcd,
} from "../state/cluster-facts.ts";
import type { RecoveryAction } from "../actions/table.ts";
import { type RecoveryAttempt, getAttemptSubject } from "../journal.ts";
import type { Step } from "../reconciler.ts";

/** `action` is null if no automatic action is allowed from this host, and `reason` then says why. */
interface Remedy extends Step<RecoveryAction | null> {
  /** Manual steps for the operator, in order. */
  readonly guide: readonly string[];
}

export interface RecoveryStep extends Remedy {
  readonly finding: Finding;
}

/** The config's `recovery` section, with durations in milliseconds. */
export type RecoveryLimits = ReturnType<typeof getRecoveryLimits>;

/** @param supervised systemd, Docker or Kubernetes restarts the local node */
export function getRecoveryLimits({ recovery }: Pick<NodeConfig, "recovery">, supervised: boolean) {
  return { ...recovery, restartCooldown: parseDuration(recovery.restartCooldown), supervised };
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
  const steps = ordered.map((finding) => ({ finding, ...planStep(finding, inputs) }));
  const first = steps.find(({ action }) => action !== null);
  if (first === undefined) return steps;
  const reason = `waiting until ${nameFinding(first.finding)} is handled: only one action runs at a time`;
  return steps.map((step) => (step === first || step.action === null ? step : { ...step, action: null, reason }));
}

function planStep(finding: Finding, inputs: PlanInputs): Remedy {
  switch (finding.condition) {
    case "quorum-lost":
      return lostQuorum(inputs.facts);
    case "split-brain":
      return manualStep("an operator must decide which side to keep", [
        "quorumkit-node recover split-brain --config node.yaml (on each host: shows which side the host is on, and what to do)",
        "docs/runbooks/procedures/split-brain.md",
      ]);
    case "process-crash":
      return restart(finding, inputs, "it crashed");
    case "deadlock":
      return skipIfOnlySlow(finding, inputs.facts) ?? restart(finding, inputs, "it is hung");
    case "slow-follower":
      return manualStep("it is catching up as fast as it can, and a restart would only delay it", slowGuide);
    case "missing-copies":
      return manualStep("members fetch missing copies automatically, and a restart would only delay that", [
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
        "a network partition cannot be repaired from here; members that can reach each other keep serving if they have a quorum",
        [
          `check that ${finding.node ?? "the hosts"} and the other members can reach each other on the peer ports (consensus.peer_port) and API ports`,
          "no action is needed on the nodes: they reconnect as soon as the network is back",
        ],
      );
    case "term-divergence":
      return (
        moveLeadershipFrom(finding, inputs) ??
        manualStep("the terms converge as soon as the members can reach each other", [
          "check the clocks, the disks (commit latency) and the network: quorumkit-node monitor --config node.yaml",
          "if elections continue, raise consensus.election_timeout on all members",
        ])
      );
  }
}

function lostQuorum(facts: ClusterFacts): Remedy {
  const voters = getVoters(facts);
  const missing = voters.filter((id) => !isResponding(facts, id));
  const { count, among } = computeQuorumShortfall(voters, missing);
  return manualStep("restoring the quorum can lose data, so it is never done automatically", [
    `start ${count} of ${among.join(", ")} with their data: the quorum returns automatically, and no data is lost`,
    "only if a majority is permanently lost and one member still has its data: quorumkit-node recover force-single --config node.yaml (on its host)",
    "if no member has its data: quorumkit-node restore-data --config node.yaml --backup-id latest",
    "docs/runbooks/procedures/quorum-lost.md",
  ]);
}

const slowGuide = ["check its disk (commit latency), CPU and network: quorumkit-node monitor --config node.yaml"];

/** If the node and its etcd both respond, it is only slow and a restart does not help. Otherwise undefined. */
function skipIfOnlySlow(finding: Finding, facts: ClusterFacts): Remedy | undefined {
  const own = respondingNodes(facts).find(({ nodeId }) => nodeId === finding.node);
  if (own === undefined || reachesOwnEtcd(own) === false) return undefined;
  return manualStep("it responds, although slowly, and a restart would not make it faster", slowGuide);
}

/** etcd's leader assumes that its own state is correct, so the member named by the alarm may be the correct one. */
function skipIfUnconfirmed(finding: Finding, { integrity }: ClusterFacts): Remedy | undefined {
  if (finding.node === null || integrity?.differing.includes(finding.node) === true) return undefined;
  return manualStep("etcd's alarm alone does not show which member is correct, and the members could not be compared", [
    "start the missing members, then run: quorumkit-node recover --config node.yaml",
  ]);
}

/** Plans a restart of the local node, or names the host on which to run it. */
function restart(finding: Finding, inputs: PlanInputs, why: string): Remedy {
  const { facts, limits } = inputs;
  const { node } = finding;
  const own = facts.local;
  if (node === null || own?.nodeId !== node) {
    return manualStep(`this action must run on the host of ${node ?? "the node"}`, [
      `on the host of ${node ?? "the node"}: quorumkit-node recover --config node.yaml --act`,
      ...(node === null ? [] : [`if the host is permanently lost: quorumkit-node recover replace --node ${node}`]),
    ]);
  }
  const guide = [`quorumkit-node recover restart --config node.yaml --yes (on the host of ${node})`];
  if (limits.supervised && own.process === null) {
    return manualStep("systemd, Docker or Kubernetes restarts it on this host", guide);
  }
  if (!limits.autoRestart) return manualStep("recovery.auto_restart is off", guide);
  if (isResponding(facts, node) && finding.condition === "process-crash")
    return manualStep("the node restarts its etcd automatically", guide);
  const blocker = checkAttempts("restart-node", finding, inputs);
  if (blocker !== undefined) return manualStep(blocker, guide);
  const quorumProblem = own.process === null ? undefined : checkRestart(facts, node);
  if (quorumProblem !== undefined) return manualStep(`without ${node}, ${quorumProblem}`, guide);
  return { action: "restart-node", reason: `restarting ${node}: ${why}`, guide };
}

/**
 * Checks the attempt limit and cooldown.
 * @returns why the action is not allowed now
 */
function checkAttempts(kind: RecoveryAction, finding: Finding, inputs: PlanInputs): string | undefined {
  const { facts, limits, attempts } = inputs;
  const node = getAttemptSubject(kind, finding);
  const own = attempts.filter((attempt) => attempt.node === node && attempt.kind === kind);
  const { exhausted, wait } = checkRetryLimits(own.length, facts.at - (own.at(-1)?.at ?? -Infinity), {
    cooldown: limits.restartCooldown,
    maxAttempts: limits.maxRestartAttempts,
  });
  if (exhausted)
    return `${node} is still unhealthy after ${own.length} attempts in a row (recovery.max_restart_attempts)`;
  return wait > 0 ? `the next attempt is in ${Math.ceil(wait / 1000)} s (recovery.restart_cooldown)` : undefined;
}

function replaceData(finding: Finding, inputs: PlanInputs): Remedy {
  const { facts } = inputs;
  const { node } = finding;
  if (node === null) {
    return manualStep("no majority of the members has the same data, so no member is known to be correct", [
      "stop all clients that write, and copy the data directory of every member",
      "quorumkit-node restore-data --config node.yaml --backup-id latest, or inspect the data to find the correct member",
      "then on the host of each other member: quorumkit-node recover replace --config node.yaml --node <its id> --force --yes",
    ]);
  }
  const guide = [`quorumkit-node recover corrupted --config node.yaml --node ${node} --yes (on the host of ${node})`];
  if (facts.local?.nodeId !== node) return manualStep(`this action must run on the host of ${node}`, guide);
  const voters = getVoters(facts);
  if (voters.length < 2) {
    return manualStep("there is no other copy of the data", [
      "quorumkit-node restore-data --config node.yaml --backup-id latest --force (the corrupted data is moved aside)",
    ]);
  }
  const { healthy, unhealthy } = getRemainingVoters(facts, node);
  if (unhealthy.length > 0) {
    return manualStep(
      `${unhealthy.join(", ")} must be healthy first: it may have the only other copy of the data`,
      guide,
    );
  }
  const blocker = checkAttempts("replace-data", finding, inputs);
  if (blocker !== undefined) return manualStep(blocker, guide);
  if (!inputs.limits.backupBeforeRecovery) {
    return manualStep("recovery.backup_before_recovery is off, and data is never discarded without a copy", guide);
  }
  const reason = `moving the data of ${node} aside and resyncing it from ${healthy.join(", ")}`;
  return { action: "replace-data", reason, guide };
}

/** Plans a leadership transfer away from an unhealthy leader. Returns undefined if the node is not the leader. */
function moveLeadershipFrom({ node }: Finding, { facts }: PlanInputs): Remedy | undefined {
  const leader = respondingNodes(facts).find(({ role }) => role === "leader")?.nodeId;
  if (node === null || leader !== node) return undefined;
  const [to] = getRemainingVoters(facts, node).healthy.toSorted();
  if (to === undefined) return undefined;
  const reason = `${node} is the leader and is unhealthy: transferring leadership to ${to} first`;
  return { action: "move-leadership", successor: to, reason, guide: [] };
}

function freeSpace(finding: Finding, inputs: PlanInputs): Remedy {
  const { facts } = inputs;
  const guide = [
    "delete unneeded keys, or raise consensus.quota on all members, then run quorumkit-node recover --config node.yaml --act",
    "docs/runbooks/QuotaUsage.md, docs/runbooks/DiskSpace.md",
  ];
  const quota = finding.evidence.some((sentence) => /NOSPACE|consensus\.quota/.test(sentence));
  if (!quota) return manualStep("disk space and memory cannot be freed automatically", guide);
  // No node is ready while the quota is exhausted, so check instead that every member participates in Raft.
  const voters = getVoters(facts);
  const active = getNodeIds(getObservations(facts).filter(({ reachable, hasLeader }) => reachable && hasLeader));
  const participating = voters.filter((id) => active.includes(id)).length;
  if (participating < voters.length) {
    return manualStep(
      `only ${participating} of ${voters.length} voters are available, and a member does not respond while it is defragmented`,
      guide,
    );
  }
  const blocker = checkAttempts("free-space", finding, inputs);
  if (blocker !== undefined) return manualStep(blocker, guide);
  const reason = "compacting the history, defragmenting the members one at a time, and disarming the alarm";
  return { action: "free-space", reason, guide };
}

function manualStep(reason: string, guide: readonly string[]): Remedy {
  return { action: null, reason, guide };
}
