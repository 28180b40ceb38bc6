/**
 * `quorumkit:cluster:LeaderLast`: runs before the nodes. It plans the rollout, rejects it if a restart is not safe, and transfers
 * the leadership. The nodes' own resources then carry out the `repair` and `restart` steps, in the order that `repairs` gives.
 */
import * as z from "zod";
import { leaderLastInputs } from "../../resources/host/inputs/cluster.ts";
import { createHandler } from "../core/create-handler.ts";
import type { Handler, Properties } from "../core/handler.ts";
import { readInputs } from "../core/inputs.ts";
import { poll } from "../core/requests.ts";
import { rejectClusterRename } from "./cluster-rename.ts";
import type { InspectNode } from "./drivers.ts";
import { findAgreedLeader, isReady, probeMembers } from "./formation.ts";
import { type ConnectNodes, getRecordedToken, type NodeApi } from "./node-api.ts";
import { listCurrentNodes } from "./recorded-nodes.ts";
import { describeSteps, evaluateRollout, type Rollout } from "./rollout.ts";
import { requireSafeSteps, type WaitOptions, warnIfNoneReady } from "./safe-stop.ts";

const inputSchema = leaderLastInputs.extend({
  /** The provider computes it. It is an input so that a preview, and a saved plan, have the order of the update. */
  repairs: z.array(z.string()).default([]),
});

const recordedNodesSchema = leaderLastInputs.pick({ nodes: true });

export interface LeaderLastDeps {
  connect: ConnectNodes<NodeApi>;
  inspect: InspectNode;
  /** How long to wait for members to be ready and for a new leader, in milliseconds. */
  timeoutMs: number;
}

/** ClusterMembers carries out the other steps. */
function listOwnSteps(steps: Rollout["steps"]): Rollout["steps"] {
  return steps.filter(({ action }) => action !== "add" && action !== "remove");
}

export function leaderLast({ connect, inspect, timeoutMs }: LeaderLastDeps): Handler {
  /** Uses the live state, not the recorded one: an update may have been interrupted. Undefined if there is nothing to order. */
  const open = async (inputs: z.output<typeof leaderLastInputs>, old: Properties, signal: AbortSignal) => {
    const { cluster, dockerHost, joinToken } = inputs;
    const wanted = await Promise.all(
      inputs.nodes.map(async (node) => {
        const running = node.away ? node : await inspect({ ...node, dockerHost });
        return {
          ...node,
          formerAddress: running?.address,
          isRunning: !!running,
          isCurrent: running?.rolls === node.rolls,
        };
      }),
    );
    const restart = wanted.filter(({ isCurrent }) => !isCurrent).map(({ id }) => id);
    if (restart.length === 0 || !wanted.some(({ isRunning }) => isRunning)) return undefined;
    const { nodes, ...goals } = listCurrentNodes(wanted, recordedNodesSchema.safeParse(old).data?.nodes ?? []);
    const api = connect(cluster, joinToken, getRecordedToken(old));
    const observe = async () => evaluateRollout(await probeMembers(api, nodes, signal), { ...goals, restart });
    return { api, observe };
  };

  return createHandler(inputSchema, {
    replacing: ["cluster"],
    secrets: ["joinToken"],
    getId: ({ cluster }) => cluster,
    // The last order stays until there are steps again.
    isCompared: (name) => name !== "repairs",
    checkLive: (_context, olds, news) => rejectClusterRename(olds, news),
    completeInputs: () => ({ repairs: [] }),

    async completeInputsLive({ unknowns, signal }, olds = {}, news) {
      const opened = unknowns?.size ? undefined : await open(readInputs(leaderLastInputs, news), olds, signal);
      const { steps = [] } = (await opened?.observe()) ?? {};
      return { repairs: steps.filter(({ action }) => action === "repair").map(({ id }) => id) };
    },

    async diffLive({ signal }, { old, inputs }) {
      const rollout = await (await open(inputs, old, signal))?.observe();
      const notes = rollout === undefined ? [] : describeSteps(rollout, listOwnSteps(rollout.steps));
      // Earlier releases have recorded no order.
      return { notes, drift: notes.length > 0 || old["repairs"] === undefined ? "nodes" : undefined };
    },

    // It also runs on create: members may already exist if this resource was lost or added later.
    async update({ log, signal }, inputs, old) {
      const opened = await open(inputs, old, signal);
      if (opened === undefined) return inputs;
      const options = { timeoutMs, log, signal };
      const rollout = await requireSafeSteps(opened.observe, listOwnSteps, options);
      await warnIfNoneReady(rollout, options);
      const [first] = rollout.steps;
      if (first?.action === "transfer") await transferLeadership(opened.api, rollout, first.id, options);
      return inputs;
    },
  });
}

async function transferLeadership(
  api: NodeApi,
  { statuses }: Rollout,
  to: string,
  { timeoutMs, log, signal }: WaitOptions,
): Promise<void> {
  const ready = statuses.filter(isReady).map(({ node }) => node);
  const via = ready.find(({ id }) => id === findAgreedLeader(statuses)) ?? ready[0];
  if (via === undefined) throw new Error("no member is ready to transfer the leadership");
  await api.transfer(via, to, signal);
  const findLeader = async () => findAgreedLeader(await probeMembers(api, ready, signal));
  const { done } = await poll(findLeader, (id) => id === to, timeoutMs, signal);
  if (!done)
    throw new Error(
      `${to} did not become the leader after ${via.id} transferred the leadership to it. Nothing was changed`,
    );
  await log("info", `moved the leadership to ${to}`);
}
