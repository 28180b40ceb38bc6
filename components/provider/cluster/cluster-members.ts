/**
 * `quorumkit:cluster:ClusterMembers`: waits until the members form one cluster, and removes members before their processes
 * are stopped (Pulumi runs deletes at the end of an update). Deleting this resource is a no-op: stopped nodes keep their
 * data and remain members of the stopped cluster.
 */
import { parseDuration } from "@quorumkit/schema";
import { clusterMembersInputs } from "../../resources/host/inputs/cluster.ts";
import type { Handler, Properties } from "../core/handler.ts";
import { readInputs } from "../core/inputs.ts";
import { createHandler } from "../core/create-handler.ts";
import {
  listBacklogs,
  listPendingRotations,
  isReady,
  isView,
  type MemberStatus,
  probeMembers,
  waitForCluster,
} from "./formation.ts";
import { type ClusterNode, type ConnectNodes, type NodeApi, getRecordedToken } from "./node-api.ts";
import { prepareRemovals, removeMembers } from "./remove-members.ts";

const recordedNodesSchema = clusterMembersInputs.pick({ nodes: true });

/** Creates the handler. `timeoutMs` is how long a removal waits for members to be ready. */
export function clusterMembers(connect: ConnectNodes<NodeApi>, timeoutMs = 10_000): Handler {
  return createHandler(clusterMembersInputs, {
    replacing: ["cluster"],
    secrets: ["joinToken"],
    outputs: ["clusterId"],
    getId: ({ cluster }) => cluster,

    async diffLive({ signal }, { old, inputs, changes }) {
      const before = getRecordedNodes(old);
      const has = (nodes: readonly ClusterNode[], id: string) => nodes.some((node) => node.id === id);
      const removed = before.filter(({ id }) => !has(inputs.nodes, id)).map(({ id }) => `removes member ${id}`);
      const added = inputs.nodes.filter(({ id }) => !has(before, id)).map(({ id }) => `waits for ${id}`);
      if (changes.length > 0) return { notes: [...removed, ...added] };
      // Killed members are restarted by their own resources, which do not wait for each other.
      const statuses = await probeMembers(connect(inputs.cluster, inputs.joinToken), inputs.nodes, signal);
      const down = statuses.filter(({ response }) => response?.ready !== true).map(({ node }) => node.id);
      const notes = [
        ...down.map((id) => `waits for ${id}, which is not ready`),
        ...listUnknownMembers(statuses).map(({ id }) => `removes member ${id}, which is not listed`),
        ...listBacklogs(statuses),
        ...listPendingRotations(statuses),
      ];
      // A restore or a quorum recovery gives the same nodes a new cluster ID.
      const ids = statuses.flatMap(({ view }) => (isView(view) ? [view.clusterId] : []));
      const newId = ids.find((id) => id !== old["clusterId"]);
      if (newId !== undefined) notes.push(`records the new cluster ID ${newId}`);
      return notes.length === 0 ? {} : { notes, drift: "clusterId" };
    },

    predictOutputs: (old) => (typeof old["clusterId"] === "string" ? { clusterId: old["clusterId"] } : {}),

    async update({ signal, log }, inputs, old) {
      const before = getRecordedNodes(old);
      const dropped = before.filter(({ id }) => !inputs.nodes.some((node) => node.id === id));
      const waitForMembers = () =>
        waitForCluster(
          connect(inputs.cluster, inputs.joinToken),
          inputs.nodes,
          parseDuration(inputs.readyTimeout),
          signal,
          (line) => void log("info", line),
        );
      const api = connect(inputs.cluster, inputs.joinToken, getRecordedToken(old));
      const probe = () => probeMembers(api, [...inputs.nodes, ...dropped], signal);
      const remove = async (nodes: readonly ClusterNode[]): Promise<void> => {
        if (nodes.length === 0) return;
        const { removals } = await prepareRemovals(probe, nodes, { timeoutMs, signal });
        await removeMembers(api, removals, { log, signal });
      };
      const statuses = ownsMembership(inputs.nodes) ? await probe() : [];
      const leaving = [...dropped, ...listUnknownMembers(statuses)];
      if (leaving.length > 0 && inputs.nodes.some(({ id }) => !before.some((node) => node.id === id))) {
        // New members join before the old ones leave. But etcd adds no member while another is down.
        const ready = statuses.filter(isReady).map(({ node }) => node);
        await remove(leaving.filter((node) => !ready.includes(node)));
        await waitForMembers();
      }
      await remove(leaving);
      return { ...inputs, clusterId: await waitForMembers() };
    },
  });
}

/** On other targets, members may have been added by hand. */
function ownsMembership(nodes: readonly ClusterNode[]): boolean {
  return nodes.some(({ ssh }) => ssh !== undefined);
}

/** Returns the members that joined in an update that failed and was then reverted. The state does not have them. */
function listUnknownMembers(statuses: readonly MemberStatus[]): ClusterNode[] {
  const known = statuses.map(({ node }) => node);
  if (!ownsMembership(known)) return [];
  const ids = new Set(statuses.flatMap(({ view }) => (isView(view) ? view.members.map(({ id }) => id) : [])));
  return [...ids]
    .filter((id) => !known.some((node) => node.id === id))
    .map((id) => ({ id, address: "", checksum: "" }));
}

function getRecordedNodes(old: Properties): ClusterNode[] {
  // An unreadable list must not count as empty, or leaving members would be stopped without being removed.
  return old["nodes"] === undefined ? [] : readInputs(recordedNodesSchema, old).nodes;
}
