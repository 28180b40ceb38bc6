/** Node statistics for operators: `/admin/stats` and `/admin/slow-queries`. */
import * as z from "zod";
import { problemResponses } from "../http/problem.ts";
import { readShardLayout, shardDistribution } from "../workloads/shard-layout.ts";
import { type App, type AppDeps, getAdminContext, getCluster } from "./deps.ts";
import { getWorkloadActivity, timestamp, uptimeSeconds, wholeNumber } from "./shared.ts";

const statsResponse = z.object({
  node_id: z.string(),
  role: z.string(),
  engine: z.string(),
  revision: z.int(),
  keys: z.int(),
  size_bytes: z.int().nullable(),
  uptime_seconds: z.number(),
  requests_in_flight: z.int(),
  memory_rss_bytes: z.int(),
  shard_distribution: shardDistribution
    .nullable()
    .describe("Shards by node. Null if the workload has no shards, or its index is unavailable"),
  activity: z.record(z.string(), z.unknown()),
});

const slowQueriesResponse = z.object({
  node_id: z.string(),
  threshold_ms: z.number().describe("Latency from which a request counts as slow (monitoring.slow_request_time)"),
  queries: z
    .array(
      z.object({
        at: timestamp,
        method: z.string(),
        route: z.string().describe("Route pattern, without key names"),
        status: z.int(),
        milliseconds: z.number(),
        trace_id: z.string().optional().describe("Present if the request was sampled for tracing"),
      }),
    )
    .describe("Newest first"),
});

const tags = ["admin"];

export function adminNodeRoutes(app: App, deps: AppDeps): void {
  const { identity, store, slowRequests } = deps;
  app.get(
    "/admin/stats",
    {
      schema: {
        tags,
        summary: "Get this node's statistics",
        response: { 200: statsResponse, ...problemResponses(401, 403, 503) },
      },
    },
    async () => {
      const { engine, revision, keys, sizeBytes } = await store.status();
      return {
        node_id: identity.nodeId,
        role: getCluster(deps).raftStatus().role,
        engine,
        revision,
        keys,
        size_bytes: sizeBytes,
        uptime_seconds: uptimeSeconds(deps),
        requests_in_flight: deps.meter.inFlight,
        memory_rss_bytes: process.memoryUsage.rss(),
        shard_distribution:
          (await readShardLayout(getAdminContext(deps)).catch(() => undefined))?.shard_distribution ?? null,
        activity: await getWorkloadActivity(deps),
      };
    },
  );
  app.get(
    "/admin/slow-queries",
    {
      schema: {
        tags,
        summary: "List this node's latest 200 slow requests",
        description: "The list is kept in memory and is lost when the node restarts.",
        querystring: z.strictObject({ limit: wholeNumber(1, 200).default(200) }),
        response: { 200: slowQueriesResponse, ...problemResponses(400, 401, 403) },
      },
    },
    ({ query }) => ({
      node_id: identity.nodeId,
      threshold_ms: slowRequests.thresholdMilliseconds,
      queries: slowRequests
        .latest(query.limit)
        .map(({ at, traceId, ...rest }) => ({ at: at.toISOString(), ...rest, trace_id: traceId })),
    }),
  );
}
