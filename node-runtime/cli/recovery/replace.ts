/** `recover corrupted` and `recover replace`: make a member rejoin without its data. */
import { quorumSize } from "../../cluster/membership/quorum.ts";
import { removeNode } from "../../fault-tolerance/reconciler/actions/cluster-calls.ts";
import { replaceLocalData, type LocalNode } from "../../fault-tolerance/reconciler/actions/local-node.ts";
import { diagnose, emptyHistory } from "../../fault-tolerance/reconciler/diagnosis/diagnosis.ts";
import { getRemainingVoters } from "../../fault-tolerance/reconciler/guards.ts";
import { respondingNodes, getVoters, type ClusterFacts } from "../../fault-tolerance/reconciler/state/cluster-facts.ts";
import { CommandError, exitCode, type Output, printResult } from "../../command/output.ts";
import { type CommonOptions, confirm, pollUntil, requireCluster, requireNode, withLocalNode } from "./context.ts";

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
  await withLocalNode(options, output, async (node) => {
    const { config } = node;
    requireNode(config, options.node);
    requireCluster(config);
    const facts = await pollUntil(node, (current) => {
      const { enough, couldBe } = evaluateRemainingVoters(options.node, current);
      return enough || !couldBe;
    });
    const problem = findProblem(why, options.node, facts);
    if (problem === undefined && !options.force) {
      const state = describeNodeState(options.node, facts);
      const text = `${state}: there is nothing to replace. Use --force to replace it anyway`;
      printResult(output, { ok: true, changed: false, node_id: options.node, detail: state }, text);
      return;
    }
    requireRemainingQuorum(options.node, facts);
    await (options.node === config.node.id
      ? replaceLocal(node, problem, options, output)
      : replaceRemote(node, problem, options, output));
  });
}

async function replaceLocal(
  node: LocalNode,
  problem: string | undefined,
  options: ReplaceOptions,
  output: Output,
): Promise<void> {
  const description = [
    ...(problem === undefined ? [] : [problem]),
    `This removes ${options.node} from the cluster, moves its data aside (nothing is deleted), and starts it empty. It then copies the state from the other members.`,
  ].join("\n");
  await confirm(description, options, output);
  const { movedTo, state } = await replaceLocalData(node, { start: options.start });
  const text =
    state === "stopped"
      ? `${options.node} now has an empty data directory; start it to rejoin the cluster. Old data: ${movedTo ?? "none"}`
      : `${options.node} has rejoined with the state of the other members. Its old data is in ${movedTo ?? "none"}; keep it until you know the cause. To verify, check GET /api/v1/cluster/integrity`;
  printResult(output, { ok: true, changed: true, node_id: options.node, moved_to: movedTo ?? null, state }, text);
}

async function replaceRemote(
  node: LocalNode,
  problem: string | undefined,
  options: ReplaceOptions,
  output: Output,
): Promise<void> {
  const description = [
    ...(problem === undefined ? [] : [problem]),
    `This removes ${options.node} from the cluster. Its data can only be moved aside on its own host.`,
  ].join("\n");
  await confirm(description, options, output);
  const removed = await removeNode(node.asker, options.node);
  const next = [
    `on the host of ${options.node}, run quorumkit-node recover corrupted --config node.yaml --node ${options.node} --yes (moves the old data aside and starts it empty)`,
    `if the host is lost, start a new one with the same node.id and address and an empty storage.data_dir; it joins automatically`,
    "poll GET /admin/cluster/sync-status until in_sync is true, then check GET /api/v1/cluster/integrity",
  ];
  const text = [
    removed ? `${options.node} is no longer a member. Next:` : `${options.node} had already been removed. Next:`,
    ...next.map((line, index) => `  ${index + 1}. ${line}`),
  ].join("\n");
  printResult(output, { ok: true, changed: removed, node_id: options.node, next }, text);
}

/** Returns the evidence for replacing the node, or undefined if it is healthy. */
function findProblem(why: "corrupted" | "failed", nodeId: string, facts: ClusterFacts): string | undefined {
  const { findings, pending } = diagnose(facts, emptyHistory);
  const data = ["database-corruption", "log-corruption", "state-divergence"];
  const found = [...findings, ...pending].find(
    ({ condition, node }) => node === nodeId && (why === "failed" || data.includes(condition)),
  );
  if (found !== undefined) return found.evidence.join("\n");
  const { local } = facts;
  if (local?.nodeId === nodeId && local.removed) return `${nodeId} was removed from the cluster`;
  const self = facts.nodes.find((node) => node.nodeId === nodeId);
  // The node may have been removed already and still needs to rejoin.
  const member = getVoters(facts).includes(nodeId);
  if (respondingNodes(facts).some(({ members }) => members.length > 0) && !member) return `${nodeId} is not a member`;
  return why === "failed" && self?.ready !== true ? describeNodeState(nodeId, facts) : undefined;
}

function describeNodeState(nodeId: string, facts: ClusterFacts): string {
  const node = facts.nodes.find((each) => each.nodeId === nodeId);
  if (node?.contact.kind !== "answers") return `${nodeId} is not responding: ${node?.contact.detail ?? "unknown node"}`;
  if (node.ready === true) return `${nodeId} is ready and shows no corruption`;
  return `${nodeId} is not ready: ${node.reasons.join("; ")}`;
}

/** Enough remaining voters must be healthy, because the discarded copy may be the only other one. */
function evaluateRemainingVoters(nodeId: string, facts: ClusterFacts) {
  const { healthy, unhealthy } = getRemainingVoters(facts, nodeId);
  const others = [...healthy, ...unhealthy];
  const voters = others.length + 1;
  const needed = quorumSize(voters);
  const suffice = (count: number) => count >= needed || (count === others.length && count > 0);
  // A running node may be ready soon: it has just started or is too busy to respond in time.
  const running = facts.nodes.filter(
    ({ nodeId: id, contact }) => others.includes(id) && (contact.kind !== "silent" || contact.way === "hangs"),
  );
  return { healthy, unhealthy, voters, needed, enough: suffice(healthy.length), couldBe: suffice(running.length) };
}

/** @throws CommandError */
function requireRemainingQuorum(nodeId: string, facts: ClusterFacts): void {
  const { healthy, unhealthy, voters, needed, enough } = evaluateRemainingVoters(nodeId, facts);
  if (enough) return;
  const problems = unhealthy.map((id) => describeNodeState(id, facts));
  throw new CommandError(
    `cannot replace ${nodeId} now: without it, ${healthy.length} of ${voters} voters are healthy, and a quorum needs ${needed} ` +
      `(${problems.join("; ")}). ` +
      "Bring the other members back first. If they are permanently lost, use quorumkit-node recover force-single",
    exitCode.failure,
  );
}
