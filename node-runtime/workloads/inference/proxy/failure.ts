/**
 * Classifies a failed attempt: its effect on the backend, whether it can be retried, and the error for the client. The
 * client's error never contains text from the backend.
 */
import { ApiProblem } from "../../../http/problem.ts";
import type { RetryReason } from "../metrics.ts";
import type { Backend, Outcome } from "../types.ts";
import { inferenceProblem } from "../problems.ts";

/** The backend's load, reported by its node. Only set on the backend's own responses, never on the node's rejections. */
export const loadHeader = "x-quorumkit-backend-load";

export interface Failure {
  outcome: Outcome;
  /** Why it may be retried elsewhere. Unset if a model ran it, because a request that crashed one runner would crash the next. */
  retry?: RetryReason;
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
  const kind = body.includes('"backend-failed"') ? "dropped" : "unreachable";
  return { outcome: { kind }, retry: "unreachable", cause };
}

/** Classifies a backend's error response. @returns undefined if the client should get it unchanged */
export function responseFailure(status: number, body: string): Failure | undefined {
  const cause = `responded with ${status}: ${body.slice(0, 2_000)}`;
  // Ollama returns 503 if its queue is full.
  if (status === 503) return { outcome: { kind: "overloaded" }, retry: "busy", cause };
  if (status === 404) {
    const problem = inferenceProblem(
      "unknown-model",
      "the model is no longer on its model server, try pulling it first",
    );
    return { outcome: { kind: "doubtful" }, retry: "error-answer", problem, cause };
  }
  // Ollama uses no other 5xx status, so this comes from a proxy in front of it.
  if (status > 500) return { outcome: { kind: "model-failed" }, cause };
  return status === 500 ? classifyOllamaError(cause) : undefined;
}

/** Client errors for which Ollama returns 500 (api/types.go, llm/server.go, server/routes.go), with our own messages. */
const clientErrors: readonly (readonly [pattern: RegExp, message: string, code?: "unknown-model"])[] = [
  [/pull model manifest: file does not exist/, "the registry has no model with that name", "unknown-model"],
  [/"option .* must be of/, "body options: an option has the wrong type"],
  [/"invalid format: |"invalid JSON schema in format/, 'body format: must be "json" or a valid JSON Schema'],
  [/"template: /, "the request's or the model's template cannot be applied to this request"],
  [
    /image: unknown format|unable to make llava embedding|missing data required for image/,
    "the model cannot read an image in the request",
  ],
];
const runnerFailurePattern =
  /\brunner\b|while running the model|unable to load model|requires more system memory|out of memory/;

/** Classifies an Ollama error from a response or a stream. Only errors that are clearly its own count against it. */
export function classifyOllamaError(cause: string): Failure {
  const clientError = clientErrors.find(([pattern]) => pattern.test(cause));
  if (clientError !== undefined) {
    const [, message, code] = clientError;
    const problem = code === undefined ? new ApiProblem("invalid-request", message) : inferenceProblem(code, message);
    return { outcome: { kind: "neutral" }, problem, cause };
  }
  return { outcome: { kind: runnerFailurePattern.test(cause) ? "model-failed" : "doubtful" }, cause };
}

/** Returns the error for the client after all attempts failed. @param executions attempts that a backend may have run */
export function finalProblem({ outcome, retry, problem }: Failure, { id }: Backend, executions: number): ApiProblem {
  if (problem !== undefined) return problem;
  if (retry === "busy") {
    return inferenceProblem("backend-busy", "the model servers are at capacity", { headers: retryAfter });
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
