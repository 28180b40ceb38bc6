/** The shard routes under `/admin`. Every node has a replica of every shard, so shards never have to move. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import { z } from "zod";
import { ApiProblem, problemResponses } from "../http/problem.ts";
import { type AppDeps, getCluster } from "./deps.ts";
import { nodeStatus } from "./shared.ts";

export const shardDistribution = z.record(z.string(), z.object({ shards: z.int(), status: nodeStatus }));

const layoutResponse = z.object({
  node_id: z.string(),
  shard_distribution: shardDistribution.describe("Shards by node"),
  shards: z
    .array(
      z.object({
        collection: z.string(),
        shard: z.int(),
        documents: z.int(),
        vectors: z.int(),
        size_bytes: z.int(),
        status: z.string(),
        replicas: z.array(z.string()).describe("The nodes that the shard is assigned to"),
      }),
    )
    .describe("The figures and the status are those of this node's replica"),
});

const balanceResponse = z.object({
  state: z.literal("balanced"),
  detail: z.string(),
  shard_distribution: shardDistribution,
});

/** Returns undefined if the workload has no shards. */
export async function readShardLayout(deps: AppDeps): Promise<z.input<typeof layoutResponse> | undefined> {
  const shards = deps.slot.available ? await deps.slot.workload.shards?.() : undefined;
  if (shards === undefined) return undefined;
  const nodes = getCluster(deps)
    .nodes()
    .filter(({ status }) => status !== "removed");
  const replicas = nodes.map(({ nodeId }) => nodeId).sort();
  return {
    node_id: deps.identity.nodeId,
    shard_distribution: Object.fromEntries(
      nodes.map(({ nodeId, status }) => [nodeId, { shards: shards.length, status }]),
    ),
    shards: shards.map((shard) => ({ ...shard, replicas })),
  };
}

export function shardRoutes(parent: FastifyInstance, deps: AppDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const tags = ["admin"];
  const problems = problemResponses(401, 403, 501, 503);
  const readLayout = async (): Promise<z.input<typeof layoutResponse>> => {
    const layout = await readShardLayout(deps);
    if (layout !== undefined) return layout;
    throw new ApiProblem(
      "workload-unavailable",
      "shards are of the vectors workload, which this node does not have: its state is whole on every member, so there is nothing to balance",
    );
  };
  const readBalance = async (): Promise<z.input<typeof balanceResponse>> => ({
    state: "balanced",
    detail: "every node has a replica of every shard, so there is nothing to move",
    shard_distribution: (await readLayout()).shard_distribution,
  });
  app.get(
    "/admin/stats/shards",
    {
      schema: { tags, summary: "List the shards; 501 without vectors", response: { 200: layoutResponse, ...problems } },
    },
    readLayout,
  );
  app.post(
    "/admin/cluster/rebalance",
    {
      schema: {
        tags,
        summary: "Balance the shards; 501 without vectors",
        body: z.object({ strategy: z.enum(["even_distribution"], "must be even_distribution").optional() }).nullish(),
        response: { 200: balanceResponse, ...problemResponses(400), ...problems },
      },
    },
    readBalance,
  );
  app.get(
    "/admin/cluster/rebalance-status",
    {
      schema: {
        tags,
        summary: "Whether the shards are balanced; 501 without vectors",
        response: { 200: balanceResponse, ...problems },
      },
    },
    readBalance,
  );
}
