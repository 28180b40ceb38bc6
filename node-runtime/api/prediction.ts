/** Performance and predicted failures of this node: `/api/v1/metrics/{prediction,performance}`. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { detectorNames, signalNames } from "../fault-tolerance/types.ts";
import { problemResponses } from "../http/problem.ts";
import type { AppDeps } from "./deps.ts";
import { timestamp } from "./shared.ts";

const ratio = z.number().nullable().describe("From 0 to 1. Null if there are no measurements");
const measurement = z.number().nullable();

const predictionResponse = z.object({
  node_id: z.string(),
  enabled: z.boolean(),
  last_round: timestamp.nullable(),
  accuracy: ratio,
  confirmed: z.int(),
  false_alarms: z.int(),
  missed: z.int(),
  predictions: z.array(
    z.object({
      signal: z.string(),
      detector: z.enum(detectorNames),
      confidence: z.number(),
      at: timestamp,
      expected_at: timestamp.nullable().describe("Null if the problem is already present"),
      reason: z.string(),
    }),
  ),
  suspicions: z.array(z.object({ node_id: z.string(), phi: z.number(), suspected: z.boolean() })),
  signals: z
    .record(z.string(), measurement)
    .describe("Latest sample of each signal. Null if there was nothing to measure"),
  limits: z.record(z.string(), measurement).describe("Value at which each signal indicates a problem"),
});

const performanceResponse = z.object({
  node_id: z.string(),
  enabled: z.boolean(),
  window_seconds: z.number(),
  points: z.int(),
  from: timestamp.nullable(),
  to: timestamp.nullable(),
  requests_per_second: measurement,
  error_share: ratio,
  latency_p50_ms: measurement,
  latency_p95_ms: measurement,
  commits_per_second: measurement,
  cpu_share: measurement,
  rss_bytes: measurement,
  event_loop_delay_ms: measurement,
  healing: z.object({ attempts: z.int(), successes: z.int(), success_rate: ratio, mean_seconds: measurement }),
  prediction_accuracy: ratio,
  degraded: z.array(z.string()),
  baseline: z.record(z.string(), z.number()),
});

const tags = ["fault-tolerance"];

export function predictionRoutes(parent: FastifyInstance, { faultTolerance, identity }: AppDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { detection, monitors } = faultTolerance;
  app.get(
    "/api/v1/metrics/prediction",
    {
      schema: {
        tags,
        summary: "Get this node's predictive detection status",
        response: { 200: predictionResponse, ...problemResponses(401, 403) },
      },
    },
    () => {
      const view = detection.view();
      return {
        node_id: identity.nodeId,
        enabled: faultTolerance.settings.features.predictive_detection,
        last_round: toTimestamp(view.lastRound),
        accuracy: view.accuracy,
        confirmed: view.confirmed,
        false_alarms: view.falseAlarms,
        missed: view.missed,
        predictions: view.predictions.map(({ at, expectedAt, ...prediction }) => ({
          ...prediction,
          at: new Date(at).toISOString(),
          expected_at: toTimestamp(expectedAt),
        })),
        suspicions: view.suspicions.map(({ nodeId: id, phi, suspected }) => ({ node_id: id, phi, suspected })),
        signals: { ...view.sample?.values },
        limits: Object.fromEntries(signalNames.map((signal) => [signal, detection.limit(signal) ?? null])),
      };
    },
  );
  app.get(
    "/api/v1/metrics/performance",
    {
      schema: {
        tags,
        summary: "Get this node's statistics for the performance tracking window",
        response: { 200: performanceResponse, ...problemResponses(401, 403) },
      },
    },
    () => {
      const stats = monitors.tracker.stats();
      return {
        node_id: identity.nodeId,
        enabled: faultTolerance.settings.features.performance_tracking,
        window_seconds: faultTolerance.settings.trackingWindow / 1_000,
        points: stats.points,
        from: toTimestamp(stats.from),
        to: toTimestamp(stats.to),
        requests_per_second: stats.requestsPerSecond,
        error_share: stats.errorShare,
        latency_p50_ms: stats.latencyP50Milliseconds,
        latency_p95_ms: stats.latencyP95Milliseconds,
        commits_per_second: stats.commitsPerSecond,
        cpu_share: stats.cpuShare,
        rss_bytes: stats.rssBytes,
        event_loop_delay_ms: stats.loopMeanDelayMilliseconds,
        healing: {
          attempts: stats.healing.attempts,
          successes: stats.healing.successes,
          success_rate: monitors.tracker.successRate,
          mean_seconds: stats.healing.meanSeconds,
        },
        prediction_accuracy: detection.view().accuracy,
        degraded: stats.degraded,
        baseline: monitors.tracker.baseline,
      };
    },
  );
}

function toTimestamp(milliseconds: number | null): string | null {
  return milliseconds === null ? null : new Date(milliseconds).toISOString();
}
