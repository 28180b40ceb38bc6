/** The local host's part of the emergency procedures `recover restart`, `split-brain` and `force-single`. */
import type { NodeConfig } from "@quorumkit/schema";
import { isNewlyRestored, readLocalData } from "../../cluster/formation/records.ts";
import { quorumSize } from "../../cluster/membership/quorum.ts";
import { forceSingle } from "../../fault-tolerance/reconciler/actions/force-single.ts";
import {
  type LocalNode,
  moveDataAside,
  requirePrograms,
  startLocal,
  stopLocal,
} from "../../fault-tolerance/reconciler/actions/local-node.ts";
import { hasPartialData } from "../../fault-tolerance/reconciler/actions/member-data.ts";
import {
  respondingNodes,
  type ClusterFacts,
  findNodeWithLeader,
  runningNodes,
} from "../../fault-tolerance/reconciler/state/cluster-facts.ts";
import { gatherCluster, observeUntil } from "../../fault-tolerance/reconciler/state/gather.ts";
import { compareNatural, CommandError, exitCode, type Output, printResult } from "../../common/command-output.ts";
import {
  type SplitBrainSides,
  findSides,
  listUnknownSides,
} from "../../fault-tolerance/reconciler/diagnosis/split-brain.ts";
import type { Diagnosis } from "../../fault-tolerance/reconciler/diagnosis/diagnosis.ts";
import { type CommonOptions, confirm, requireCluster, formatNextSteps, openLocalNode } from "./context.ts";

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
    throw new CommandError("--stop and --start are mutually exclusive; omit both to restart the node", exitCode.usage);
  }
  using node = await openLocalNode(options, output);
  const { id } = node.config.node;
  if (options.stop !== true) await requirePrograms(node.config);
  const order = startOrder(node.config);
  const parts = options.stop === true ? "stops" : options.start === true ? "starts" : "restarts";
  const description = [
    `This ${parts} ${id} on this host. Its data is not changed.`,
    `To restart the whole cluster, run this command with --stop on every host, then with --start on every host: ${order.join(", ")}.`,
    `The cluster is unavailable until ${quorumSize(order.length)} of ${order.length} members are running.`,
  ].join("\n");
  await confirm(description, options, output);
  let stopped: string | null = null;
  let state: string = "stopped";
  if (options.start !== true) stopped = (await stopLocal(node)) ?? "not running";
  if (stopped === "not running") await requireDown(node);
  if (options.stop !== true) {
    // A restored member needs no others, and they can only rejoin once it is ready. The node itself reports unreadable data.
    const isAlone = await readLocalData(node.config.storage).then(isNewlyRestored, () => false);
    state = await startLocal(node, isAlone ? "ready" : "waiting");
  }
  const text =
    state === "ready"
      ? `${id} is ready. To verify the cluster, run quorumkit-node recover --config …, then check GET /api/v1/cluster/integrity`
      : state === "waiting"
        ? `${id} is running and waiting for the other members: continue on the next host`
        : `${id} is stopped. When all nodes are stopped, run quorumkit-node recover restart --start on ${order.join(", ")}`;
  printResult(output, { ok: true, node_id: id, stopped, state, start_order: order }, text);
}

/** A node that runs with different config files, or in another container, is not found among the processes. */
async function requireDown({ client, config: { node } }: LocalNode): Promise<void> {
  const outcome = await client.request(client.self, { path: "/api/v1/ready" });
  if (outcome.kind !== "response" || outcome.body["node_id"] !== node.id) return;
  throw new CommandError(
    `${node.id} is running, but its process was not found, so it was not stopped. Pass the --config files that it was started with`,
  );
}

/** @throws ConfigError, CommandError */
export async function splitBrainCommand(options: CommonOptions, output: Output): Promise<void> {
  using node = await openLocalNode(options, output);
  requireCluster(node.config);
  const facts = await gatherCluster(node.client, node.config, node.files);
  const sides = findSides(facts);
  const lines = facts.nodes.map(({ nodeId, contact, leader, term, clusterId }) =>
    contact.state === "up"
      ? `  ${nodeId}: leader ${leader ?? "none"}, term ${term ?? 0}, cluster ${clusterId ?? "none"}`
      : `  ${nodeId}: ${contact.detail}`,
  );
  if (sides === undefined) {
    const unknown = listUnknownSides(facts).join(", ");
    if (unknown !== "") {
      const problem = `a split brain cannot be ruled out, because the cluster of ${unknown} is unknown. Nothing was changed:`;
      throw new CommandError([problem, ...lines].join("\n"));
    }
    printResult(output, { ok: true, split: false, changed: false }, ["no split brain detected:", ...lines].join("\n"));
    return;
  }
  output.err(["split brain:", ...lines].join("\n"));
  await resolveSplitBrain(node, sides, options, output);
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
      `no side has a majority of the nodes (${sides.all.map((side) => side.join(", ")).join(" | ")}): you must choose which side to keep. ` +
        "On each host of the other side, run quorumkit-node recover replace --node <its id> --force --yes",
    );
  }
  const document = { ok: true, split: true, majority, minority };
  if (!minority.includes(id)) {
    const text = `${id} is on the majority side (${majority.join(", ")}). Run this command on the hosts of ${minority.join(", ")}`;
    printResult(output, { ...document, changed: false }, text);
    return;
  }
  await requirePrograms(node.config);
  const description = sides.clusters
    ? `${id} belongs to a different cluster than ${majority.join(", ")}. This stops it, moves its data aside (nothing is deleted), and rejoins it empty. Writes that only ${id} has remain in the old data.`
    : `${id} is partitioned from ${majority.join(", ")}. This restarts it, so that it rejoins with its data.`;
  await confirm(description, options, output);
  await stopLocal(node);
  const movedTo = sides.clusters ? await moveDataAside(node.config, Date.now()) : undefined;
  const state = await startLocal(node);
  const text = `${id} has rejoined ${majority.join(", ")}${movedTo === undefined ? "" : `; its old data is in ${movedTo}`}`;
  printResult(output, { ...document, changed: true, moved_to: movedTo ?? null, state }, text);
}

export interface ForceSingleOptions extends CommonOptions {
  force: boolean;
  /** The cluster name, which the operator must type to confirm --force. */
  cluster?: string;
  acceptPartialData?: boolean;
  start: boolean;
}

/** @throws ConfigError, CommandError */
export async function forceSingleCommand(options: ForceSingleOptions, output: Output): Promise<void> {
  using node = await openLocalNode(options, output);
  const { config } = node;
  requireCluster(config);
  const { facts } = await observeUntil(node, isLeaderSettled);
  const own = facts.nodes.find(({ nodeId }) => nodeId === config.node.id);
  if (own?.quorum?.ok === true && own.quorum.voters === 1) {
    printResult(
      output,
      { ok: true, changed: false },
      `${config.node.id} is already a single-member cluster and has a quorum`,
    );
    return;
  }
  requireQuorumLost(facts, options, config.cluster.name);
  const isPartial = await hasPartialData(config);
  if (isPartial && options.acceptPartialData !== true) {
    throw new CommandError(
      `${config.node.id} has only a part of the data, because replication_factor is below the number of members. Nothing was changed. ` +
        "Restore a backup (docs/runbooks/procedures/complete-loss.md), or accept the loss of the rest with --accept-partial-data",
    );
  }
  if (options.start) await requirePrograms(config);
  const others = config.cluster.peers.filter(({ role }) => role === "member").map(({ id }) => id);
  const description = [
    `This makes ${config.node.id} the only member of cluster ${config.cluster.name} and removes ${others.join(", ")}.`,
    "Writes that only the removed members have are lost. They must stay down permanently: an old member that returns with its data would form a second cluster.",
    ...(isPartial ? ["Older data of which this member has no copy is lost too."] : []),
    "The original data on this host is moved aside unchanged.",
  ].join("\n");
  await confirm(description, options, output);
  await stopLocal(node);
  const result = await forceSingle(node);
  const state = options.start ? await startLocal(node) : "stopped";
  const next = [
    ...(options.start ? [] : [`start ${config.node.id} as usual`]),
    `on each of ${others.join(", ")}, run quorumkit-node recover replace --config node.yaml --node <its id> --yes (moves its old data aside and rejoins it empty)`,
    "compare the data with your clients' records: acknowledged writes that only the lost members had are gone",
  ];
  const heading = `${config.node.id} is now a single-member cluster with ${result.keys} keys at revision ${result.revision}. The original data is in ${result.moved_to}.`;
  printResult(output, { ok: true, changed: true, ...result, state, next }, formatNextSteps(heading, next));
}

/** A member keeps reporting a lost leader until an election timeout has passed. */
function isLeaderSettled({ facts }: Diagnosis): boolean {
  return respondingNodes(facts).some(({ quorum }) => quorum?.ok === true) || findNodeWithLeader(facts) === undefined;
}

/** @throws CommandError if the cluster has a quorum or other members are still running */
function requireQuorumLost(facts: ClusterFacts, { force, cluster }: ForceSingleOptions, name: string): void {
  if (force && cluster === name) return;
  if (force) {
    throw new CommandError(`--force requires the name of the cluster: --cluster ${name}`, exitCode.usage);
  }
  const led = findNodeWithLeader(facts) ?? respondingNodes(facts).find(({ quorum }) => quorum?.ok === true);
  if (led !== undefined) {
    throw new CommandError(
      `the cluster has a quorum: ${led.nodeId} reports ${led.leader ?? "a member"} as the leader. Recovery would only lose data; ` +
        "replace lost members with quorumkit-node recover replace --node <id>",
    );
  }
  const others = runningNodes(facts).filter(({ nodeId, gateway }) => nodeId !== facts.self && !gateway);
  if (others.length > 0) {
    const names = others.map(({ nodeId }) => nodeId).join(", ");
    throw new CommandError(
      `other members are still running (${names}): bring the rest back with their data, and the quorum returns automatically. ` +
        `To abandon the running members, stop them first, or override this check with --force --cluster ${name}`,
    );
  }
}
