/** `recover corrupted` and `recover replace`: make a member rejoin without its data. */
import { removeNode } from "../../fault-tolerance/reconciler/actions/catch-up.ts";
import { replaceLocalData, type LocalNode } from "../../fault-tolerance/reconciler/actions/local-node.ts";
import { diagnose } from "../../fault-tolerance/reconciler/diagnosis/diagnosis.ts";
import { getRemainingVoters, checkReplacement } from "../../fault-tolerance/reconciler/guards.ts";
import {
  getVoters,
  type ClusterFacts,
  getNodeIds,
  getObservations,
  isResponding,
  runningNodes,
} from "../../fault-tolerance/reconciler/state/cluster-facts.ts";
import { CommandError, type Output, printResult } from "../../common/command-output.ts";
import { observeUntil } from "../../fault-tolerance/reconciler/state/gather.ts";
import { type CommonOptions, confirm, requireCluster, requireNode, formatNextSteps, openLocalNode } from "./context.ts";

export interface ReplaceOptions extends CommonOptions {
  /** The node's ID. */
  node: string;
  /** Replace the node even if it appears healthy. */
  force: boolean;
  /** Whether to start the local node afterwards. */
  start: boolean;
}

/** @param why `corrupted`: the data is corrupted or has diverged; `failed`: the node is lost or does not recover */
export async function replaceCommand(
  why: "corrupted" | "failed",
  options: ReplaceOptions,
  output: Output,
): Promise<void> {
  using node = await openLocalNode(options, output);
  const { config } = node;
  requireNode(config, options.node);
  requireCluster(config);
  const { facts } = await observeUntil(node, ({ facts: current }) => {
    // A running node may be ready soon: it has just started or is too busy to respond in time.
    const running = getNodeIds(runningNodes(current));
    const staysUnsafe = checkReplacement(current, options.node, running) !== undefined;
    return staysUnsafe || checkReplacement(current, options.node) === undefined;
  });
  const isLocal = options.node === config.node.id;
  const problem = findProblem(why, options.node, facts);
  if (problem === undefined && !options.force) {
    const state = describeNodeState(options.node, facts);
    if (!isLocal && !isResponding(facts, options.node)) {
      throw new CommandError(`${state}. To check its data, run this command on its host`);
    }
    const text = `${state}: there is nothing to replace. Use --force to replace it anyway`;
    printResult(output, { ok: true, changed: false, node_id: options.node, detail: state }, text);
    return;
  }
  requireRemainingQuorum(options.node, facts);
  const plan = isLocal
    ? `This removes ${options.node} from the cluster, moves its data aside (nothing is deleted), and starts it empty. It then copies the state from the other members.`
    : `This removes ${options.node} from the cluster. Its data can only be moved aside on its own host.`;
  await confirm(problem === undefined ? plan : `${problem}\n${plan}`, options, output);
  if (isLocal) await replaceLocal(node, options, output);
  else await replaceRemote(node, why === "failed" ? "replace" : "corrupted", options, output);
}

async function replaceLocal(node: LocalNode, options: ReplaceOptions, output: Output): Promise<void> {
  const { movedTo, state } = await replaceLocalData(node, { start: options.start });
  const oldData = movedTo === undefined ? "" : ` Its old data is in ${movedTo}; keep it until you know the cause.`;
  const text =
    state === "stopped"
      ? `${options.node} now has an empty data directory; start it to rejoin the cluster. Old data: ${movedTo ?? "none"}`
      : `${options.node} has rejoined with the state of the other members.${oldData} To verify, check GET /api/v1/cluster/integrity`;
  printResult(output, { ok: true, changed: true, node_id: options.node, moved_to: movedTo ?? null, state }, text);
}

async function replaceRemote(node: LocalNode, command: string, options: ReplaceOptions, output: Output): Promise<void> {
  const removed = await removeNode(node, options.node);
  const next = [
    `on the host of ${options.node}, run quorumkit-node recover ${command} --config node.yaml --node ${options.node} --yes (moves the old data aside and starts it empty)`,
    `if the host is lost, start a new one with the same node.id and address and an empty storage.data_dir; it joins automatically`,
    "poll GET /admin/cluster/sync-status until in_sync is true, then check GET /api/v1/cluster/integrity",
  ];
  const text = formatNextSteps(
    `${options.node} ${removed ? "is no longer a member" : "had already been removed"}.`,
    next,
  );
  printResult(output, { ok: true, changed: removed, node_id: options.node, next }, text);
}

/** Returns the evidence for replacing the node, or undefined if it is healthy. */
function findProblem(why: "corrupted" | "failed", nodeId: string, facts: ClusterFacts): string | undefined {
  const { findings, pending } = diagnose(facts);
  const data = ["database-corruption", "log-corruption", "state-divergence"];
  const found = [...findings, ...pending].find(
    ({ condition, node }) =>
      node === nodeId && ((why === "failed" && condition !== "missing-copies") || data.includes(condition)),
  );
  if (found !== undefined) return found.evidence.join("\n");
  const { local } = facts;
  if (local?.nodeId === nodeId && local.removed) return `${nodeId} was removed from the cluster`;
  const self = facts.nodes.find((node) => node.nodeId === nodeId);
  // The node may have been removed already and still needs to rejoin.
  const member = getVoters(facts).includes(nodeId);
  if (getObservations(facts).length > 0 && !member) return `${nodeId} is not a member`;
  return why === "failed" && self?.ready !== true ? describeNodeState(nodeId, facts) : undefined;
}

function describeNodeState(nodeId: string, facts: ClusterFacts): string {
  const node = facts.nodes.find((each) => each.nodeId === nodeId);
  if (node?.contact.state !== "up") return `${nodeId} is not responding: ${node?.contact.detail ?? "unknown node"}`;
  if (node.ready === true) return `${nodeId} is ready and shows no corruption`;
  return `${nodeId} is not ready: ${node.reasons.join("; ")}`;
}

/** @throws CommandError */
function requireRemainingQuorum(nodeId: string, facts: ClusterFacts): void {
  const reason = checkReplacement(facts, nodeId);
  if (reason === undefined) return;
  const problems = getRemainingVoters(facts, nodeId).unhealthy.map((id) => describeNodeState(id, facts));
  const advice =
    problems.length === 0
      ? ". Run this command again when the cluster is healthy"
      : ` (${problems.join("; ")}). Bring the other members back first. If they are permanently lost, use quorumkit-node recover force-single`;
  throw new CommandError(`cannot replace ${nodeId} now: without it, ${reason}${advice}`);
}
