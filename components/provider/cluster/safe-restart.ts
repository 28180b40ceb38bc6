/** The check of a node's own resource: a process, a unit or a container restarts only if its step is safe now. */
import { mapAt, type NodeConfig } from "@quorumkit/schema";
import { fileNames } from "../../plan/clustered.ts";
import { apiAddress, peerApiAddress } from "../../plan/endpoints.ts";
import type { Properties } from "../core/handler.ts";
import { getRecordedConfig } from "../node/inputs.ts";
import { probeMembers } from "./formation.ts";
import { type ClusterNode, nodeApi } from "./node-api.ts";
import { evaluateRollout, isStop } from "./rollout.ts";
import { requireSafeSteps, type WaitOptions } from "./safe-stop.ts";

interface NodeRestart {
  wanted: NodeConfig;
  /** The config that it runs, if known. */
  running: NodeConfig | undefined;
  /** The resource's inputs and its previous state. Their files have the join tokens. */
  inputs: Properties;
  old: Properties;
  /** It was ready a moment ago, so a probe that fails now does not mean that it is down. */
  wasReady: boolean;
  /** The node and the other members, if they are not reached at the addresses in the configs. */
  nodes?: readonly ClusterNode[];
  ssh?: ClusterNode["ssh"];
}

/** @throws if the cluster cannot do without the node within the timeout */
export async function requireSafeRestart(restart: NodeRestart, options: WaitOptions): Promise<void> {
  const { wanted, running = wanted, inputs, old, wasReady, ssh } = restart;
  const { id, role } = running.node;
  if (role !== "member" || !running.cluster.peers.some((peer) => peer.role === "member")) return;
  const { nodes = listNodes(running, wanted, ssh) } = restart;
  // Without the token, only the members' readiness is known.
  const api = nodeApi(wanted.cluster.name, getJoinToken(inputs) ?? "", getJoinToken(old));
  const observed = new Map(wasReady ? [[id, { state: "ready" as const }]] : []);
  const observe = async () =>
    evaluateRollout(await probeMembers(api, nodes, options.signal), { restart: [id], observed });
  await requireSafeSteps(observe, (steps) => steps.filter(isStop), options);
}

/** The members that have already restarted for this update listen at their wanted addresses. */
function listNodes(running: NodeConfig, wanted: NodeConfig, ssh: ClusterNode["ssh"]): ClusterNode[] {
  const peers = running.cluster.peers
    .filter(({ role }) => role === "member")
    .map((peer) => ({
      id: peer.id,
      address: peerApiAddress(wanted, wanted.cluster.peers.find(({ id }) => id === peer.id) ?? peer),
      formerAddress: peerApiAddress(running, peer),
    }));
  return [{ id: running.node.id, address: apiAddress(running) }, ...peers].map((node) => ({
    ...node,
    ssh,
    checksum: "",
  }));
}

function getJoinToken(properties: Properties): string | undefined {
  const fromFile = mapAt(properties, "files")[fileNames.joinToken];
  return typeof fromFile === "string" ? fromFile : getRecordedConfig(properties)?.cluster.joinToken;
}
