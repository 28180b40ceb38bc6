/**
 * `quorumkit:cluster:LeaderLast`: runs before the first member restarts in a rollout. It rejects the rollout if the cluster
 * cannot tolerate a restart, and transfers leadership to a member that restarts last or not at all.
 */
import { restartChecksum } from "@quorumkit/schema";
import * as z from "zod";
import { apiAddress } from "../../plan/endpoints.ts";
import { configFileName, revisionSetting } from "../../plan/systemd-unit.ts";
import { leaderLastInputs } from "../../resources/host/inputs/cluster.ts";
import { inspectContainer } from "../docker/docker-cli.ts";
import type { Context, Handler, Properties } from "../core/handler.ts";
import { readIfExists } from "../core/files.ts";
import { parseConfig } from "../node/config-file.ts";
import { findNodes } from "../process/process-table.ts";
import { inspectUnit } from "../unit/remote-unit.ts";
import type { SshTarget } from "../unit/ssh.ts";
import { createHandler } from "../core/create-handler.ts";
import {
  type ClusterNode,
  type ConnectNodes,
  getErrorDetail,
  nodeApi,
  type NodeApi,
  getRecordedToken,
  createSignedSender,
} from "./node-api.ts";
import { rejectClusterRename } from "./cluster-rename.ts";
import { isStandalone } from "./formation.ts";
import {
  describeRolloutAction,
  describeRollout,
  planRollout,
  prepareRollout,
  requireSafeRollout,
  type RolloutRequest,
} from "./rollout.ts";

/** The node API with leadership transfer. Tests replace it. */
export interface LeaderApi extends NodeApi {
  /** Transfers leadership to a member and returns once it leads. Throws with the node's error if it is rejected. */
  transfer: (via: ClusterNode, to: string, signal: AbortSignal) => Promise<void>;
}

const transferTimeoutMs = 30_000;

export const leaderApi: ConnectNodes<LeaderApi> = (cluster, joinToken, previousToken) => {
  const sendSigned = createSignedSender(cluster, joinToken, previousToken);
  return {
    ...nodeApi(cluster, joinToken, previousToken),
    transfer: async (via, to, signal) => {
      const path = "/api/v1/cluster/transfer-leadership";
      const request = { method: "POST", path, body: JSON.stringify({ target_node: to }) } as const;
      const { status, body } = await sendSigned({ ...via, limit: transferTimeoutMs }, request, signal);
      if (status >= 300) {
        throw new Error(
          `${via.id} rejected the leadership transfer to ${to}: ${getErrorDetail(body) ?? `status ${status}`}`,
        );
      }
    },
  };
};

type Inputs = z.output<typeof leaderLastInputs>;

interface RunningNode {
  /** The restart checksum that the node was created with. */
  rolls: string;
  /** The API address; undefined if it is only available from the last update's state. */
  address?: string;
}

/**
 * By container name: waits until the rest of the rollout is safe. Docker's provider replaces the containers, so the only place
 * to hold back the next one is the readiness check of the previous one.
 */
export type RolloutGates = Map<string, (context: Context) => Promise<void>>;

export interface LeaderLastDeps {
  gates?: RolloutGates;
  connect: ConnectNodes<LeaderApi>;
  /** Returns undefined if the node does not exist. */
  inspect: typeof inspectNode;
  /** How long to wait for members to be ready and for a new leader, in milliseconds. */
  timeoutMs: number;
}

/** The container label that stores the restart checksum. */
const checksumLabel = "quorumkit.checksum";

/** Reads the container's label, or the config of a local process or of a unit. */
export async function inspectNode(
  dockerHost: string | undefined,
  container: string,
  ssh?: SshTarget,
): Promise<RunningNode | undefined> {
  if (ssh !== undefined) {
    const { active, files, unitText = "" } = await inspectUnit(ssh, container, [configFileName]);
    const config = active ? parseConfig(files[configFileName]) : undefined;
    const revision = new RegExp(`^${revisionSetting}=(.*)$`, "m").exec(unitText)?.[1] ?? "";
    return config && { rolls: `${restartChecksum(config)}:${revision}`, address: apiAddress(config, ssh.host) };
  }
  if (dockerHost === undefined) {
    const config = (await findNodes(container)).length === 0 ? undefined : parseConfig(await readIfExists(container));
    return config === undefined ? undefined : { rolls: restartChecksum(config), address: apiAddress(config) };
  }
  const format = `{{index .Config.Labels ${JSON.stringify(checksumLabel)}}}`;
  const rolls = await inspectContainer({ dockerHost, container }, format);
  return rolls === undefined ? undefined : { rolls };
}

export function leaderLast({ connect, inspect, timeoutMs, gates }: LeaderLastDeps): Handler {
  /** Uses the live state, not the recorded state: an update may have been interrupted. */
  const findPendingRestarts = async ({ dockerHost, nodes }: Inputs): Promise<PendingRestarts> => {
    const running = await Promise.all(nodes.map(({ container, ssh }) => inspect(dockerHost, container, ssh)));
    return new Map(
      nodes.flatMap(({ id, rolls }, index) => {
        const now = running[index];
        return now === undefined || now.rolls === rolls ? [] : [[id, now.address]];
      }),
    );
  };

  const prepare = async (inputs: Inputs, old: Properties, { log, signal }: Context): Promise<void> => {
    const rolling = await findPendingRestarts(inputs);
    if (rolling.size === 0 || inputs.nodes.length < 2) return;
    const api = connect(inputs.cluster, inputs.joinToken, getRecordedToken(old));
    const { kind } = await prepareRollout(api, createRolloutRequest(inputs, old, rolling), { timeoutMs, log, signal });
    if (kind === "repair") return;
    for (const { container } of inputs.nodes) {
      gates?.set(container, async (context) => {
        // A rollout that has begun should outlast an election or a brief stall.
        const options = { ...context, timeoutMs: 6 * timeoutMs, isInProgress: true };
        const rest = await findPendingRestarts(inputs);
        if (rest.size > 0) await requireSafeRollout(api, createRolloutRequest(inputs, old, rest), options);
      });
    }
  };

  return createHandler(leaderLastInputs, {
    replacing: ["cluster"],
    secrets: ["joinToken"],
    getId: ({ cluster }) => cluster,
    checkLive: (_context, olds, news) => rejectClusterRename(olds, news),

    async diffLive({ signal }, { old, inputs }) {
      const rolling = await findPendingRestarts(inputs);
      if (rolling.size === 0) return {};
      const api = connect(inputs.cluster, inputs.joinToken, getRecordedToken(old));
      const { plan, statuses } = await planRollout(api, createRolloutRequest(inputs, old, rolling), signal);
      const memberCount = statuses.some(isStandalone) ? 1 : inputs.nodes.length;
      const notes = [describeRollout([...rolling.keys()], memberCount), ...describeRolloutAction(plan)];
      return { notes, drift: "nodes" };
    },

    // It also runs on create: members may already exist if this resource was lost or added later.
    async update(context, inputs, old) {
      await prepare(inputs, old, context);
      return inputs;
    },
  });
}

/** Makes the readiness check of a replaced container also wait at its gate. */
export function withRolloutGate(ready: Handler, gates: RolloutGates): Handler {
  return {
    ...ready,
    async update(context, id, old, news) {
      const state = await ready.update(context, id, old, news);
      if (state["status"] === "ready") await gates.get(id)?.(context);
      return state;
    },
  };
}

const recordedNodesSchema = leaderLastInputs.pick({ nodes: true });

/** The members that the update restarts, by ID, each with its current address if known. */
type PendingRestarts = ReadonlyMap<string, string | undefined>;

/**
 * Covers the current members: the planned ones, and those from the last update that will be removed. A member that awaits
 * its restart is still at its old address, since the change may be to its port or TLS.
 */
function createRolloutRequest({ nodes }: Inputs, old: Properties, rolling: PendingRestarts): RolloutRequest {
  const recorded = recordedNodesSchema.safeParse(old);
  const before = recorded.success ? recorded.data.nodes : [];
  const leaving = before.filter(({ id }) => !nodes.some((node) => node.id === id));
  const getCurrentAddress = (wanted: string) =>
    rolling.has(wanted) ? (rolling.get(wanted) ?? before.find(({ id }) => id === wanted)?.address) : undefined;
  return {
    nodes: [...nodes, ...leaving].map(({ id, address, ssh }) => ({
      id,
      ...(ssh && { ssh }),
      address: getCurrentAddress(id) ?? address,
      checksum: "",
    })),
    rolling: [...rolling.keys()],
    leaving: leaving.map(({ id }) => id),
  };
}
