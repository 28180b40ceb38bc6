/** Routes that report the fault tolerance state of this node, and enable or disable it. */
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import type { DisruptionRecord } from "../cluster/disruption-budget.ts";
import { withTimeout } from "../common/phases.ts";
import type { FaultTolerance } from "../fault-tolerance/fault-tolerance.ts";
import { switchFaultTolerance } from "../fault-tolerance/switch.ts";
import { problemResponses } from "../http/problem.ts";
import type { AppDeps } from "./deps.ts";
import { timestamp } from "./shared.ts";

const faultToleranceResponse = z.object({
  node_id: z.string(),
  enabled: z.boolean(),
  overridden: z
    .boolean()
    .describe(
      "True if the config file could not be written, so the setting differs from the file until the next reload",
    ),
  features: z.record(z.string(), z.boolean()),
  health: z
    .object({
      at: timestamp,
      score: z.number(),
      threshold: z.number().describe("Self-healing acts if the score falls below this value"),
      checks: z.array(
        z.object({ name: z.string(), score: z.number(), over_limit: z.boolean(), reason: z.string().nullable() }),
      ),
    })
    .nullable()
    .describe("Null before the first check, and while self-healing is disabled"),
  healing: z.object({
    attempts: z.int().describe("Attempts within the performance tracking window"),
    successes: z.int(),
    success_rate: z.number().nullable().describe("From 0 to 1. Null if there are no measurements"),
    running: z.object({ action: z.string(), reason: z.string(), since: timestamp }).nullable(),
    latest: z
      .array(
        z.object({
          at: timestamp,
          action: z.string(),
          target: z.string(),
          strategy: z.string(),
          outcome: z.enum(["succeeded", "failed", "refused"]),
          reason: z.string().describe("What triggered the attempt"),
          detail: z.string().describe("Result of the attempt"),
          took_ms: z.number(),
        }),
      )
      .describe("Newest first"),
    refused: z.record(z.string(), z.int()).describe("Number of skipped attempts, by reason"),
    learned: z.record(z.string(), z.object({ attempts: z.number(), successes: z.number(), rate: z.number() })),
    budget: z
      .object({ state: z.enum(["held", "resting"]), node: z.string(), target: z.string(), since: timestamp })
      .nullable()
      .describe("Current or most recent holder of the disruption budget. Null if it is free or cannot be read"),
  }),
  retries: z.record(z.string(), z.object({ calls: z.int(), retries: z.int() })).describe("Counts for the last 10 s"),
  redundancy: z.array(z.object({ component: z.string(), copies: z.int(), wanted: z.int(), detail: z.string() })),
  wanted_gateways: z.int(),
  adaptation: z.object({
    state: z.enum(["calm", "unstable", "unknown"]).nullable(),
    reason: z.string().nullable(),
    options: z.array(
      z.object({
        option: z.string(),
        configured: z.string(),
        effective: z.string(),
        shortest: z.string(),
        longest: z.string(),
        reason: z.string().nullable(),
      }),
    ),
  }),
});

const healthResponse = z.object({
  status: z.enum(["healthy", "degraded", "off"]),
  score: z.number().nullable(),
  threshold: z.number(),
  reasons: z.array(z.string()),
});

const switchResponse = z.object({
  node_id: z.string().describe("The only node that the request affects"),
  enabled: z.boolean(),
  outcome: z.enum(["written", "memory", "unchanged"]),
  detail: z.string(),
  file: z.string().nullable().describe("The config file that was written"),
  checksum: z.string(),
  generation: z.int(),
});

const tags = ["fault-tolerance"];
/** The disruption budget is read only for display, so the timeout is short. */
const budgetReadTimeoutMs = 1_000;

export function faultToleranceRoutes(parent: FastifyInstance, deps: AppDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { faultTolerance, identity } = deps;
  app.get(
    "/api/v1/metrics/fault-tolerance",
    {
      schema: {
        tags,
        summary: "Get this node's self-healing, disruption budget, retry, redundancy and adaptation status",
        response: { 200: faultToleranceResponse, ...problemResponses(401, 403) },
      },
    },
    async () => {
      const holder = withTimeout(faultTolerance.budget.holder(deps.store), budgetReadTimeoutMs).catch(() => null);
      return faultToleranceBody(identity.nodeId, faultTolerance, await holder);
    },
  );
  app.get(
    "/api/v1/health/fault-tolerance",
    {
      schema: {
        tags,
        summary: "Get the health score that self-healing uses",
        response: { 200: healthResponse, ...problemResponses(401, 403) },
      },
    },
    () => healthBody(faultTolerance),
  );
  switchRoute(parent, deps, "disable", false);
  switchRoute(parent, deps, "enable", true);
}

function switchRoute(parent: FastifyInstance, deps: AppDeps, name: "disable" | "enable", enabled: boolean): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { config, configFile } = deps;
  app.post(
    `/api/v1/config/fault-tolerance/${name}`,
    {
      config: { access: "admin" },
      schema: {
        tags,
        summary: enabled ? "Enable fault tolerance" : "Disable fault tolerance",
        description:
          "Affects only the node that receives the request, so send it to each node. Writes the setting to the config file (the last one, if there are several), preserves comments, and reloads. If the file cannot be written, the setting applies until the next reload, and the response says so.",
        response: { 200: switchResponse, ...problemResponses(401, 403, 422) },
      },
    },
    async () => {
      const { overrides } = deps.faultTolerance;
      const result = await switchFaultTolerance({ config, configFile, overrides }, enabled);
      const { nodeId } = deps.identity;
      const state = `${enabled ? "enabled" : "disabled"} on ${nodeId}`;
      const effect =
        result.outcome === "memory"
          ? `is ${state} until the next reload: ${result.detail}. To make this permanent, set fault_tolerance.enabled: ${String(enabled)} in the config file`
          : `${result.outcome === "written" ? "is" : "was already"} ${state}`;
      return {
        node_id: nodeId,
        enabled,
        outcome: result.outcome,
        detail: `fault tolerance ${effect}. Other nodes are not affected; send the request to each of them`,
        file: result.outcome === "written" ? result.file : null,
        checksum: config.checksum,
        generation: config.generation,
      };
    },
  );
}

function faultToleranceBody(
  nodeId: string,
  tolerance: FaultTolerance,
  holder: DisruptionRecord | null,
): z.input<typeof faultToleranceResponse> {
  const { settings, healing, monitors, adapter, retrier, overrides } = tolerance;
  const { health, running } = healing;
  const stats = monitors.tracker.stats();
  const { stability } = adapter;
  return {
    node_id: nodeId,
    enabled: settings.enabled,
    overridden: overrides.enabled !== undefined,
    features: settings.features,
    health: health && {
      at: new Date(health.at).toISOString(),
      score: health.score,
      threshold: settings.healing.threshold,
      checks: health.checks.map(({ overLimit, ...check }) => ({ ...check, over_limit: overLimit })),
    },
    healing: {
      attempts: stats.healing.attempts,
      successes: stats.healing.successes,
      success_rate: monitors.tracker.successRate,
      running: running && {
        action: running.action.action,
        reason: running.action.reason,
        since: new Date(running.since).toISOString(),
      },
      latest: healing.results.map(({ at, milliseconds, ...result }) => ({
        ...result,
        at: new Date(at).toISOString(),
        took_ms: milliseconds,
      })),
      refused: Object.fromEntries(healing.refusals),
      learned: Object.fromEntries(
        [...healing.outcomes.all()].map(([action, learned]) => [
          action,
          { ...learned, rate: healing.outcomes.rate(action) },
        ]),
      ),
      budget: holder,
    },
    retries: { ...retrier.counts },
    redundancy: [...monitors.redundancy],
    wanted_gateways: monitors.wantedGateways,
    adaptation: {
      state: stability?.state ?? null,
      reason: stability?.reason ?? null,
      options: adapter.list(),
    },
  };
}

function healthBody({ settings, healing }: FaultTolerance): z.input<typeof healthResponse> {
  const { health } = healing;
  const { threshold } = settings.healing;
  if (!settings.features.self_healing || health === null) {
    const reason = settings.features.self_healing ? "no health check has run yet" : "self-healing is disabled";
    return { status: settings.features.self_healing ? "healthy" : "off", score: null, threshold, reasons: [reason] };
  }
  const reasons = health.checks.flatMap(({ reason }) => (reason === null ? [] : [reason]));
  return { status: health.score < threshold ? "degraded" : "healthy", score: health.score, threshold, reasons };
}
