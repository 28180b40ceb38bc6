/** Membership and leadership changes: `POST /api/v1/cluster/*`, with aliases under `/admin/cluster`. */
import type { FastifyInstance } from "fastify";
import { hostAndPortPattern } from "@quorumkit/schema";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import { z } from "zod";
import type { Cluster } from "../cluster/cluster.ts";
import type { Member } from "../cluster/membership/members.ts";
import { problemResponses } from "../http/problem.ts";
import { type AppDeps, getCluster } from "./deps.ts";
import { memberResponse, toMemberResponses, timestamp } from "./shared.ts";

const nodeId = z
  .string()
  .regex(/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/, "must be a node id: 1 to 63 lowercase letters, digits and hyphens");
const address = z
  .string()
  .max(320)
  .regex(hostAndPortPattern, "must be host:port")
  .describe("host:port where the other members reach its etcd");
const role = z
  .enum(["member", "follower", "gateway"], "must be member, follower or gateway")
  .default("member")
  .describe("follower is another word for a member; which member leads is elected");

const changeResponse = z.object({
  changed: z.boolean(),
  detail: z.string(),
  warnings: z.array(z.string()).describe("What the cluster is worse at now"),
  leader: z.string().nullable(),
  members: z.array(memberResponse),
});

const tags = ["cluster"];
const config = { access: "admin" } as const;
const response = { 200: changeResponse, ...problemResponses(400, 401, 403, 409, 415, 503) };

/** A stop announcement expires after this time unless it is repeated. */
const stopAnnouncementTtlMs = 30_000;

export function clusterChangeRoutes(parent: FastifyInstance, deps: AppDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  app.post(
    "/api/v1/cluster/add-node",
    {
      config,
      schema: {
        tags,
        summary: "Let a node join",
        description:
          "The node then joins by itself: start it with cluster.join_address and the join token. It follows without a vote until it has caught up.",
        body: z.strictObject({ node_id: nodeId, address, role }),
        response,
      },
    },
    async ({ body }) => {
      const cluster = getCluster(deps);
      const { members, warnings } = await cluster.membership.addNode({
        ...{ nodeId: body.node_id, address: body.address },
        role: body.role === "gateway" ? "gateway" : "member",
      });
      const detail = `${body.node_id} may join now; start it with cluster.join_address and the join token of this cluster`;
      return toChangeResponse(cluster, members.members, detail, warnings);
    },
  );
  app.post(
    "/api/v1/cluster/replace-node",
    {
      config,
      schema: {
        tags,
        summary: "Replace a member by a new node",
        description:
          "The new node joins; the old one leaves as soon as the new one votes. A member that is not healthy leaves at once, since etcd lets nobody in while one is gone.",
        body: z.strictObject({
          node_id: nodeId.describe("The member that leaves"),
          new_node_id: nodeId.describe("The node that takes its place"),
          address,
        }),
        response,
      },
    },
    async ({ body }) => {
      const cluster = getCluster(deps);
      const successor = { nodeId: body.new_node_id, address: body.address, role: "member" } as const;
      const { members, warnings, admission } = await cluster.membership.replaceNode(body.node_id, successor);
      const when = admission.replaces === null ? "has been removed" : "leaves when it votes";
      const detail = `${body.new_node_id} may join now, and ${body.node_id} ${when}`;
      return toChangeResponse(cluster, members.members, detail, warnings);
    },
  );
  app.post(
    "/api/v1/cluster/remove-node",
    {
      config: { ...config, peers: true },
      schema: {
        tags,
        summary: "Remove a node",
        description:
          "Any node can be asked. A leader hands the leadership over first. Refused where the quorum would be lost; with force only etcd judges that. The last member stays. If the member has shards, the response is 409 member-draining until they have moved; force skips that.",
        body: z.strictObject({ node_id: nodeId, force: z.boolean().default(false) }),
        response,
      },
    },
    async ({ body }) => {
      const cluster = getCluster(deps);
      const result = await cluster.membership.removeNode(body.node_id, { force: body.force });
      const detail =
        result.removed === null
          ? `${body.node_id} was no member; it may not join any more`
          : `${body.node_id} is no member any more; stop it. Its data is of no use to the cluster now`;
      return toChangeResponse(cluster, result.members.members, detail, result.warnings);
    },
  );
  app.post(
    "/api/v1/cluster/leave",
    {
      config,
      schema: {
        tags,
        summary: "Take this node out of the cluster",
        description:
          "A leader transfers the leadership first. If the node has shards, the response is 409 member-draining until they have moved.",
        response,
      },
    },
    async () => {
      const cluster = getCluster(deps);
      const { members, warnings } = await cluster.membership.leave();
      return toChangeResponse(
        cluster,
        members.members,
        `${deps.identity.nodeId} is no member any more; stop it`,
        warnings,
      );
    },
  );
  app.post(
    "/api/v1/cluster/transfer-leadership",
    {
      config: { ...config, peers: true },
      schema: {
        tags,
        summary: "Move the leadership",
        description: "Without target_node, to the healthy voter that has the most of the log.",
        body: z.strictObject({ target_node: nodeId.optional() }).nullish(),
        response,
      },
    },
    async ({ body }) => {
      const cluster = getCluster(deps);
      const { moved, leader, previous } = await cluster.membership.transferLeadership(body?.target_node);
      const { reports } = await cluster.pollMembers();
      const detail = moved
        ? `${leader.nodeId ?? leader.id} leads now, ${previous.nodeId ?? previous.id} did before`
        : `${leader.nodeId ?? leader.id} leads already`;
      const members = reports.map(({ member }) => member);
      return { ...toChangeResponse(cluster, members, detail, []), changed: moved, leader: leader.nodeId };
    },
  );
  app.post(
    "/api/v1/cluster/announce-stop",
    {
      config: { ...config, peers: true },
      schema: {
        tags,
        summary: "Tell the others that this node will be stopped soon",
        description:
          "Nothing else changes. `quorumkit-node pre-stop` says it, so that nodes which are all stopped don't wait for each other.",
        response: {
          200: z.object({ until: timestamp.describe("When the word is over, unless it is said again") }),
          ...problemResponses(401, 403, 503),
        },
      },
    },
    () => {
      const cluster = getCluster(deps);
      const until = deps.now() + stopAnnouncementTtlMs;
      deps.state.announceStop(until);
      cluster.refreshPresence();
      return { until: new Date(until).toISOString() };
    },
  );
}

function toChangeResponse(
  cluster: Cluster,
  members: readonly Member[],
  detail: string,
  warnings: readonly string[],
): z.input<typeof changeResponse> {
  const { leader } = cluster.raftStatus();
  return { changed: true, detail, warnings: [...warnings], leader, members: toMemberResponses(cluster, members) };
}
