/** Options and error handling shared by the routes of both APIs. */
import type { FastifyInstance, FastifyReply, FastifyRequest, HTTPMethods } from "fastify";
import { toProblem } from "../../../http/error-handlers.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { requestIdHeader } from "../../../http/request.ts";
import type { RefusalReason } from "../metrics.ts";
import { noRetry } from "../proxy/failure.ts";
import type { ApiStyle } from "../proxy/style.ts";
import { nearestModels, NoBackendError, SchedulingError, UnknownModelError } from "../scheduling/errors.ts";
import type { Fleet } from "../types.ts";
import type { ApiParts } from "./index.ts";
import { answerPreflight, requireOrigin, shareAnswer } from "./origins.ts";
import { inferenceProblem } from "../problems.ts";

type ModelPermission = "data:inference" | "data:read" | "cluster:models";

/** @param untimed whether the response may take as long as a model or a registry needs */
export function routeOptions(
  { name }: ApiStyle,
  permission: ModelPermission,
  { summary, description, untimed = false }: { summary: string; description?: string; untimed?: boolean },
) {
  return {
    schema: { tags: [name], summary, ...(description === undefined ? {} : { description }) },
    config: {
      access: "data" as const,
      permission,
      checksOrigin: true as const,
      bare: true,
      ...(untimed ? { untimed, waits: true } : {}),
    },
  };
}

const reasons: Readonly<Partial<Record<string, RefusalReason>>> = {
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
export function answerInStyle(app: FastifyInstance, style: ApiStyle, { metrics, settings }: ApiParts): void {
  app.addHook("onRequest", (request, reply, done) => {
    const { allowedOrigins } = settings();
    requireOrigin(request, allowedOrigins);
    shareAnswer(request, reply, allowedOrigins);
    done();
  });
  app.setErrorHandler((error, request, reply) => {
    const problem = toProblem(error);
    if (problem.statusCode >= 500 && problem.code !== "not-ready") {
      request.log.warn({ err: problem.cause, code: problem.code, detail: problem.message }, "request failed");
    }
    const reason = reasons[problem.code];
    if (reason !== undefined) metrics.refused(reason);
    shareAnswer(request, reply, settings().allowedOrigins);
    return sendError(problem, style, request, reply);
  });
}

function sendError(problem: ApiProblem, style: ApiStyle, request: FastifyRequest, reply: FastifyReply): FastifyReply {
  for (const [name, value] of Object.entries(problem.headers)) void reply.header(name, value);
  if (problem.code === "quota-exceeded" || problem.code === "deadline-exceeded") void reply.headers(noRetry);
  void reply.header(requestIdHeader, request.id).header("x-content-type-options", "nosniff");
  return reply.code(problem.statusCode).type("application/json; charset=utf-8").send(style.errorBody(problem));
}

const allMethods = ["GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"] as const satisfies HTTPMethods[];

/** Handles browser preflights and a path's unsupported methods, which would otherwise get a problem document. */
export function otherMethods(app: FastifyInstance, path: string, taken: readonly string[]): void {
  app.route({
    method: allMethods.filter((method) => !taken.includes(method)),
    url: path,
    schema: { hide: true },
    config: { access: "public", bare: true },
    exposeHeadRoute: false,
    handler: (request, reply) => {
      const allow = taken.join(", ");
      if (request.method === "OPTIONS") return answerPreflight(request, reply, allow);
      const detail = `${request.url.split("?")[0] ?? path} takes ${allow}, not ${request.method}`;
      throw new ApiProblem("method-not-allowed", detail, { headers: { allow } });
    },
  });
}

// Client errors for requests that cannot be scheduled.

/** The requested model, and a filter for the models that the client may see. */
interface AskedModel {
  model: string;
  mayUse: (model: string) => boolean;
}

const backendsShown = 5;

/** Converts a scheduler error to an ApiProblem. Returns other errors unchanged. */
export function placementProblem(error: unknown, asked: AskedModel, fleet: Pick<Fleet, "models" | "holders">): unknown {
  if (error instanceof UnknownModelError) return unknownModel(asked, fleet);
  if (error instanceof NoBackendError) {
    const detail = `none of the model servers that have '${asked.model}' can be used now; try again`;
    return inferenceProblem("no-backend", detail, { headers: retryAfter(error), cause: error });
  }
  if (error instanceof SchedulingError) {
    return inferenceProblem(error.code, error.message, { headers: retryAfter(error), cause: error });
  }
  return error;
}

/** Creates a 404 that lists the most similar model names and their backends. */
export function unknownModel({ model, mayUse }: AskedModel, fleet: Pick<Fleet, "models" | "holders">): ApiProblem {
  const known = fleet.models().filter(mayUse);
  const allowed = { models: () => known, holders: (name: string) => fleet.holders(name) };
  const near = nearestModels(model, allowed).map(({ name, backends }) => {
    return `'${name}' (on ${backends.slice(0, backendsShown).join(", ")}${backends.length > backendsShown ? ", …" : ""})`;
  });
  const hint =
    near.length > 0
      ? `the nearest are ${near.join(", ")}`
      : known.length > 0
        ? "GET /api/tags lists those that are there"
        : "no model server has any model";
  return inferenceProblem("unknown-model", `model '${shown(model)}' not found, try pulling it first; ${hint}`, {
    members: { field: "model" },
  });
}

function shown(name: string): string {
  return name.length > 120 ? `${name.slice(0, 120)}…` : name.replace(/:latest$/, "");
}

function retryAfter({ retryAfterSeconds }: SchedulingError): Record<string, string> {
  return retryAfterSeconds === null ? {} : { "retry-after": String(Math.max(1, Math.ceil(retryAfterSeconds))) };
}
