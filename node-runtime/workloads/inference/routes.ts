/**
 * Routes under /api/v1/inference: model servers, models and scheduling decisions. Each route has its response schema and its
 * handler in this file.
 */
import { nearest } from "@quorumkit/schema";
import type { FastifyInstance } from "fastify";
import type { ZodTypeProvider } from "fastify-type-provider-zod";
import * as z from "zod";
import { invalidFields } from "../../http/error-handlers.ts";
import { ApiProblem, problemResponses } from "../../http/problem.ts";
import { sendJson } from "../../http/send-json.ts";
import type { ModelManager } from "./models/index.ts";
import { type ModelFilter, getModelFilter, requireAllowed, visibleModels } from "./access.ts";
import { resolveAlias } from "./aliases.ts";
import type { InferenceSettings } from "./settings.ts";
import type { RequestStats } from "./stats.ts";
import type { ClusterFleet } from "./fleet/fleet.ts";
import { describeCpuFallback } from "./fleet/gpu.ts";
import type { LiveBackend } from "./fleet/live-backend.ts";
import { modelKey } from "./model-name.ts";
import { chooseAliasModel, toAliasModel } from "./scheduling/alias-choice.ts";
import type { RequestScheduler } from "./scheduling/scheduler.ts";
import type { ModelCopy, Runner } from "./types.ts";

const backendId = z.string().describe("`<node id>/<name>` of a model server");
const milliseconds = z.number().nullable();
const priority = z.enum(["high", "normal", "low"]);

export const backendsResponse = z
  .object({
    backends: z.array(
      z.object({
        id: backendId,
        node_id: z.string(),
        name: z.string(),
        url: z.string().describe("The URL at which its node reaches it"),
        api: z.enum(["ollama", "openai"]),
        tier: z.int().describe("Its priority tier; 1 is preferred"),
        via: z
          .enum(["direct", "node"])
          .describe("direct: every node calls the URL itself; node: its node forwards the requests"),
        version: z
          .string()
          .nullable()
          .describe("The Ollama version; null until the model server has responded, and for other servers"),
        healthy: z.boolean(),
        reason: z
          .string()
          .nullable()
          .describe(
            "Why it is unhealthy, receives only probe requests from this node, is slow, cannot load a model, or has crashed",
          ),
        draining: z.boolean(),
        breaker: z.enum(["closed", "open", "half-open"]).describe("As seen by this node"),
        warmth: z
          .number()
          .describe("The share of its weight that it receives while it ramps up after a recovery, 0 to 1"),
        in_flight: z.int().describe("Requests in flight from this node"),
        load: z.int().describe("Requests in flight from all nodes, as far as this node knows"),
        max_concurrent: z.int(),
        weight: z.number(),
        latency_ms: milliseconds.describe("Time to first token, weighted towards recent responses"),
        models: z.array(
          z.object({
            name: z.string(),
            digest: z.string(),
            size: z.number().describe("Bytes"),
            loaded: z
              .object({ size_vram: z.number().describe("Bytes"), expires_at: z.string() })
              .nullable()
              .describe("Null if the model is not loaded"),
          }),
        ),
        local: z.boolean().describe("Whether it belongs to this node"),
      }),
    ),
  })
  .describe("The model servers of the cluster, as this node sees them");

export const modelsResponse = z
  .object({
    models: z.array(
      z.object({
        name: z.string(),
        digest: z
          .string()
          .describe("The digest of the served build; empty if only OpenAI-compatible servers have the model"),
        size: z.number().describe("The size of that build in bytes"),
        details: z.record(z.string(), z.unknown()),
        copies: z.array(
          z.object({
            backend: backendId,
            node_id: z.string(),
            loaded: z.boolean(),
            digest: z.string(),
            build: z
              .string()
              .optional()
              .describe(
                "The same for all copies that one change through the gateway produced, even if their digests differ",
              ),
          }),
        ),
        wanted_copies: z.int(),
        reason: z.string().optional().describe("Why a missing or outdated copy cannot be replicated, and what to do"),
      }),
    ),
  })
  .describe("The models of the cluster and their placement");

const explainQuery = z.strictObject({
  model: z
    .string()
    .min(1)
    .max(255)
    .optional()
    .describe("Simulate a routing decision for this model; no request is sent"),
  prefix: z.string().min(1).max(256).optional().describe("With model: a digest of the start of the conversation"),
  priority: priority.optional().describe("With model; default normal"),
  request: z
    .string()
    .min(1)
    .max(256)
    .optional()
    .describe("Return the decisions for the request with this ID (x-request-id)"),
});

const decision = z.object({
  request_id: z.string().nullable().describe("Null if no request was made"),
  at: z.iso.datetime(),
  model: z.string(),
  policy: z.enum(["model_affinity", "least_loaded", "round_robin"]),
  priority,
  chosen: backendId.nullable().describe("Null if no model server was available"),
  queue_ms: z.number(),
  candidates: z.array(
    z.object({
      backend: backendId,
      tier: z.int().describe("Only the best tier that can take the request is scored; 1 is preferred"),
      score: z.number().nullable().describe("Higher is better; null if the model server was excluded"),
      parts: z.record(z.string(), z.number()).describe("The components of the score"),
      excluded: z.string().nullable().describe("Why the model server was excluded"),
    }),
  ),
});

export type Decision = z.output<typeof decision>;

export const explainResponse = z
  .union([z.object({ decision }), z.object({ decisions: z.array(decision) })])
  .describe("One decision if a model was given; otherwise the latest decisions, newest first");

const backendParams = z.object({
  node: z.string().min(1).max(255),
  name: z.string().min(1).max(63),
});

export const drainResponse = z.object({ id: backendId, draining: z.boolean() });

export const statsResponse = z
  .object({
    queued: z.int(),
    in_flight: z.int(),
    requests_per_second: z.number(),
    tokens_per_second: z.number(),
    time_to_first_token_ms: z.object({ p50: milliseconds, p95: milliseconds }),
    overhead_ms: z.object({ p50: milliseconds, p99: milliseconds }).describe("The latency that the gateway added"),
    retries: z.int(),
    cut_streams: z.int(),
  })
  .describe("This node's requests. Queued and in-flight counts are current; the rest cover the last minute");

const base = "/api/v1/inference";
const maxDecisions = 100;
const tags = ["inference"];

interface InferenceRouteDeps {
  fleet: ClusterFleet;
  scheduler: RequestScheduler;
  stats: RequestStats;
  settings: () => InferenceSettings;
  models: Pick<ModelManager, "wantedCopies" | "findObstacle">;
}

export function inferenceRoutes(parent: FastifyInstance, deps: InferenceRouteDeps): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  const { fleet, scheduler, stats } = deps;
  app.get(
    `${base}/backends`,
    {
      config: { capacity: "status" },
      schema: {
        tags,
        summary: "List model servers",
        response: { 200: backendsResponse, ...problemResponses(401, 403) },
      },
    },
    ({ holderLimits }, reply) => {
      void sendJson(reply, {
        backends: fleet.list().map((backend) => backendBody(backend, getModelFilter(holderLimits))),
      });
    },
  );
  app.get(
    `${base}/models`,
    {
      config: { capacity: "status" },
      schema: { tags, summary: "List models", response: { 200: modelsResponse, ...problemResponses(401, 403) } },
    },
    ({ holderLimits }, reply) => {
      const served = visibleModels(fleet, getModelFilter(holderLimits));
      const models = served.map((copy) => ({
        ...modelBody(copy, fleet.holders(copy.name), deps.models.wantedCopies(copy.name)),
        reason: deps.models.findObstacle(copy.name),
      }));
      void sendJson(reply, { models });
    },
  );
  app.get(
    `${base}/explain`,
    {
      config: { capacity: "status" },
      schema: {
        tags,
        summary: "Explain routing decisions",
        description:
          "With `model`: simulates a decision without sending a request. With `request`: returns the decisions for that request, if they are among this node's latest 1,000. With neither: returns the latest 100.",
        querystring: explainQuery,
        response: { 200: explainResponse, ...problemResponses(400, 401, 403) },
      },
    },
    ({ query: { model, prefix, priority = "normal", request }, holderLimits }, reply) => {
      const mayUse = getModelFilter(holderLimits);
      if (model !== undefined && request !== undefined) {
        throw invalidFields([{ in: "query", field: "request", message: "cannot be combined with model" }]);
      }
      if (model !== undefined) {
        const decision = scheduler.explain({ model: chooseModel(deps, model, mayUse), prefix, priority });
        void sendJson(reply, { decision });
        return;
      }
      const decisions = scheduler.decisions({ requestId: request, mayUse, limit: maxDecisions });
      void sendJson(reply, { decisions });
    },
  );
  app.get(
    `${base}/stats`,
    {
      config: { capacity: "status" },
      schema: {
        tags,
        summary: "Get this node's request statistics",
        response: { 200: statsResponse, ...problemResponses(401, 403) },
      },
    },
    (_request, reply) => {
      const inFlight = fleet.list().reduce((sum, backend) => sum + backend.inFlight, 0);
      const now = { queued: scheduler.queued, in_flight: inFlight, retries: scheduler.recentRetries };
      void sendJson(reply, { ...now, ...stats.read() });
    },
  );
  drainRoutes(parent, fleet);
}

/**
 * Returns the model that a chat request under `/v1` would use now.
 * @throws ApiProblem model-not-allowed
 */
function chooseModel({ settings, fleet, scheduler }: InferenceRouteDeps, name: string, mayUse: ModelFilter): string {
  const alias = settings().aliases.get(modelKey(name));
  if (alias === undefined) {
    requireAllowed(modelKey(name), mayUse);
    return modelKey(name);
  }
  const query = { mayUse, oneBuild: false, ollamaOnly: false, loadOptions: "", prefix: undefined };
  const names = resolveAlias(alias, query, fleet);
  return chooseAliasModel(scheduler, names.map(toAliasModel), query)?.model ?? modelKey(names[0]);
}

function drainRoutes(parent: FastifyInstance, fleet: ClusterFleet): void {
  const app = parent.withTypeProvider<ZodTypeProvider>();
  for (const draining of [true, false]) {
    const description = "No node sends it new requests until it is undrained. Requests in flight finish.";
    app.post(
      `${base}/backends/:node/:name/${draining ? "drain" : "undrain"}`,
      {
        config: { access: "admin" },
        schema: {
          tags,
          ...(draining
            ? { summary: "Drain a model server", description }
            : { summary: "Stop draining a model server" }),
          params: backendParams,
          response: { 200: drainResponse, ...problemResponses(401, 403, 404, 503) },
        },
      },
      async ({ params: { node, name } }, reply) => {
        const id = `${node}/${name}`;
        // A drained backend may have left the list since.
        const known = fleet.find(id) !== undefined || (!draining && fleet.isDrained(id));
        if (!known) throw unknownBackend(id, fleet);
        await fleet.drain(id, draining);
        return sendJson(reply, { id, draining });
      },
    );
  }
}

function unknownBackend(id: string, fleet: Pick<ClusterFleet, "list">): ApiProblem {
  const ids = fleet.list().map((backend) => backend.id);
  const near = nearest(id, ids);
  const hint = near === undefined ? `; the model servers are ${ids.join(", ") || "none"}` : `; did you mean ${near}?`;
  return new ApiProblem("not-found", `there is no model server ${id}${hint}`);
}

function backendBody(backend: LiveBackend, mayUse: ModelFilter): Record<string, unknown> {
  return {
    id: backend.id,
    node_id: backend.nodeId,
    name: backend.name,
    url: backend.url,
    api: backend.api,
    tier: backend.tier,
    via: backend.via,
    version: backend.version,
    healthy: backend.healthy,
    reason: describeProblems(backend, mayUse),
    draining: backend.draining,
    breaker: backend.breaker,
    warmth: backend.warmth,
    in_flight: backend.inFlight,
    load: backend.load,
    max_concurrent: backend.maxConcurrent,
    weight: backend.weight,
    latency_ms: backend.latencyMilliseconds,
    models: backend.models
      .filter(({ name }) => mayUse(name))
      .map(({ name, digest, sizeBytes, loaded }) => ({
        name,
        digest,
        size: sizeBytes,
        loaded: loaded === null ? null : { size_vram: loaded.sizeVramBytes, expires_at: loaded.expiresAt },
      })),
    local: backend.local,
  };
}

function describeProblems(backend: LiveBackend, mayUse: ModelFilter): string | null {
  const problem = backend.reason ?? describeDegradation(backend, mayUse) ?? describeCpuFallback(backend, mayUse);
  // A crash can concern any model of the backend.
  if (backend.crash === undefined || !backend.models.every(({ name }) => mayUse(name))) return problem;
  return problem === null ? backend.crash : `${problem}; ${backend.crash}`;
}

function describeDegradation(
  { isHung, failing, loadErrors, deniedStatus, superseded = [] }: LiveBackend,
  mayUse: ModelFilter,
): string | null {
  if (isHung) return "it responds to health checks, but not to requests";
  const describe = ({ model, loadOptions }: Runner) => (loadOptions === "" ? model : `${model} with ${loadOptions}`);
  const names = failing.filter(({ model }) => mayUse(model)).map(describe);
  const problems = [
    ...(deniedStatus === undefined ? [] : [`it denied a request (status ${deniedStatus}); check its api_key`]),
    ...(names.length === 0 ? [] : [`it keeps failing to run ${names.join("; ")}`]),
    ...loadErrors
      .filter(({ model }) => mayUse(model))
      .map((load) => `it cannot load ${describe(load)}: ${load.message}`),
    ...superseded
      .filter(({ name }) => mayUse(name))
      .map(({ name }) => `its copy of ${name} is superseded, and is not served`),
  ];
  return problems.length === 0 ? null : problems.join("; ");
}

/** @param holders the backends that have the model; at least one */
function modelBody(
  { name, digest, sizeBytes, details }: ModelCopy,
  holders: readonly LiveBackend[],
  wantedCopies: number,
): Record<string, unknown> {
  const copies = holders.flatMap((backend) => {
    const copy = backend.findCopy(name);
    return copy === undefined ? [] : [{ backend, copy }];
  });
  return {
    name,
    digest,
    size: sizeBytes,
    details,
    copies: copies.map(({ backend, copy }) => ({
      backend: backend.id,
      node_id: backend.nodeId,
      loaded: copy.loaded !== null,
      digest: copy.digest,
      build: copy.change?.build,
    })),
    // The models of OpenAI-compatible servers are not replicated.
    wanted_copies: digest === "" ? 1 : wantedCopies,
  };
}
