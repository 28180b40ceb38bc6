/**
 * `quorumkit:cluster:ClusterMembers`: runs after the nodes, and carries out the `add` and `remove` steps of a rollout. Pulumi
 * stops the removed members afterwards, because it deletes last. Deleting this resource is a no-op: stopped nodes keep their
 * data and remain members of the stopped cluster.
 */
import { setTimeout as delay } from "node:timers/promises";
import { parseDuration } from "@quorumkit/schema";
import { ProgressTracker } from "@quorumkit/schema/internal/kit/progress.ts";
import type * as z from "zod";
import { clusterMembersInputs } from "../../resources/host/inputs/cluster.ts";
import { createHandler } from "../core/create-handler.ts";
import { type Context, type Handler, type Properties, rejectionNotePrefix } from "../core/handler.ts";
import { readInputs } from "../core/inputs.ts";
import {
  followMembers,
  getClusterId,
  isReady,
  listBacklogs,
  listFailedRestores,
  listPendingRotations,
  listUnmetConditions,
  lostQuorumHint,
  type MemberStatus,
  probeMembers,
} from "./formation.ts";
import { type ConnectNodes, getRecordedToken, type NodeApi } from "./node-api.ts";
import { listCurrentNodes } from "./recorded-nodes.ts";
import { listDueRemovals, removeMembers } from "./remove-members.ts";
import { describeSteps, describeSurplus, evaluateRollout } from "./rollout.ts";
import { electionMs } from "./safe-stop.ts";

type Inputs = z.output<typeof clusterMembersInputs>;

const recordedNodesSchema = clusterMembersInputs.pick({ nodes: true });

const restoreGraceMs = 2_000;

export function clusterMembers(connect: ConnectNodes<NodeApi>): Handler {
  return createHandler(clusterMembersInputs, {
    replacing: ["cluster"],
    secrets: ["joinToken"],
    outputs: ["clusterId"],
    getId: ({ cluster }) => cluster,

    async diffLive({ signal }, { old, inputs, changes }) {
      const { nodes, ...goals } = listCurrentNodes(inputs.nodes, getRecordedNodes(old));
      const statuses = await probeMembers(
        connect(inputs.cluster, inputs.joinToken, getRecordedToken(old)),
        nodes,
        signal,
      );
      // Their own resources start them first.
      const down = statuses.filter((status) => !isReady(status)).map(({ node }) => node.id);
      const rollout = evaluateRollout(statuses, { ...goals, restart: down });
      const steps = rollout.steps.filter(({ action }) => action === "add" || action === "remove");
      const notes = describeSteps(rollout, steps);
      if (rollout.surplus.length > 0) notes.push(`${rejectionNotePrefix}${describeSurplus(rollout)}`);
      const absent = goals.elsewhere.filter((id) => !rollout.members.some((member) => member.id === id));
      notes.push(
        ...absent.map((id) => `${rejectionNotePrefix}${id} is away, but is no longer a voter. Fix: replace its host`),
      );
      if (changes.length > 0) return { notes };
      notes.push(...down.map((id) => `waits for ${id}, which is not ready`));
      notes.push(...listBacklogs(statuses), ...listPendingRotations(statuses));
      // A restore or a quorum recovery gives the same nodes a new cluster ID.
      const id = getClusterId(statuses);
      if (id !== "" && id !== old["clusterId"]) notes.push(`records the new cluster ID ${id}`);
      return notes.length === 0 ? {} : { notes, drift: "clusterId" };
    },

    predictOutputs: (old) => (typeof old["clusterId"] === "string" ? { clusterId: old["clusterId"] } : {}),

    async update(context, inputs, old) {
      const api = connect(inputs.cluster, inputs.joinToken, getRecordedToken(old));
      return { ...inputs, clusterId: await converge(api, inputs, old, context) };
    },
  });
}

function getRecordedNodes(old: Properties): Inputs["nodes"] {
  // An unreadable list must not count as empty, or leaving members would be stopped without being removed.
  return old["nodes"] === undefined ? [] : readInputs(recordedNodesSchema, old).nodes;
}

/** Returns the cluster's ID once its voters are the wanted nodes. New members join on their own. */
async function converge(api: NodeApi, inputs: Inputs, old: Properties, { log, signal }: Context): Promise<string> {
  const { nodes, ...goals } = listCurrentNodes(inputs.nodes, getRecordedNodes(old));
  // The probe of a dead host takes long.
  const removed = new Set<string>();
  const observe = async () => {
    const remaining = nodes.filter(({ id }) => !removed.has(id));
    return evaluateRollout(await probeMembers(api, remaining, signal), goals);
  };
  const timeoutMs = parseDuration(inputs.readyTimeout);
  const tracker = new ProgressTracker();
  const measure = followMembers((line) => void log("info", line));
  let deadline = Date.now() + timeoutMs;
  let rotations = "";
  let failedSince: number | undefined;
  for (let pause = 50; ; pause = Math.min(pause * 1.5, 1_000)) {
    await delay(pause, undefined, { signal });
    const rollout = await observe();
    const statuses = rollout.statuses.filter(({ node }) => !goals.leaving.includes(node.id));
    const isServing = statuses.some(isReady);
    if (listDueRemovals(rollout.steps).length > 0 && (isServing || !statuses.some(isStarting))) {
      // Waiting does not bring back a lost majority.
      const limit = isServing ? timeoutMs : Math.min(timeoutMs, electionMs);
      const ids = await removeMembers(api, observe, { log, signal, timeoutMs: limit });
      for (const id of ids) removed.add(id);
      if (ids.length > 0) deadline = Date.now() + timeoutMs;
      continue;
    }
    const lines = listUnmetConditions(statuses, goals.elsewhere);
    if (lines.length === 0 && rollout.steps.length === 0) {
      if (rollout.surplus.length > 0) throw new Error(describeSurplus(rollout));
      return getClusterId(statuses);
    }
    const failures = listFailedRestores(statuses);
    // A member that has just been given a corrected config may still report the previous failure.
    failedSince = failures.length === 0 ? undefined : (failedSince ?? Date.now());
    if (failedSince !== undefined && Date.now() - failedSince >= restoreGraceMs) {
      throw new Error(`the restore failed, so the cluster is not serving requests:\n${failures.join("\n")}`);
    }
    // Members rotate keys one at a time, so the timeout applies to each step of the rotation.
    const pending = listPendingRotations(statuses).join();
    if (tracker.advance(measure(statuses)).length > 0 || pending !== rotations) deadline = Date.now() + timeoutMs;
    rotations = pending;
    if (Date.now() + pause < deadline) continue;
    const problem = `the nodes did not form a cluster within ${timeoutMs / 1_000} s of their last progress (the target's start_timeout):`;
    const advice = statuses.length > 1 && old["nodes"] && !isServing ? [lostQuorumHint] : [];
    throw new Error([problem, ...lines, ...advice].join("\n"));
  }
}

/** Whether the node is restoring or copying data, after which it may have a quorum. */
function isStarting({ response }: MemberStatus): boolean {
  return response?.ready === false && Object.keys(response.progress ?? {}).length > 0;
}
