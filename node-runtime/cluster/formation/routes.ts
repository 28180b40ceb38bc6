/**
 * Routes for cluster discovery and joining. They verify the peer signature themselves, so the auth guard treats them as
 * public.
 */
import type { NodeConfig } from "@quorumkit/schema";
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import { ApiProblem, problemResponses } from "../../http/problem.ts";
import { Mutex } from "../../common/mutex.ts";
import { type Member, type MemberList, getMemberName, formatEtcdId } from "../membership/members.ts";
import type { PeerAuthenticator } from "../peer-auth/peer-authenticator.ts";
import {
  type Formation,
  formationResponse,
  formationPaths,
  type JoinResponse,
  joinResponse,
  joinRequest,
  type JoinRequest,
} from "./formation.ts";
import { formationProtocol, getFormationView } from "./view.ts";

export interface MembershipPort {
  /**
   * Returns the member list that a quorum agrees on.
   * @throws ApiProblem no-quorum
   */
  members(): Promise<MemberList>;
  /**
   * Adds a non-voting member.
   * @throws ApiProblem join-busy, no-quorum, conflict
   */
  addLearner(peerUrls: readonly string[]): Promise<{ member: Member; members: MemberList }>;
  /**
   * Removes the member of a node that has lost its data.
   * @throws ApiProblem if that is not allowed
   */
  removeLost(nodeId: string, member: Member): Promise<MemberList>;
  /** Whether add-node admitted the node. */
  isAllowed(nodeId: string): Promise<boolean>;
}

interface Joiner {
  nodeId: string;
  peerUrl: string;
  /** The node has no data and requests removal of the member with its id. */
  dataLost?: boolean;
}

type JoinDecision =
  | { kind: "add" }
  /** The node was already added but has not started. It gets the same response again. */
  | { kind: "repeat"; member: Member }
  /** The node's previous member must be removed first. */
  | { kind: "replace"; member: Member };

/**
 * Decides how to handle a join, given the current members. Pure. A member has run if it has a client URL: a bootstrap member
 * has a name from the beginning but publishes that URL only once it has started. A voter that lost its disk must not return
 * under its Raft id, because it could vote twice. So only a learner that has not run gets the same response again; any other
 * member is removed before its node is added.
 * @throws ApiProblem node-id-taken, conflict, join-busy
 */
export function evaluateJoin(
  { members }: Pick<MemberList, "members">,
  { nodeId, peerUrl, dataLost = false }: Joiner,
): JoinDecision {
  const atAddress = members.find(({ peerUrls }) => peerUrls.includes(peerUrl));
  const named = members.find((member) => member.nodeId === nodeId && member !== atAddress);
  const own = named ?? (atAddress?.nodeId === null || atAddress?.nodeId === nodeId ? atAddress : undefined);
  const used = own !== undefined && (hasRun(own) || !own.learner);
  if (used && !dataLost) throw createNodeIdTakenError(nodeId, own);
  if (atAddress !== undefined && own !== atAddress) {
    throw new ApiProblem(
      "conflict",
      `${peerUrl} is the address of ${getMemberName(atAddress)}; give ${nodeId} a different node.address or consensus.peer_port`,
    );
  }
  if (!used && own !== undefined && own === atAddress) return { kind: "repeat", member: own };
  const learner = members.find((member) => member.learner && member !== own);
  if (learner === undefined) return used ? { kind: "replace", member: own } : { kind: "add" };
  throw new ApiProblem(
    "join-busy",
    `${getMemberName(learner)} (${learner.peerUrls.join(", ")}) is still joining, and only one node can join at a time; ` +
      "wait until it is a voter, or remove it with POST remove-node if it never starts",
    { headers: { "retry-after": "1" }, members: { joining: getMemberName(learner) } },
  );
}

/** Serializes joins on this node. etcd itself rejects a second learner that another node adds concurrently. */
export class JoinQueue {
  readonly #mutex = new Mutex();

  /** @throws ApiProblem from {@link evaluateJoin} or the port */
  join(port: MembershipPort, joiner: Joiner): Promise<JoinResponse & { added: boolean }> {
    return this.#mutex.runExclusive(() => admitJoiner(port, joiner));
  }
}

async function admitJoiner(port: MembershipPort, joiner: Joiner): Promise<JoinResponse & { added: boolean }> {
  const list = await port.members();
  const decision = evaluateJoin(list, joiner);
  if (decision.kind === "replace") await port.removeLost(joiner.nodeId, decision.member);
  if (decision.kind === "repeat") return { ...toJoinResponse(list, decision.member, joiner), added: false };
  const { member, members } = await port.addLearner([joiner.peerUrl]);
  return { ...toJoinResponse(members, member, joiner), added: true };
}

function toJoinResponse({ clusterId, members }: MemberList, own: Member, { nodeId }: Joiner): JoinResponse {
  return {
    cluster_id: clusterId,
    member_id: own.id,
    // etcd identifies members by address. A name is needed only if a member has none yet.
    initial_cluster: members.flatMap((member) =>
      member.peerUrls.map((peerUrl) => ({
        name: member.id === own.id ? nodeId : (member.nodeId ?? formatEtcdId(member.id)),
        peer_url: peerUrl,
      })),
    ),
    state: "existing",
  };
}

function hasRun({ clientUrls }: Member): boolean {
  return clientUrls.length > 0;
}

function createNodeIdTakenError(nodeId: string, member: Member): ApiProblem {
  const role = member.learner ? "learner" : "voting member";
  return new ApiProblem(
    "node-id-taken",
    `${nodeId} is already a ${role} of this cluster (${formatEtcdId(member.id)}, ${member.peerUrls.join(", ")}), but the joining ` +
      `node has none of its data. If the data is lost, send POST remove-node for ${nodeId} to another node, so that this ` +
      "node can rejoin. Otherwise, start the node with its previous storage.data_dir",
  );
}

export interface FormationDeps {
  formation: Formation;
  authenticator: PeerAuthenticator;
  config: () => NodeConfig;
  /** Undefined while the node has no etcd that others could join. */
  membership: () => MembershipPort | undefined;
  version: string;
  now: () => number;
}

const config = { always: true, access: "public" } as const;
const tags = ["cluster"];
const bodyLimit = 4096;

export function formationRoutes(parent: FastifyInstance, deps: FormationDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { formation, authenticator } = deps;
  const joins = new JoinQueue();
  app.get(
    formationPaths.formation,
    {
      config,
      ...authenticator.hooks,
      schema: {
        tags,
        summary: "Get the node's bootstrap and membership state",
        description:
          "Used between nodes, and signed with the join token. Available before the node has joined a cluster.",
        response: { 200: formationResponse, ...problemResponses(401, 409, 429) },
      },
    },
    async (request, reply) => {
      formation.notifyPeerRequest(authenticator.getPeer(request).nodeId);
      const { nodeId, cluster, system, members } = getFormationView(deps.config());
      const { state, clusterId, formationId } = formation.status;
      return reply.header("cache-control", "no-store").send({
        node_id: nodeId,
        cluster,
        system,
        version: deps.version,
        protocol: formationProtocol,
        state,
        cluster_id: clusterId,
        formation_id: formationId,
        members: members.map(({ id, peerUrl }) => ({ id, peer_url: peerUrl })),
        time: new Date(deps.now()).toISOString(),
      });
    },
  );
  app.post(
    formationPaths.join,
    {
      config,
      bodyLimit,
      ...authenticator.hooks,
      schema: {
        tags,
        summary: "Join a node to the cluster",
        description:
          "Used between nodes, and signed with the join token. The node becomes a learner, and a voter once it has caught up. Idempotent until the node has started. A node that reports data loss replaces its previous member. Only the leader does this, only while a quorum of the voters is healthy, and at most once a minute.",
        body: joinRequest,
        response: { 200: joinResponse, ...problemResponses(400, 401, 403, 409, 429, 503) },
      },
    },
    async (request) => {
      try {
        const { node_id: nodeId, peer_url: peerUrl, data_lost: dataLost = false } = request.body;
        assertSenderMatches(request.body, authenticator.getPeer(request).nodeId);
        assertCompatible(request.body, deps.config());
        const port = requirePort(deps.membership(), deps.config());
        await assertKnownNode(request.body, deps.config(), port);
        const { added, ...response } = await joins.join(port, { nodeId, peerUrl, dataLost });
        const fields = { node: nodeId, peer_url: peerUrl, member_id: response.member_id };
        if (added) request.log.info(fields, "a node is joining as a learner");
        return response;
      } catch (error) {
        throw authenticator.recordRejection(request, error);
      }
    },
  );
}

function assertSenderMatches({ node_id: nodeId }: JoinRequest, signedBy: string): void {
  if (nodeId === signedBy) return;
  throw new ApiProblem("invalid-request", `body node_id: is ${nodeId}, but the request was signed by ${signedBy}`);
}

function assertCompatible(body: JoinRequest, { node, cluster, system }: NodeConfig): void {
  if (body.node_id === node.id) {
    const detail = `body node_id: ${node.id} is trying to join through itself, or two nodes have this ID; correct cluster.join_address or node.id`;
    throw new ApiProblem("invalid-request", detail);
  }
  if (body.protocol !== formationProtocol) {
    const detail = `${body.node_id} runs release ${body.version}, which uses a different join protocol; run the same release on all nodes`;
    throw new ApiProblem("conflict", detail);
  }
  const differences = [
    ...(body.cluster === cluster.name ? [] : [`its cluster.name is ${body.cluster}, not ${cluster.name}`]),
    ...(body.system === system ? [] : [`its system is ${body.system}, not ${system}`]),
  ];
  if (differences.length === 0) return;
  const fix = "correct its config or its join address";
  throw new ApiProblem(
    "foreign-data",
    `${body.node_id} belongs to a different cluster: ${differences.join("; ")}; ${fix}`,
  );
}

function requirePort(port: MembershipPort | undefined, { node }: NodeConfig): MembershipPort {
  if (port !== undefined) return port;
  const detail = `${node.id} is not part of a running cluster yet, so it cannot add members`;
  throw new ApiProblem("not-ready", detail, { headers: { "retry-after": "1" } });
}

async function assertKnownNode(
  { node_id: nodeId, peer_url: peerUrl }: JoinRequest,
  nodeConfig: NodeConfig,
  port: MembershipPort,
): Promise<void> {
  const configured = getFormationView(nodeConfig).members.find(({ id }) => id === nodeId);
  if (configured === undefined) {
    if (await port.isAllowed(nodeId)) return;
    throw new ApiProblem(
      "unknown-node",
      `${nodeId} is not a member that ${nodeConfig.node.id} knows of; add it with POST add-node, or list it in the members' cluster.peers`,
    );
  }
  if (configured.peerUrl === peerUrl) return;
  throw new ApiProblem(
    "conflict",
    `${nodeId} reports the etcd peer URL ${peerUrl}, but cluster.peers of ${nodeConfig.node.id} lists it at ` +
      `${configured.peerUrl}; set its node.address and consensus.peer_port to match`,
  );
}
