/**
 * Classifies a failed attempt: its effect on the backend, whether it can be retried, and the error for the client. The
 * client gets the backend's text only if the request is at fault.
 */
import type { ApiProblem } from "../../../http/problem.ts";
import type { RetryReason } from "../metrics.ts";
import type { Backend, Outcome } from "../types.ts";
import { inferenceProblem } from "../problems.ts";
import {
  type BackendError,
  BackendRejection,
  blamesRequest,
  getErrorKind,
  isModerated,
  isOverload,
  parseError,
  redact,
} from "./backend-errors.ts";

/** The backend's load, reported by its node. Only set on the backend's own responses, never on the node's rejections. */
export const loadHeader = "x-quorumkit-backend-load";

export interface Failure {
  outcome: Outcome;
  /** Why it may be retried elsewhere. Unset if a model ran it, because a request that crashed one runner would crash the next. */
  retry?: RetryReason;
  /** Set if it is retried although a model may have run it. That is done only once. */
  mayHaveRun?: true;
  /** Set if the backend responded with an error that the gateway does not know. */
  unexplained?: true;
  /** Set if the backend does not implement the route. Another one may. */
  lacksRoute?: true;
  /** Set if the request is at fault. */
  problem?: ApiProblem;
  /** For the log. May contain any text from the backend. */
  cause: string;
}

/** Stops the openai client from retrying the request twice. */
export const noRetry = { "x-should-retry": "false" } as const;
const retryAfter = { "retry-after": "2" };

export const interruptedMessage = "the model server's response was interrupted; try again";

/** @param sent whether the request had been sent */
export function connectionFailure(error: Error, sent: boolean): Failure {
  const { code } = error as NodeJS.ErrnoException;
  // The request could not be sent in this form, which is not the backend's fault.
  if (code === "UND_ERR_INVALID_ARG") return { outcome: { kind: "neutral" }, cause: error.message };
  const cause = code === undefined ? error.message : `${code}: ${error.message}`;
  return { outcome: { kind: sent ? "dropped" : "unreachable" }, retry: "unreachable", cause };
}

/** Classifies the error of a node that got no response from its backend (api/forward-route.ts). */
export function nodeFailure(status: number, body: string): Failure {
  const cause = `its node responded with ${status}: ${body.slice(0, 2_000)}`;
  if (body.includes('"backend-busy"')) return { outcome: { kind: "busy" }, retry: "busy", cause };
  // A node of an earlier release forwards fewer routes.
  if (status === 404 && body.includes("cannot be forwarded")) return missingRoute(status, cause);
  const kind = body.includes('"backend-failed"') ? "dropped" : "unreachable";
  return { outcome: { kind }, retry: "unreachable", cause };
}

/**
 * Classifies a backend's error response.
 * @returns undefined if the client should get it unchanged
 */
export function responseFailure(status: number, body: string): Failure | undefined {
  const error = parseError(body);
  if (status === 403 && isModerated(error)) return requestFailure(error, "its moderation rejected the request");
  // The body is not logged, because it may quote the key.
  if (isDenied(status))
    return { outcome: { kind: "denied", status }, retry: "error-answer", cause: `responded with ${status}` };
  const cause = `responded with ${status}: ${body.slice(0, 2_000)}`;
  if (isOverload(status)) return overloadFailure(cause);
  if (status === 404 && namesMissingObject(error)) return undefined;
  // Servers mention the model if it is missing, and respond to an unknown path with a generic message.
  if (status === 405 || (status === 404 && !/model/i.test(body))) return missingRoute(status, cause);
  if (status === 404) {
    const problem = inferenceProblem(
      "unknown-model",
      "the model is no longer on its model server, try pulling it first",
    );
    return { outcome: { kind: "inconclusive" }, retry: "error-answer", problem, cause };
  }
  if (status === 400) return correctBadRequest(error, cause);
  // The model or the server lacks a capability, such as embeddings.
  if (status === 501) return { ...requestFailure(error, cause), retry: "error-answer", lacksRoute: true };
  // Model servers use no other 5xx status, so this comes from a proxy in front of one.
  if (status > 500) return { outcome: { kind: "model-failed" }, cause };
  if (status < 500) return undefined;
  const failure = classifyError(error, cause);
  return failure.outcome.kind === "inconclusive" ? { ...failure, unexplained: true } : failure;
}

/** Whether a backend's status concerns the node's credentials. The client's own are never forwarded. */
export function isDenied(status: number): boolean {
  return status === 401 || status === 403;
}

/** Whether a 404 concerns an object that the request refers to, such as a previous response, rather than its route or model. */
function namesMissingObject({ message, fields: { param = "model" } }: BackendError): boolean {
  return (
    !["model", "None", ""].includes(String(param)) || /\b(?:response|item|conversation|file) with id\b/i.test(message)
  );
}

function missingRoute(status: number, cause: string): Failure {
  const detail = `no model server that has the model supports this route (status ${status}); try a different route or model`;
  const problem = inferenceProblem("route-not-supported", detail);
  return { outcome: { kind: "neutral" }, retry: "error-answer", lacksRoute: true, problem, cause };
}

/** Ollama's /api/embed also responds with 400 if the model has crashed. */
function correctBadRequest(error: BackendError, cause: string): Failure | undefined {
  const { message } = error;
  if (getErrorKind(message) === "crash") return { outcome: { kind: "model-failed" }, cause };
  return redact(message) === message ? undefined : requestFailure(error, cause);
}

export function requestFailure(error: BackendError, cause: string): Failure {
  return { outcome: { kind: "neutral" }, problem: new BackendRejection(error), cause };
}

/** Classifies an error record in a stream. */
export function recordFailure(data: string): Failure {
  const error = parseError(data);
  const cause = `sent an error in its stream: ${data.slice(0, 2_000)}`;
  return [error.fields["code"], error.fields["type"]].some(isOverload)
    ? overloadFailure(cause)
    : classifyError(error, cause);
}

function overloadFailure(cause: string): Failure {
  return { outcome: { kind: "overloaded" }, retry: "busy", cause };
}

/** Only errors that are clearly the backend's own count against it. A known message takes precedence over the code. */
function classifyError(error: BackendError, cause: string): Failure {
  const { message } = error;
  switch (getErrorKind(message)) {
    case "request":
      // Servers label these as their own failures.
      return requestFailure(blamesRequest(error) ? error : { message, fields: {} }, cause);
    case "unknown-model": {
      const problem = inferenceProblem("unknown-model", `the registry has no model with that name (${message})`);
      return { outcome: { kind: "neutral" }, problem, cause };
    }
    case "load": {
      const loadError = redact(message).replace(/\s+/g, " ");
      return { outcome: { kind: "model-failed", loadError }, retry: "error-answer", cause };
    }
    case "crash":
      return { outcome: { kind: "model-failed" }, cause };
    case undefined:
      return blamesRequest(error) ? requestFailure(error, cause) : { outcome: { kind: "inconclusive" }, cause };
  }
}

/** Reclassifies the failure of a request that had to load its model. Most load errors have no fixed wording. */
export function coldStartFailure(failure: Failure): Failure {
  if (failure.unexplained !== true) return failure;
  return { outcome: { kind: "model-failed" }, retry: "error-answer", mayHaveRun: true, cause: failure.cause };
}

/**
 * Returns the error for the client after all attempts failed.
 * @param executions attempts that a backend may have run
 */
export function finalProblem({ outcome, retry, problem }: Failure, { id }: Backend, executions: number): ApiProblem {
  if (problem !== undefined) return problem;
  if (retry === "busy") {
    return inferenceProblem("backend-busy", "the model servers are at capacity", { headers: retryAfter });
  }
  if (outcome.kind === "model-failed" && outcome.loadError !== undefined) {
    const detail = `the model server ${id} cannot load the model; GET /api/v1/inference/backends shows the reason`;
    return inferenceProblem("backend-failed", detail);
  }
  if (outcome.kind === "denied") {
    const detail = `the model server ${id} denied the gateway access; the operator must check its api_key`;
    return inferenceProblem("backend-failed", detail);
  }
  if (executions > 1) {
    const detail = `the request failed twice, most recently on the model server ${id}; see the node's log for the causes`;
    return inferenceProblem("backend-failed", detail, { headers: noRetry });
  }
  if (outcome.kind === "unreachable" || outcome.kind === "dropped") {
    return inferenceProblem("no-backend", `the model server ${id} is unreachable`, { headers: retryAfter });
  }
  return inferenceProblem("backend-failed", `the model server ${id} failed; see the node's log for the cause`);
}
