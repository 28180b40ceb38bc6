/** The local host's part of the emergency procedures `recover restart`, `split-brain` and `force-single`. */
import type { NodeConfig } from "@quorumkit/schema";
import { quorumSize } from "../../cluster/membership/quorum.ts";
import { forceSingle } from "../../fault-tolerance/reconciler/actions/force-single.ts";
import {
  type LocalNode,
  moveDataAside,
  startLocal,
  stopLocal,
} from "../../fault-tolerance/reconciler/actions/local-node.ts";
import {
  respondingNodes,
  type ClusterFacts,
  findNodeWithLeader,
  type SplitBrainSides,
  findSides,
} from "../../fault-tolerance/reconciler/state/cluster-facts.ts";
import { gatherCluster } from "../../fault-tolerance/reconciler/state/gather.ts";
import { compareNatural, CommandError, exitCode, type Output, printResult } from "../../command/output.ts";
import { type CommonOptions, confirm, pollUntil, requireCluster, withLocalNode } from "./context.ts";

export interface RestartOptions extends CommonOptions {
  /** Only stop the node. */
  stop?: boolean;
  /** Only start the node. */
  start?: boolean;
}

/**
 * The members, sorted by name, so that every host prints the same list. Any order is safe: Raft elects only a member
 * that has all committed entries.
 */
export function startOrder({ node, cluster }: NodeConfig): string[] {
  const members = [node, ...cluster.peers].filter(({ role }) => role === "member");
  return members.map(({ id }) => id).sort(compareNatural);
}

/** @throws ConfigError, CommandError */
export async function restartCommand(options: RestartOptions, output: Output): Promise<void> {
  if (options.stop === true && options.start === true) {
    throw new CommandError(
      "--stop and --start exclude each other: without both, the node is stopped and started",
      exitCode.usage,
    );
  }
  await withLocalNode(options, output, async (node) => {
    const { id } = node.config.node;
    const order = startOrder(node.config);
    const parts = options.stop === true ? "stops" : options.start === true ? "starts" : "stops and starts";
    const description = [
      `${parts} ${id} on this host; its data stays as it is.`,
      `An emergency restart of the whole cluster: --stop on every host, then --start on every host: ${order.join(", ")}.`,
      `Nothing is decided before ${quorumSize(order.length)} of ${order.length} run; each waits for the others until then.`,
    ].join("\n");
    await confirm(description, options, output);
    let stopped: string | null = null;
    let state: string = "stopped";
    if (options.start !== true) stopped = (await stopLocal(node)) ?? "not running";
    if (options.stop !== true) state = await startLocal(node, "waiting");
    const text =
      state === "ready"
        ? `${id} is ready. Check: quorumkit-node recover --config … says that nothing is wrong, then GET /api/v1/cluster/integrity`
        : state === "waiting"
          ? `${id} runs and waits for the other members: start the next host`
          : `${id} is stopped. When all nodes are stopped, run quorumkit-node recover restart --start on ${order.join(", ")}`;
    printResult(output, { ok: true, node_id: id, stopped, state, start_order: order }, text);
  });
}

/** @throws ConfigError, CommandError */
export async function splitBrainCommand(options: CommonOptions, output: Output): Promise<void> {
  await withLocalNode(options, output, async (node) => {
    requireCluster(node.config);
    const facts = await gatherCluster(node);
    const sides = findSides(facts);
    const lines = facts.nodes.map(({ nodeId, contact, leader, term, clusterId }) =>
      contact.kind === "answers"
        ? `  ${nodeId}: leader ${leader ?? "none"}, term ${term ?? 0}, cluster ${clusterId ?? "none"}`
        : `  ${nodeId}: ${contact.detail}`,
    );
    if (sides === undefined) {
      printResult(
        output,
        { ok: true, split: false, changed: false },
        ["there is no split brain:", ...lines].join("\n"),
      );
      return;
    }
    output.err(["split brain:", ...lines].join("\n"));
    await resolveSplitBrain(node, sides, options, output);
  });
}

async function resolveSplitBrain(
  node: LocalNode,
  sides: SplitBrainSides,
  options: CommonOptions,
  output: Output,
): Promise<void> {
  const { id } = node.config.node;
  const { majority, minority } = sides;
  if (majority === undefined) {
    throw new CommandError(
      `no side has more than half of the nodes (${sides.all.map((side) => side.join(", ")).join(" | ")}): which one is kept is decided by a person. ` +
        "On each host of the other side: quorumkit-node recover replace --node <its id> --force --yes",
      exitCode.failure,
    );
  }
  const document = { ok: true, split: true, majority, minority };
  if (!minority.includes(id)) {
    const text = `${id} is with the majority (${majority.join(", ")}). Run this on the hosts of ${minority.join(", ")}`;
    printResult(output, { ...document, changed: false }, text);
    return;
  }
  const description = sides.clusters
    ? `${id} belongs to another cluster than ${majority.join(", ")}: it is stopped, its data is moved aside (nothing is deleted), and it joins them empty. What only it has is in the data that is moved aside.`
    : `${id} is cut off from ${majority.join(", ")}: it is stopped, and started again; it joins them with its data.`;
  await confirm(description, options, output);
  await stopLocal(node);
  const movedTo = sides.clusters ? await moveDataAside(node.config, node.now()) : undefined;
  const state = await startLocal(node);
  const text = `${id} is with ${majority.join(", ")} again${movedTo === undefined ? "" : `; its old data is in ${movedTo}`}`;
  printResult(output, { ...document, changed: true, moved_to: movedTo ?? null, state }, text);
}

export interface ForceSingleOptions extends CommonOptions {
  force: boolean;
  /** The cluster name, which the operator must type to confirm --force. */
  cluster?: string;
  start: boolean;
}

/** @throws ConfigError, CommandError */
export async function forceSingleCommand(options: ForceSingleOptions, output: Output): Promise<void> {
  await withLocalNode(options, output, async (node) => {
    const { config } = node;
    requireCluster(config);
    // A member keeps reporting a lost leader until an election timeout has passed.
    const facts = await pollUntil(node, (current) => hasQuorum(current) || findNodeWithLeader(current) === undefined);
    const own = facts.nodes.find(({ nodeId }) => nodeId === config.node.id);
    if (own?.quorum?.ok === true && own.quorum.voters === 1) {
      printResult(
        output,
        { ok: true, changed: false },
        `${config.node.id} is a cluster of one already, and has its quorum`,
      );
      return;
    }
    requireQuorumLost(facts, options, config.cluster.name);
    const others = config.cluster.peers.filter(({ role }) => role === "member").map(({ id }) => id);
    const description = [
      `makes ${config.node.id} the whole cluster ${config.cluster.name}: ${others.join(", ")} are no members any more.`,
      "What only they have is lost. They must be down for good: an old member that comes back with its data would be a second cluster.",
      "The data of this host is moved aside as it is.",
    ].join("\n");
    await confirm(description, options, output);
    await stopLocal(node);
    const result = await forceSingle(config, node);
    const state = options.start ? await startLocal(node) : "stopped";
    const next = [
      ...(options.start ? [] : [`start ${config.node.id} as usual`]),
      `on each of ${others.join(", ")}: quorumkit-node recover replace --config node.yaml --node <its id> --yes (moves its old data aside; it joins empty)`,
      "compare what clients were told with what is there: acknowledged writes that only lost members had are gone",
    ];
    const text = [
      `${config.node.id} is a cluster of one with ${result.keys} keys at revision ${result.revision}. The data as it was: ${result.movedTo}. Next:`,
      ...next.map((line, index) => `  ${index + 1}. ${line}`),
    ].join("\n");
    const { movedTo, revision, keys } = result;
    printResult(output, { ok: true, changed: true, moved_to: movedTo, revision, keys, state, next }, text);
  });
}

function hasQuorum(facts: ClusterFacts): boolean {
  return respondingNodes(facts).some(({ quorum }) => quorum?.ok === true);
}

/** @throws CommandError if the cluster has a quorum or other members are still running */
function requireQuorumLost(facts: ClusterFacts, { force, cluster }: ForceSingleOptions, name: string): void {
  if (force && cluster === name) return;
  if (force) {
    throw new CommandError(`--force takes the name of the cluster: --cluster ${name}`, exitCode.usage);
  }
  const led = findNodeWithLeader(facts) ?? respondingNodes(facts).find(({ quorum }) => quorum?.ok === true);
  if (led !== undefined) {
    throw new CommandError(
      `the cluster has its quorum: ${led.nodeId} says that ${led.leader ?? "somebody"} leads. Recovery would only lose data; ` +
        "members that are gone are replaced with quorumkit-node recover replace --node <id>",
      exitCode.failure,
    );
  }
  const others = facts.nodes.filter(
    ({ nodeId, gateway, contact }) =>
      nodeId !== facts.self && !gateway && (contact.kind !== "silent" || contact.way === "hangs"),
  );
  if (others.length > 0) {
    const names = others.map(({ nodeId }) => nodeId).join(", ");
    throw new CommandError(
      `${names} still run: bring the others back with their data, and the quorum comes back by itself. ` +
        `If they are given up, stop them first; --force --cluster ${name} goes on all the same`,
      exitCode.failure,
    );
  }
}
