/** Options and error handling shared by the routes of all APIs. */
import type { FastifyInstance, FastifyReply, FastifyRequest, FastifySchema, HTTPMethods } from "fastify";
import { toProblem } from "../../../http/error-handlers.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { requestIdHeader } from "../../../http/request.ts";
import type { RejectionReason } from "../metrics.ts";
import { noRetry } from "../proxy/failure.ts";
import type { ApiStyle } from "../proxy/style.ts";
import { nearestModels, NoBackendError, SchedulingError, UnknownModelError } from "../scheduling/errors.ts";
import type { Fleet } from "../types.ts";
import type { InferenceApiDeps } from "./index.ts";
import { handlePreflight, requireOrigin, setCorsHeaders } from "./cors.ts";
import { describeErrors, describeResponse } from "./documentation.ts";
import { inferenceProblem } from "../problems.ts";

type ModelPermission = "data:inference" | "data:read" | "cluster:models";

interface RouteDescription {
  summary: string;
  description?: string;
  /** Whether the response may take as long as a model or a registry needs. */
  untimed?: boolean;
  /** For the OpenAPI document. The default response is a JSON object. */
  documented?: FastifySchema;
}

export function routeOptions(
  { name }: ApiStyle,
  permission: ModelPermission,
  { summary, description, untimed = false, documented }: RouteDescription,
) {
  const response = { ...(documented?.response ?? { 200: describeResponse() }), ...describeErrors(name) };
  return {
    schema: { tags: [name], summary, ...(description === undefined ? {} : { description }) },
    config: {
      access: "data" as const,
      permission,
      documented: { ...documented, response },
      checksOrigin: true as const,
      bare: true,
      // Like Ollama, DELETE /api/delete ignores unknown parameters.
      destructive: false,
      ...(untimed ? { untimed, waits: true } : {}),
    },
  };
}

const rejectionReasons: Readonly<Partial<Record<string, RejectionReason>>> = {
  "model-queue-full": "queue-full",
  "queue-timeout": "queue-timeout",
  "no-backend": "no-backend",
  "unknown-model": "unknown-model",
  "quota-exceeded": "quota",
  "model-not-allowed": "not-allowed",
  "registry-not-allowed": "not-allowed",
  unauthorized: "not-allowed",
  forbidden: "not-allowed",
  "body-too-large": "too-large",
  "invalid-request": "invalid",
};

/** Rejects cross-site requests, and writes all errors of a scope in its API's format, including those of the request hooks. */
export function registerApiHooks(app: FastifyInstance, style: ApiStyle, { metrics, settings }: InferenceApiDeps): void {
  app.addHook("onRequest", (request, reply, done) => {
    const { allowedOrigins } = settings();
    requireOrigin(request, allowedOrigins);
    setCorsHeaders(request, reply, allowedOrigins);
    done();
  });
  app.setErrorHandler((error, request, reply) => {
    const problem = toProblem(error);
    if (problem.statusCode >= 500 && problem.code !== "not-ready") {
      request.log.warn({ err: problem.cause, code: problem.code, detail: problem.message }, "request failed");
    }
    const reason = rejectionReasons[problem.code];
    if (reason !== undefined) metrics.rejected(reason);
    setCorsHeaders(request, reply, settings().allowedOrigins);
    return sendError(problem, style, request, reply);
  });
}

function sendError(problem: ApiProblem, style: ApiStyle, request: FastifyRequest, reply: FastifyReply): FastifyReply {
  for (const [name, value] of Object.entries(problem.headers)) void reply.header(name, value);
  if (problem.code === "quota-exceeded" || problem.code === "deadline-exceeded") void reply.headers(noRetry);
  void reply.header(requestIdHeader, request.id).header("x-content-type-options", "nosniff");
  return reply.code(problem.statusCode).type("application/json; charset=utf-8").send(style.errorBody(problem));
}

const allMethods = ["GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE"] as const satisfies HTTPMethods[];

/**
 * Handles browser preflights and a path's unsupported methods, which would otherwise get a problem document. Redirects the
 * path with a trailing slash, as Ollama does.
 */
export function handleOtherMethods(app: FastifyInstance, path: string, supported: readonly string[]): void {
  app.route({
    method: allMethods.filter((method) => !supported.includes(method)),
    url: path,
    schema: { hide: true },
    config: { access: "public", bare: true },
    exposeHeadRoute: false,
    handler: (request, reply) => {
      const allow = supported.join(", ");
      if (request.method === "OPTIONS") return handlePreflight(request, reply, allow);
      const detail = `${request.url.split("?")[0] ?? path} accepts ${allow}, not ${request.method}`;
      throw new ApiProblem("method-not-allowed", detail, { headers: { allow } });
    },
  });
  if (path.endsWith("*")) return;
  app.all(
    `${path}/`,
    { schema: { hide: true }, config: { access: "public", bare: true } },
    ({ url, method }, reply) => {
      const query = url.includes("?") ? url.slice(url.indexOf("?")) : "";
      return reply.redirect(app.prefix + path + query, method === "GET" ? 301 : 307);
    },
  );
}

// Client errors for requests that cannot be scheduled.

/** The requested model, and a filter for the models that the client may see. */
interface RequestedModel {
  model: string;
  mayUse: (model: string) => boolean;
}

type Catalog = Pick<Fleet, "models" | "holders" | "isCatalogComplete">;

const maxBackendsShown = 5;

/** Converts a scheduler error to an ApiProblem. Returns other errors unchanged. */
export function placementProblem(error: unknown, requested: RequestedModel, fleet: Catalog): unknown {
  if (error instanceof UnknownModelError) return unknownModel(requested, fleet);
  if (error instanceof NoBackendError) {
    const detail = `none of the model servers that have '${requested.model}' is available; try again`;
    return inferenceProblem("no-backend", detail, { headers: retryAfter(error), cause: error });
  }
  if (error instanceof SchedulingError) {
    return inferenceProblem(error.code, error.message, { headers: retryAfter(error), cause: error });
  }
  return error;
}

/** Runs an operation again after a refresh of the catalog if its model is unknown, because it may be new. */
export async function retryIfUnknown<Result>(
  { refreshModels }: Pick<InferenceApiDeps, "refreshModels">,
  operation: () => Result | Promise<Result>,
): Promise<Result> {
  try {
    return await operation();
  } catch (error) {
    if (!(error instanceof ApiProblem) || !(error.cause instanceof UnknownModelError)) throw error;
  }
  await refreshModels();
  return operation();
}

/** Creates a 404 that lists the most similar model names and their backends, or a 503 if the model may yet appear. */
export function unknownModel({ model, mayUse }: RequestedModel, fleet: Catalog): ApiProblem {
  const cause = new UnknownModelError(model);
  if (!fleet.isCatalogComplete()) {
    const detail = `a model server that may have '${displayName(model)}' has not listed its models yet; try again`;
    return inferenceProblem("no-backend", detail, { headers: { "retry-after": "1" }, cause });
  }
  const known = fleet.models().filter(mayUse);
  const allowed = { models: () => known, holders: (name: string) => fleet.holders(name) };
  const near = nearestModels(model, allowed).map(({ name, backends }) => {
    return `'${name}' (on ${backends.slice(0, maxBackendsShown).join(", ")}${backends.length > maxBackendsShown ? ", …" : ""})`;
  });
  const hint =
    near.length > 0
      ? `the closest matches are ${near.join(", ")}`
      : known.length > 0
        ? "GET /api/tags lists the available models"
        : "no model server has any model";
  return inferenceProblem("unknown-model", `model '${displayName(model)}' not found, try pulling it first; ${hint}`, {
    members: { field: "model" },
    cause,
  });
}

function displayName(name: string): string {
  return name.length > 120 ? `${name.slice(0, 120)}…` : name.replace(/:latest$/, "");
}

function retryAfter({ retryAfterSeconds }: SchedulingError): Record<string, string> {
  return retryAfterSeconds === null ? {} : { "retry-after": String(Math.max(1, Math.ceil(retryAfterSeconds))) };
}
