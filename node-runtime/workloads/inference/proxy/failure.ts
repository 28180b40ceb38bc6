/**
 * What a failed attempt means for the backend, whether another one may be made, and what the client is told. Nothing that
 * a backend said is in that.
 */
import { ApiProblem } from "../../../http/problem.ts";
import type { RetryReason } from "../metrics.ts";
import type { Backend, Outcome } from "../types.ts";
import { inferenceProblem } from "../problems.ts";

/** The load of the backend as its node has it: only answers of the backend itself carry it, none of its node's refusals. */
export const loadHeader = "x-quorumkit-backend-load";

export interface Failure {
  outcome: Outcome;
  /** Why it may be sent elsewhere. Not what a model has worked on: what ended one runner would end the next. */
  retry?: RetryReason;
  /** Where the fault is the request's. */
  problem?: ApiProblem;
  /** For the log; may hold anything that the backend said. */
  cause: string;
}

/** Keeps the openai client from sending a request twice more. */
export const noRetry = { "x-should-retry": "false" } as const;
const retryAfter = { "retry-after": "2" };

export const cutMessage = "the model server broke off its answer; ask again";

/** @param sent whether the request had gone out */
export function connectionFailure(error: Error, sent: boolean): Failure {
  const { code } = error as NodeJS.ErrnoException;
  // It couldn't be sent as it is: that says nothing about the backend.
  if (code === "UND_ERR_INVALID_ARG") return { outcome: { kind: "neutral" }, cause: error.message };
  const cause = code === undefined ? error.message : `${code}: ${error.message}`;
  return { outcome: { kind: sent ? "dropped" : "unreachable" }, retry: "unreachable", cause };
}

/** Reads what a node says that did not get an answer of its backend (api/forward-route.ts). */
export function nodeFailure(status: number, body: string): Failure {
  const cause = `its node answered ${status}: ${body.slice(0, 2_000)}`;
  if (body.includes('"backend-busy"')) return { outcome: { kind: "busy" }, retry: "busy", cause };
  const kind = body.includes('"backend-failed"') ? "dropped" : "unreachable";
  return { outcome: { kind }, retry: "unreachable", cause };
}

/** Reads an answer of a backend. @returns undefined where the client should see it as it is */
export function answerFailure(status: number, body: string): Failure | undefined {
  const cause = `answered ${status}: ${body.slice(0, 2_000)}`;
  // Ollama's word for a full queue.
  if (status === 503) return { outcome: { kind: "overloaded" }, retry: "busy", cause };
  if (status === 404) {
    const problem = inferenceProblem(
      "unknown-model",
      "the model is no longer on its model server, try pulling it first",
    );
    return { outcome: { kind: "doubtful" }, retry: "error-answer", problem, cause };
  }
  // Ollama has no other status: this is a proxy in front of it.
  if (status > 500) return { outcome: { kind: "model-failed" }, cause };
  return status === 500 ? saidFailure(cause) : undefined;
}

/** Mistakes of a request for which Ollama says 500 (api/types.go, llm/server.go, server/routes.go), in our words. */
const mistakes: readonly (readonly [pattern: RegExp, message: string, code?: "unknown-model"])[] = [
  [/pull model manifest: file does not exist/, "the registry has no model of that name", "unknown-model"],
  [/"option .* must be of/, "body options: one of them has the wrong type"],
  [/"invalid format: |"invalid JSON schema in format/, 'body format: must be "json" or a valid JSON Schema'],
  [/"template: /, "the template, of the request or of the model, can't be applied to this request"],
  [
    /image: unknown format|unable to make llava embedding|missing data required for image/,
    "the model can't read an image of the request",
  ],
];
const stoppedRunner =
  /\brunner\b|while running the model|unable to load model|requires more system memory|out of memory/;

/** Reads an error that Ollama wrote, as an answer or into a stream. Only what is surely its own counts against it. */
export function saidFailure(cause: string): Failure {
  const mistake = mistakes.find(([pattern]) => pattern.test(cause));
  if (mistake !== undefined) {
    const [, message, code] = mistake;
    const problem = code === undefined ? new ApiProblem("invalid-request", message) : inferenceProblem(code, message);
    return { outcome: { kind: "neutral" }, problem, cause };
  }
  return { outcome: { kind: stoppedRunner.test(cause) ? "model-failed" : "doubtful" }, cause };
}

/**
 * What the client is told when nobody could answer.
 * @param worked attempts that a backend may have worked on
 */
export function finalProblem({ outcome, retry, problem }: Failure, { id }: Backend, worked: number): ApiProblem {
  if (problem !== undefined) return problem;
  if (retry === "busy") {
    return inferenceProblem("backend-busy", "the model servers have as much as they can do", { headers: retryAfter });
  }
  if (worked > 1) {
    const detail = `the request failed twice, last at the model server ${id}; the log of the node has the causes`;
    return inferenceProblem("backend-failed", detail, { headers: noRetry });
  }
  if (outcome.kind === "unreachable" || outcome.kind === "dropped") {
    return inferenceProblem("no-backend", `the model server ${id} can't be reached`, { headers: retryAfter });
  }
  return inferenceProblem("backend-failed", `the model server ${id} failed; the log of the node has the cause`);
}
