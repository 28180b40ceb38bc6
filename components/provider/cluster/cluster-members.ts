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
import { listBacklogs, listPendingRotations, isView, probeMembers, waitForCluster } from "./formation.ts";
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
      const dropped = getRecordedNodes(old).filter(({ id }) => !inputs.nodes.some((node) => node.id === id));
      if (dropped.length > 0) {
        const api = connect(inputs.cluster, inputs.joinToken, getRecordedToken(old));
        const probe = () => probeMembers(api, [...inputs.nodes, ...dropped], signal);
        const { removals } = await prepareRemovals(probe, dropped, { timeoutMs, signal });
        await removeMembers(api, removals, { log, signal });
      }
      const clusterId = await waitForCluster(
        connect(inputs.cluster, inputs.joinToken),
        inputs.nodes,
        parseDuration(inputs.readyTimeout),
        signal,
        (line) => void log("info", line),
      );
      return { ...inputs, clusterId };
    },
  });
}

function getRecordedNodes(old: Properties): ClusterNode[] {
  // An unreadable list must not count as empty, or leaving members would be stopped without being removed.
  return old["nodes"] === undefined ? [] : readInputs(recordedNodesSchema, old).nodes;
}
