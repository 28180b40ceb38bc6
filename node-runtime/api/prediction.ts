/** Performance and predicted failures of this node: `/api/v1/metrics/{prediction,performance}`. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import { z } from "zod";
import { signalNames } from "../fault-tolerance/types.ts";
import { problemAnswers } from "../http/problem.ts";
import type { AppDeps } from "./deps.ts";
import { timestamp } from "./shared.ts";

const share = z.number().nullable().describe("0 to 1; null where nothing was measured");
const figure = z.number().nullable();

const predictionAnswer = z.object({
  node_id: z.string(),
  enabled: z.boolean(),
  last_round: timestamp.nullable(),
  accuracy: share,
  confirmed: z.int(),
  false_alarms: z.int(),
  missed: z.int(),
  predictions: z.array(
    z.object({
      signal: z.string(),
      detector: z.enum(["statistical", "trend", "pattern"]),
      confidence: z.number(),
      at: timestamp,
      expected_at: timestamp.nullable().describe("Null: it is there"),
      reason: z.string(),
    }),
  ),
  suspicions: z.array(z.object({ node_id: z.string(), phi: z.number(), suspected: z.boolean() })),
  signals: z.record(z.string(), figure).describe("The latest sample; null where there was nothing to measure"),
  limits: z.record(z.string(), figure).describe("Where trouble begins"),
});

const performanceAnswer = z.object({
  node_id: z.string(),
  enabled: z.boolean(),
  window_seconds: z.number(),
  points: z.int(),
  from: timestamp.nullable(),
  to: timestamp.nullable(),
  requests_per_second: figure,
  error_share: share,
  latency_p50_ms: figure,
  latency_p95_ms: figure,
  commits_per_second: figure,
  cpu_share: figure,
  rss_bytes: figure,
  event_loop_delay_ms: figure,
  healing: z.object({ attempts: z.int(), successes: z.int(), success_rate: share, mean_seconds: figure }),
  prediction_accuracy: share,
  degraded: z.array(z.string()),
  baseline: z.record(z.string(), z.number()),
});

const tags = ["fault-tolerance"];

export function predictionRoutes(parent: FastifyInstance, { faultTolerance, identity }: AppDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { detection, watches } = faultTolerance;
  app.get(
    "/api/v1/metrics/prediction",
    {
      schema: {
        tags,
        summary: "Predictive detection on this node",
        response: { 200: predictionAnswer, ...problemAnswers(401, 403) },
      },
    },
    () => {
      const view = detection.view();
      return {
        node_id: identity.nodeId,
        enabled: faultTolerance.settings.features.predictive_detection,
        last_round: timeOf(view.lastRound),
        accuracy: view.accuracy,
        confirmed: view.confirmed,
        false_alarms: view.falseAlarms,
        missed: view.missed,
        predictions: view.predictions.map(({ signal, detector, confidence, at, expectedAt, reason }) => ({
          ...{ signal, detector, confidence, reason },
          at: new Date(at).toISOString(),
          expected_at: timeOf(expectedAt),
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
        summary: "Figures of the performance tracking window of this node",
        response: { 200: performanceAnswer, ...problemAnswers(401, 403) },
      },
    },
    () => {
      const figures = watches.tracker.figures();
      return {
        node_id: identity.nodeId,
        enabled: faultTolerance.settings.features.performance_tracking,
        window_seconds: faultTolerance.settings.trackingWindow / 1_000,
        points: figures.points,
        from: timeOf(figures.from),
        to: timeOf(figures.to),
        requests_per_second: figures.requestsPerSecond,
        error_share: figures.errorShare,
        latency_p50_ms: figures.latencyP50,
        latency_p95_ms: figures.latencyP95,
        commits_per_second: figures.commitsPerSecond,
        cpu_share: figures.cpuShare,
        rss_bytes: figures.rssBytes,
        event_loop_delay_ms: figures.loopDelay,
        healing: {
          attempts: figures.healing.attempts,
          successes: figures.healing.successes,
          success_rate: watches.tracker.successRate,
          mean_seconds: figures.healing.meanSeconds,
        },
        prediction_accuracy: detection.view().accuracy,
        degraded: [...figures.degraded],
        baseline: { ...watches.tracker.baseline },
      };
    },
  );
}

function timeOf(milliseconds: number | null): string | null {
  return milliseconds === null ? null : new Date(milliseconds).toISOString();
}
