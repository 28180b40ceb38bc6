/**
 * `quorumkit:cluster:LeaderLast`: runs before the first member restarts in a rollout. It rejects the rollout if the cluster
 * cannot tolerate a restart, and transfers leadership to a member that restarts last or not at all.
 */
import { restartChecksum } from "@quorumkit/schema";
import { z } from "zod";
import { apiAddress } from "../../plan/endpoints.ts";
import { inspectContainer } from "../container/docker.ts";
import type { Context, Difference, Handler, Properties } from "../core/handler.ts";
import { readIfThere } from "../core/files.ts";
import { checkInputs, kindOf } from "../core/inputs.ts";
import { parseConfig } from "../node/config-file.ts";
import { findNodes } from "../process/process-table.ts";
import {
  type ClusterNode,
  type ConnectNodes,
  detailOf,
  nodeApi,
  type NodeApi,
  recordedToken,
  signedRequests,
} from "./node-api.ts";
import { refuseOtherName } from "./other-name.ts";
import { describePlan, describeRoll, look, prepareRoll, type Scene } from "./rolling.ts";

/** The node API with leadership transfer. Tests replace it. */
export interface LeaderApi extends NodeApi {
  /** Transfers leadership to a member and returns once it leads. Throws with the node's error if it is rejected. */
  transfer: (through: ClusterNode, to: string, signal: AbortSignal) => Promise<void>;
}

const limit = 30_000;

/** Creates the API client for nodes that share a join token. */
export const leaderApi: ConnectNodes<LeaderApi> = (cluster, joinToken, former) => {
  const ask = signedRequests(cluster, joinToken, former);
  return {
    ...nodeApi(cluster, joinToken, former),
    transfer: async (through, to, signal) => {
      const path = "/api/v1/cluster/transfer-leadership";
      const request = { method: "POST", path, body: JSON.stringify({ target_node: to }) } as const;
      const { status, body } = await ask({ ...through, limit }, request, signal);
      if (status >= 300) {
        throw new Error(
          `${through.id} refused to hand the leadership to ${to}: ${detailOf(body) ?? `status ${status}`}`,
        );
      }
    },
  };
};

const shape = z.object({
  /** The cluster name, which identifies the resource. */
  cluster: z.string().min(1),
  /** The members in restart order. */
  nodes: z
    .array(
      z.object({
        id: z.string().min(1),
        address: z.url(),
        /** Checksum of the settings that require a restart; a container carries it as a label. */
        rolls: z.string(),
        /** The container name; for a local process (no `dockerHost`), its config file. */
        container: z.string(),
      }),
    )
    .min(1),
  dockerHost: z.string().min(1).optional(),
  /** Signs requests to the nodes; it is never sent. */
  joinToken: z.string().min(1),
});

type Inputs = z.output<typeof shape>;

const { standard, byState, inputsOf, changesOf } = kindOf(shape, ["cluster"]);

interface Running {
  /** The restart checksum that the node was created with. */
  rolls: string;
  /** The API address; undefined if it is only available from the last update's state. */
  address?: string;
}

/** The handler's dependencies, which tests replace. */
export interface LeaderLastDeps {
  connect: ConnectNodes<LeaderApi>;
  /** Returns undefined if the node does not exist. */
  lookAt: (dockerHost: string | undefined, container: string) => Promise<Running | undefined>;
  /** How long to wait for members to be ready and for a new leader, in milliseconds. */
  patience: number;
}

/** The container label that stores the restart checksum. */
const checksumLabel = "quorumkit.checksum";

/** Reads the container's label, or the config of a local process. */
export async function lookAtNode(dockerHost: string | undefined, container: string): Promise<Running | undefined> {
  if (dockerHost === undefined) {
    const config = (await findNodes(container)).length === 0 ? undefined : parseConfig(await readIfThere(container));
    return config === undefined ? undefined : { rolls: restartChecksum(config), address: apiAddress(config) };
  }
  const format = `{{index .Config.Labels ${JSON.stringify(checksumLabel)}}}`;
  const rolls = await inspectContainer({ dockerHost, container }, format);
  return rolls === undefined ? undefined : { rolls };
}

export function leaderLast({ connect, lookAt, patience }: LeaderLastDeps): Handler {
  /** Uses the live state, not the recorded state: an update may have been interrupted. */
  const findRolling = async ({ dockerHost, nodes }: Inputs): Promise<Rolling> => {
    const running = await Promise.all(nodes.map(({ container }) => lookAt(dockerHost, container)));
    return new Map(
      nodes.flatMap(({ id, rolls }, index) => {
        const now = running[index];
        return now === undefined || now.rolls === rolls ? [] : [[id, now.address]];
      }),
    );
  };

  const prepare = async (inputs: Inputs, old: Properties, { log, signal }: Context): Promise<void> => {
    const rolling = await findRolling(inputs);
    if (rolling.size === 0 || inputs.nodes.length < 2) return;
    const api = connect(inputs.cluster, inputs.joinToken, recordedToken(old));
    await prepareRoll(api, sceneOf(inputs, old, rolling), { patience, log, signal });
  };

  return {
    ...standard,
    byState,
    secrets: ["joinToken"],

    check(_context, olds, news) {
      const failures = checkInputs(shape, news);
      return Promise.resolve(failures.length > 0 ? failures : refuseOtherName(olds, news));
    },

    async diff({ signal }, _id, old, news): Promise<Difference> {
      const inputs = inputsOf(news);
      const changes = changesOf(old, inputs);
      const rolling = await findRolling(inputs);
      if (rolling.size === 0) return { changes, notes: [] };
      if (changes.length === 0) changes.push({ path: "nodes", kind: "update", input: false });
      const notes = [describeRoll([...rolling.keys()], inputs.nodes.length)];
      const api = connect(inputs.cluster, inputs.joinToken, recordedToken(old));
      const { plan } = await look(api, sceneOf(inputs, old, rolling), signal);
      return { changes, notes: [...notes, ...describePlan(plan)] };
    },

    async create(context, news) {
      const inputs = inputsOf(news);
      // Members may already exist if this resource was lost or added later.
      await prepare(inputs, {}, context);
      return { id: inputs.cluster, state: { ...inputs } };
    },

    async update(context, _id, old, news): Promise<Properties> {
      const inputs = inputsOf(news);
      await prepare(inputs, old, context);
      return { ...inputs };
    },
  };
}

const recordedNodes = shape.pick({ nodes: true });

/** The members that the update restarts, by ID, each with its current address if known. */
type Rolling = ReadonlyMap<string, string | undefined>;

/**
 * Covers the current members: the planned ones, and those from the last update that will be removed. A member that awaits
 * its restart is still at its old address, since the change may be to its port or TLS.
 */
function sceneOf({ nodes }: Inputs, old: Properties, rolling: Rolling): Scene {
  const recorded = recordedNodes.safeParse(old);
  const before = recorded.success ? recorded.data.nodes : [];
  const leaving = before.filter(({ id }) => !nodes.some((node) => node.id === id));
  const formerAddress = (wanted: string) =>
    rolling.has(wanted) ? (rolling.get(wanted) ?? before.find(({ id }) => id === wanted)?.address) : undefined;
  return {
    nodes: [...nodes, ...leaving].map(({ id, address }) => ({
      id,
      address: formerAddress(id) ?? address,
      checksum: "",
    })),
    rolling: [...rolling.keys()],
    leaving: leaving.map(({ id }) => id),
  };
}
