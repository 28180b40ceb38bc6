/** Detailed health for operators and monitoring: all checks, the database, its log and resource usage. */
import { statfs } from "node:fs/promises";
import { availableParallelism, freemem, loadavg, totalmem } from "node:os";
import { dbResponse, detailedResponse, resourcesResponse } from "@quorumkit/schema/internal/node-api/node.ts";
import * as z from "zod";
import { problemResponses } from "../http/problem.ts";
import { type App, type AppDeps, getCluster } from "./deps.ts";
import { runAllChecks, evaluateLiveness, worstStatus } from "./health-evaluation.ts";
import { getWorkloadActivity, uptimeSeconds } from "./shared.ts";

const logResponse = z.object({
  status: z.enum(["healthy", "unhealthy"]),
  first_index: z.int().describe("Oldest revision that a watch can start from"),
  last_index: z.int(),
  entries: z.int(),
  term: z.int(),
  size_bytes: z.int().nullable(),
});

const tags = ["health"];

export function healthRoutes(app: App, deps: AppDeps): void {
  const { identity, state, store } = deps;
  app.get(
    "/api/v1/health/detailed",
    {
      config: { always: true },
      schema: { tags, summary: "Get the results of all health checks", response: { 200: detailedResponse } },
    },
    async () => {
      const [{ status, reasons }, checks] = await Promise.all([evaluateLiveness(deps), runAllChecks(deps)]);
      const summary = worstStatus(checks);
      return {
        status: status === "unhealthy" ? status : summary,
        node_id: identity.nodeId,
        uptime_seconds: uptimeSeconds(deps),
        reasons,
        system: identity.system,
        version: identity.version,
        phase: state.phase,
        checks,
        activity: await getWorkloadActivity(deps),
      };
    },
  );
  app.get(
    "/api/health/db",
    { schema: { tags, summary: "Get database health", response: { 200: dbResponse, ...problemResponses(503) } } },
    async () => {
      const { healthy, lastError, commitLatency: latency, ...status } = await store.status();
      return {
        status: healthy ? ("healthy" as const) : ("unhealthy" as const),
        engine: status.engine,
        revision: status.revision,
        compact_revision: status.compactRevision,
        keys: status.keys,
        size_bytes: status.sizeBytes,
        wal_bytes: status.walBytes,
        last_error: lastError === null ? null : { ...lastError, at: lastError.at.toISOString() },
        commit_latency: {
          count: latency.count,
          mean_ms: latency.meanMilliseconds,
          p50_ms: latency.p50Milliseconds,
          p99_ms: latency.p99Milliseconds,
          maximum_ms: latency.maximumMilliseconds,
        },
      };
    },
  );
  app.get(
    "/api/health/log",
    { schema: { tags, summary: "Get revision log health", response: { 200: logResponse, ...problemResponses(503) } } },
    async () => {
      const status = await store.status();
      const first = Math.max(status.compactRevision, 1);
      return {
        status: status.healthy ? ("healthy" as const) : ("unhealthy" as const),
        first_index: first,
        last_index: status.revision,
        entries: Math.max(0, status.revision - first + 1),
        term: getCluster(deps).raftStatus().term,
        size_bytes: status.walBytes,
      };
    },
  );
  app.get(
    "/api/health/resources",
    { schema: { tags, summary: "Get resource usage", response: { 200: resourcesResponse } } },
    () => readResourceUsage(deps),
  );
}

async function readResourceUsage({ config, loop, meter }: AppDeps) {
  const path = config.current.storage.dataDir;
  const memory = process.memoryUsage();
  const cpu = process.cpuUsage();
  const disk = await statfs(path).catch(() => undefined);
  return {
    cpu: {
      cores: availableParallelism(),
      load_1m: loadavg()[0] ?? 0,
      user_seconds: cpu.user / 1e6,
      system_seconds: cpu.system / 1e6,
    },
    memory: {
      rss_bytes: memory.rss,
      heap_used_bytes: memory.heapUsed,
      heap_total_bytes: memory.heapTotal,
      machine_total_bytes: totalmem(),
      machine_free_bytes: freemem(),
    },
    disk:
      disk === undefined ? null : { path, total_bytes: disk.blocks * disk.bsize, free_bytes: disk.bavail * disk.bsize },
    event_loop: { mean_delay_ms: loop.delay.meanMilliseconds, maximum_delay_ms: loop.delay.maximumMilliseconds },
    requests_in_flight: meter.inFlight,
  };
}
