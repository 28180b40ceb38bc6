/** Membership and leadership changes: `POST /api/v1/cluster/*`, with aliases under `/admin/cluster`. */
import { memberResponse } from "@quorumkit/schema/internal/node-api/cluster.ts";
import { hostAndPortPattern } from "@quorumkit/schema";
import * as z from "zod";
import type { Cluster } from "../cluster/cluster.ts";
import type { Member } from "../cluster/membership/members.ts";
import { problemResponses } from "../http/problem.ts";
import { type App, type AppDeps, getCluster } from "./deps.ts";
import { toMemberResponses, timestamp } from "./shared.ts";

const nodeId = z
  .string()
  .regex(/^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/, "must be a node ID: 1 to 63 lowercase letters, digits and hyphens");
const address = z
  .string()
  .max(320)
  .regex(hostAndPortPattern, "must be host:port")
  .describe("The node's etcd peer address, as host:port");
const role = z
  .enum(["member", "follower", "gateway"], "must be member, follower or gateway")
  .default("member")
  .describe("follower is an alias of member. The leader is always elected");

const changeResponse = z.object({
  changed: z.boolean(),
  detail: z.string(),
  warnings: z.array(z.string()).describe("Risks that result from the change, such as reduced fault tolerance"),
  leader: z.string().nullable(),
  members: z.array(memberResponse),
});

const tags = ["cluster"];
const config = { access: "admin" } as const;
const response = { 200: changeResponse, ...problemResponses(400, 401, 403, 409, 415, 503) };

/** A stop announcement expires after this time unless it is repeated. */
const stopAnnouncementTtlMs = 30_000;

export function clusterChangeRoutes(app: App, deps: AppDeps): void {
  app.post(
    "/api/v1/cluster/add-node",
    {
      config,
      schema: {
        tags,
        summary: "Add a node",
        description:
          "Allows the node to join. Start it with cluster.join_address and the join token. It is a non-voting learner until it has caught up.",
        body: z.strictObject({ node_id: nodeId, address, role }),
        response,
      },
    },
    async ({ body }) => {
      const cluster = getCluster(deps);
      const { members, warnings } = await cluster.membership.addNode({
        nodeId: body.node_id,
        address: body.address,
        role: body.role === "gateway" ? "gateway" : "member",
      });
      const detail = `${body.node_id} can join now; start it with cluster.join_address and this cluster's join token`;
      return toChangeResponse(cluster, members.members, detail, warnings);
    },
  );
  app.post(
    "/api/v1/cluster/replace-node",
    {
      config: { ...config, destructive: true },
      schema: {
        tags,
        summary: "Replace a member with a new node",
        description:
          "The old member is removed once the new node is a voter. An unhealthy member is removed immediately, because etcd does not add members while one is down.",
        body: z.strictObject({
          node_id: nodeId.describe("The member to remove"),
          new_node_id: nodeId.describe("The node that replaces it"),
          address,
        }),
        response,
      },
    },
    async ({ body }) => {
      const cluster = getCluster(deps);
      const successor = { nodeId: body.new_node_id, address: body.address, role: "member" } as const;
      const { members, warnings, admission } = await cluster.membership.replaceNode(body.node_id, successor);
      const when = admission.replaces === null ? "has been removed" : "will be removed once the new node is a voter";
      const detail = `${body.new_node_id} can join now, and ${body.node_id} ${when}`;
      return toChangeResponse(cluster, members.members, detail, warnings);
    },
  );
  app.post(
    "/api/v1/cluster/remove-node",
    {
      config: { ...config, peers: true, destructive: true },
      schema: {
        tags,
        summary: "Remove a node",
        description:
          "Any node accepts this request. If the member is the leader, it transfers leadership first. The request is rejected if the cluster would lose its quorum; with force, only etcd's own check applies. The last member cannot be removed. If the member has shards, the response is 409 member-draining until they have moved; force skips that.",
        body: z.strictObject({ node_id: nodeId, force: z.boolean().default(false) }),
        response,
      },
    },
    async ({ body }) => {
      const cluster = getCluster(deps);
      const result = await cluster.membership.removeNode(body.node_id, { force: body.force });
      const detail =
        result.removed === null
          ? `${body.node_id} was not a member; it is no longer allowed to join`
          : `${body.node_id} is no longer a member; stop it. The cluster no longer needs its data`;
      return toChangeResponse(cluster, result.members.members, detail, result.warnings);
    },
  );
  app.post(
    "/api/v1/cluster/leave",
    {
      config: { ...config, destructive: true },
      schema: {
        tags,
        summary: "Remove this node from the cluster",
        description:
          "If the node is the leader, it transfers leadership first. If the node has shards, the response is 409 member-draining until they have moved.",
        response,
      },
    },
    async () => {
      const cluster = getCluster(deps);
      const { members, warnings } = await cluster.membership.leave();
      return toChangeResponse(
        cluster,
        members.members,
        `${deps.identity.nodeId} is no longer a member; stop it`,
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
        summary: "Transfer leadership",
        description: "Without target_node, the healthy voter with the most up-to-date log becomes the leader.",
        body: z.strictObject({ target_node: nodeId.optional() }).nullish(),
        response,
      },
    },
    async ({ body }) => {
      const cluster = getCluster(deps);
      const { moved, leader, previous } = await cluster.membership.transferLeadership(body?.target_node);
      const { reports } = await cluster.pollMembers();
      const detail = moved
        ? `leadership was transferred from ${previous.nodeId ?? previous.id} to ${leader.nodeId ?? leader.id}`
        : `${leader.nodeId ?? leader.id} is already the leader`;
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
        summary: "Announce that this node is about to stop",
        description:
          "Does not stop the node. `quorumkit-node pre-stop` calls it, so that nodes that stop at the same time do not wait for each other, and no credential rotation restarts an etcd meanwhile.",
        response: {
          200: z.object({ until: timestamp.describe("When the announcement expires unless it is renewed") }),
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
