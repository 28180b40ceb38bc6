/** The shard routes under `/admin`. Shards are rebalanced automatically, so these routes only report. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { ApiProblem, problemResponses } from "../../../http/problem.ts";
import type { AdminContext } from "../../module.ts";
import { readShardLayout, shardDistribution } from "../../shard-layout.ts";

const layoutResponse = z.object({
  node_id: z.string(),
  shard_distribution: shardDistribution.describe("Shards by node"),
  shards: z.array(
    z.object({
      collection: z.string(),
      shard: z.int(),
      documents: z.int(),
      vectors: z.int().nullable().describe("Null if the collection has several shards"),
      size_bytes: z.int().nullable(),
      status: z.string(),
      replicas: z.array(z.string()).describe("The nodes that the shard is assigned to"),
    }),
  ),
  pending_moves: z.int().describe("Replicas that still have to be copied, moved or removed"),
});

const balanceResponse = z.object({
  state: z.enum(["balanced", "rebalancing"]),
  pending_moves: z.int(),
  detail: z.string(),
  shard_distribution: shardDistribution,
});

export function shardRoutes(parent: FastifyInstance, context: AdminContext): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const tags = ["admin"];
  const problems = problemResponses(401, 403, 501, 503);
  const readLayout = async (): Promise<z.input<typeof layoutResponse>> => {
    const layout = await readShardLayout(context);
    if (layout !== undefined) return layout;
    throw new ApiProblem("workload-unavailable", "this system has no shards, because every member has the whole state");
  };
  const readBalance = async (): Promise<z.input<typeof balanceResponse>> => {
    const { pending_moves: pending, shard_distribution } = await readLayout();
    return {
      state: pending === 0 ? "balanced" : "rebalancing",
      detail:
        pending === 0
          ? "every shard has all its replicas; there is nothing to move"
          : `${pending} replicas still have to be copied, moved or removed; this happens automatically`,
      pending_moves: pending,
      shard_distribution,
    };
  };
  app.get(
    "/admin/stats/shards",
    {
      schema: {
        tags,
        summary: "List the shards (501 without the vectors workload)",
        response: { 200: layoutResponse, ...problems },
      },
    },
    readLayout,
  );
  app.post(
    "/admin/cluster/rebalance",
    {
      schema: {
        tags,
        summary: "Rebalance the shards (501 without the vectors workload)",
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
        summary: "Check whether the shards are balanced (501 without the vectors workload)",
        response: { 200: balanceResponse, ...problems },
      },
    },
    readBalance,
  );
}
