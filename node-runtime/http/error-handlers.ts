/** Converts every error to a problem document response, whatever its source. */
import { type IncomingMessage, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import { errorCodes, type FastifyInstance, type FastifyReply, type FastifyRequest } from "fastify";
import { hasZodFastifySchemaValidationErrors } from "fastify-type-provider-zod";
import { ConfigError, describeLocated } from "../config/problems.ts";
import {
  DuplicateKeyError,
  InvalidRequestError,
  KeyTooLargeError,
  LeaseNotFoundError,
  NoQuorumError,
  RevisionCompactedError,
  RevisionInFutureError,
  StoreError,
  TooManyOperationsError,
  TransactionTooLargeError,
  ValueTooLargeError,
} from "../store/errors.ts";
import { ApiProblem, type ProblemCode, problemCodes, problemDocument } from "./problem.ts";
import { requestIdHeader } from "./request.ts";

/**
 * Fastify does not expose the methods that a path accepts, and they are needed to distinguish 405 from 404.
 * @returns a function that lists them in order, and none for an unknown path
 */
function trackRoutes(app: FastifyInstance): (path: string) => string[] {
  const routes = new Map<string, { pattern: RegExp; methods: string[] }>();
  app.addHook("onRoute", ({ url, method }) => {
    routes.set(url, { pattern: toPathPattern(url), methods: (routes.get(url)?.methods ?? []).concat(method) });
  });
  return (path) => {
    const matching = [...routes.values()].filter(({ pattern }) => pattern.test(path));
    return [...new Set(matching.flatMap(({ methods }) => methods))].sort();
  };
}

function toPathPattern(url: string): RegExp {
  const source = url
    .split("/")
    .map((part) => (part === "*" ? ".+" : part.startsWith(":") ? "[^/]+" : part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&")))
    .join("/");
  return new RegExp(`^${source}$`);
}

interface FieldError {
  /** `body`, `query`, `path` or `headers`. */
  in: string;
  /** A dotted path with indexes in brackets. Empty if the whole part is invalid. */
  field: string;
  message: string;
}

/**
 * Converts any thrown value to a problem. Unknown errors become `internal-error` without their message, which may contain
 * anything.
 */
export function toProblem(error: unknown): ApiProblem {
  if (error instanceof ApiProblem) return error;
  if (error instanceof StoreError) return fromStore(error);
  if (error instanceof ConfigError) return fromConfig(error);
  if (hasZodFastifySchemaValidationErrors(error)) return fromValidation(error);
  return (
    fromFastify(error) ??
    new ApiProblem("internal-error", "internal error; see the node's log for the cause", { cause: error })
  );
}

function fromConfig({ problems }: ConfigError): ApiProblem {
  const errors = problems.map(({ where, path, message, want }) => ({ where, path, message, want }));
  return new ApiProblem("config-invalid", problems.map(describeLocated).join("; "), { members: { errors } });
}

function fromStore(error: StoreError): ApiProblem {
  if (error instanceof RevisionCompactedError) {
    const members = { compact_revision: error.compactRevision };
    return new ApiProblem("revision-compacted", `${error.message}; list the keys again to get a current revision`, {
      members,
      cause: error,
    });
  }
  if (error instanceof ValueTooLargeError || error instanceof TransactionTooLargeError) {
    return new ApiProblem("body-too-large", error.message, { cause: error });
  }
  if (error instanceof LeaseNotFoundError) return new ApiProblem("not-found", error.message, { cause: error });
  const isClientError =
    error instanceof InvalidRequestError ||
    error instanceof KeyTooLargeError ||
    error instanceof RevisionInFutureError ||
    error instanceof DuplicateKeyError ||
    error instanceof TooManyOperationsError;
  if (isClientError) return new ApiProblem("invalid-request", error.message, { cause: error });
  if (error instanceof NoQuorumError) {
    const detail = `${error.message}; the request was not applied. Reads with ?consistency=stale still work`;
    const members = { outcome: error.outcome };
    return new ApiProblem("no-quorum", detail, { headers: { "retry-after": "1" }, members, cause: error });
  }
  const outcome = "outcome" in error ? { outcome: error.outcome } : {};
  return new ApiProblem("store-unavailable", error.message, {
    headers: { "retry-after": "1" },
    members: outcome,
    cause: error,
  });
}

/** A response lists at most this many invalid fields or items. */
export const maxErrors = 100;

const requestParts: Readonly<Record<string, string>> = {
  body: "body",
  querystring: "query",
  params: "path",
  headers: "headers",
};

function fromValidation(error: {
  validation: readonly { instancePath: string; message?: string | undefined }[];
  validationContext?: string | undefined;
}): ApiProblem {
  const part = requestParts[error.validationContext ?? "body"] ?? "body";
  const errors = error.validation.slice(0, maxErrors).map(({ instancePath, message }): FieldError => {
    const field = instancePath
      .split("/")
      .filter((step) => step !== "")
      .reduce((path, step) => (/^\d+$/.test(step) ? `${path}[${step}]` : path === "" ? step : `${path}.${step}`), "");
    return { in: part, field: field.slice(0, 200), message: message?.slice(0, 300) ?? "is not valid" };
  });
  return invalidFields(errors);
}

export function invalidFields(errors: readonly FieldError[]): ApiProblem {
  const detail = errors
    .map((item) => `${item.in}${item.field === "" ? "" : ` ${item.field}`}: ${item.message}`)
    .join("; ");
  return new ApiProblem("invalid-request", detail, { members: { errors } });
}

const fastifyCodes: Readonly<Record<string, ProblemCode>> = {
  FST_ERR_CTP_INVALID_MEDIA_TYPE: "unsupported-media-type",
  FST_ERR_CTP_INVALID_CONTENT_LENGTH: "invalid-request",
  FST_ERR_BAD_URL: "invalid-request",
  FST_ERR_HANDLER_TIMEOUT: "deadline-exceeded",
  FST_ERR_NOT_FOUND: "not-found",
};

function fromFastify(error: unknown): ApiProblem | undefined {
  if (!(error instanceof Error)) return undefined;
  const { code, statusCode } = error as { code?: unknown; statusCode?: unknown };
  const known = typeof code === "string" ? fastifyCodes[code] : undefined;
  if (known === "unsupported-media-type") {
    return new ApiProblem(known, "the body must be JSON, with the content type application/json", { cause: error });
  }
  if (known !== undefined) return new ApiProblem(known, error.message, { cause: error });
  // Other client errors from plugins. Their messages are intended for clients.
  if (typeof statusCode === "number" && statusCode >= 400 && statusCode < 500) {
    return new ApiProblem("invalid-request", error.message, { cause: error });
  }
  return undefined;
}

function tooLarge({ routeOptions }: FastifyRequest): ApiProblem {
  const option = routeOptions.config.bodyLimitOption ?? "api.body_limit";
  return new ApiProblem("body-too-large", `body: exceeds the limit of ${routeOptions.bodyLimit} bytes (${option})`);
}

const problemType = "application/problem+json";

export function sendProblem(problem: ApiProblem, request: FastifyRequest, reply: FastifyReply): FastifyReply {
  for (const [name, value] of Object.entries(problem.headers)) void reply.header(name, value);
  // Errors that occur before the hooks, such as an undecodable path, have no request ID header yet.
  void reply.header(requestIdHeader, request.id);
  // A string bypasses the route's serializer.
  const text = JSON.stringify(problemDocument(problem, getInstanceUrn(request)));
  return reply.code(problem.statusCode).type(problemType).send(text);
}

/** The request ID identifies the occurrence, so responses can be correlated with logs. */
function getInstanceUrn(request: FastifyRequest): string {
  return `urn:quorumkit:request:${encodeURIComponent(request.id)}`;
}

/** These codes describe a node state that has already been logged, not a failed request. */
const unloggedCodes: ReadonlySet<string> = new Set<ProblemCode>([
  "workload-unavailable",
  "not-ready",
  "shutting-down",
  "no-primary",
  "read-only",
  // A log line for each shed request would add to the load.
  "overloaded",
]);

/** Converts the error of a request to a problem, and logs it if it is the node's failure. */
export function reportError(error: unknown, request: FastifyRequest): ApiProblem {
  const problem = error instanceof errorCodes.FST_ERR_CTP_BODY_TOO_LARGE ? tooLarge(request) : toProblem(error);
  if (problem.statusCode >= 500 && !unloggedCodes.has(problem.code)) {
    request.log.error({ err: problem.cause ?? problem, code: problem.code }, "request failed");
  }
  return problem;
}

/** Must be called before the first route is added. */
export function registerErrorHandlers(app: FastifyInstance): void {
  const getAllowedMethods = trackRoutes(app);
  app.setErrorHandler((error, request, reply) => sendProblem(reportError(error, request), request, reply));
  app.setNotFoundHandler((request, reply) => {
    const path = request.url.split("?")[0] ?? "/";
    const allowed = getAllowedMethods(path);
    if (allowed.length === 0) {
      return sendProblem(new ApiProblem("not-found", `no route matches ${path}`), request, reply);
    }
    const detail = `${path} allows ${allowed.join(", ")}, not ${request.method}`;
    const headers = { allow: allowed.join(", ") };
    return sendProblem(new ApiProblem("method-not-allowed", detail, { headers }), request, reply);
  });
}

const slowBodies = new WeakMap<Socket, IncomingMessage>();

/** Lets a request body arrive later than api.request_timeout, which Node.js applies to all routes. */
export function allowSlowBody(request: IncomingMessage): void {
  slowBodies.set(request.socket, request);
}

/** Handles errors that occur before there is a request: malformed HTTP, or headers that are too large or too slow. */
export function handleClientError(error: NodeJS.ErrnoException, socket: Socket): void {
  if (error.code === "ECONNRESET" || socket.destroyed) return;
  if (error.code === "ERR_HTTP_REQUEST_TIMEOUT" && slowBodies.get(socket)?.complete === false) return;
  if (!socket.writable) {
    socket.destroy(error);
    return;
  }
  const [code, detail]: [ProblemCode, string] =
    error.code === "ERR_HTTP_REQUEST_TIMEOUT"
      ? ["request-timeout", "the request did not arrive in time"]
      : error.code === "HPE_HEADER_OVERFLOW"
        ? ["headers-too-large", "the headers are larger than 16 KiB"]
        : error.code === "HPE_PAUSED_H2_UPGRADE"
          ? ["invalid-request", "the node supports neither HTTP/2 nor gRPC; use HTTP/1.1"]
          : ["invalid-request", "the request is not valid HTTP/1.1 (RFC 9112)"];
  const { status } = problemCodes[code];
  const body = JSON.stringify(problemDocument(new ApiProblem(code, detail), "about:blank"));
  socket.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ""}\r\nconnection: close\r\ncontent-type: ${problemType}\r\n` +
      `content-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
  );
}
