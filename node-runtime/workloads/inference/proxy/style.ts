/** The stream and error formats of the APIs. */
import type { ApiProblem } from "../../../http/problem.ts";
import { BackendRejection } from "./backend-errors.ts";
import type { Framing } from "./records.ts";
import { hasType, type RecordTest } from "./stream-state.ts";

export interface ApiStyle {
  name: "ollama" | "openai" | "anthropic";
  framing: Framing;
  /** Returns whether a record completes the stream. */
  isLast: RecordTest;
  /**
   * Returns the final record of a stream that has failed.
   * @param error a message if the stream was interrupted
   */
  errorRecord: (error: ApiProblem | string) => string;
  errorBody: (problem: ApiProblem) => string;
}

/** Newline-delimited JSON. Errors are `{"error":"…"}`. */
export const ollamaStyle: ApiStyle = {
  name: "ollama",
  framing: "lines",
  isLast: (_record, { done }) => done === true,
  errorRecord: (error) => `${JSON.stringify({ error: typeof error === "string" ? error : error.message })}\n`,
  errorBody: ({ message }) => JSON.stringify({ error: message }),
};

/** Server-sent events. Errors follow OpenAI's error code reference. */
export const openAiStyle: ApiStyle = {
  name: "openai",
  framing: "events",
  isLast: ({ data }) => data?.startsWith("[DONE]") === true,
  errorRecord: (error) => `data: ${JSON.stringify({ error: streamError(error) })}\n\n`,
  errorBody: (problem) => JSON.stringify({ error: openAiError(problem) }),
};

/** OpenAI's Responses API, which has named events. */
export const responsesStyle: ApiStyle = {
  ...openAiStyle,
  isLast: (record, value) =>
    hasType(record, value, "response.completed") || hasType(record, value, "response.incomplete"),
  errorRecord: (cause) => {
    const error = streamError(cause);
    // The API defines the flat fields, and OpenAI's clients throw only if there is a nested `error`.
    return `event: error\ndata: ${JSON.stringify({ ...error, type: "error", error })}\n\n`;
  },
};

/** Anthropic's Messages API. */
export const anthropicStyle: ApiStyle = {
  name: "anthropic",
  framing: "events",
  isLast: (record, value) => hasType(record, value, "message_stop"),
  errorRecord: (error) => `event: error\ndata: ${anthropicError(error)}\n\n`,
  errorBody: anthropicError,
};

function streamError(error: ApiProblem | string): Record<string, unknown> {
  if (typeof error !== "string") return openAiError(error);
  return { message: error, type: "server_error", param: null, code: "stream_cut" };
}

function anthropicError(cause: ApiProblem | string): string {
  if (typeof cause === "string") return JSON.stringify({ type: "error", error: { type: "api_error", message: cause } });
  const { statusCode, message } = cause;
  const type = anthropicTypes[statusCode] ?? errorTypes[statusCode] ?? "api_error";
  return JSON.stringify({ type: "error", error: { type, message, ...getBackendFields(cause) } });
}

function getBackendFields(problem: ApiProblem): object | undefined {
  return problem instanceof BackendRejection ? problem.fields : undefined;
}

/** Error types that differ from OpenAI's. */
const anthropicTypes: Readonly<Record<number, string>> = {
  413: "request_too_large",
  503: "overloaded_error",
  504: "timeout_error",
};

const errorTypes: Readonly<Record<number, string>> = {
  400: "invalid_request_error",
  401: "authentication_error",
  403: "permission_error",
  404: "not_found_error",
  405: "invalid_request_error",
  408: "invalid_request_error",
  413: "invalid_request_error",
  415: "invalid_request_error",
  429: "rate_limit_error",
};

/** Codes that have a different name in OpenAI's API. */
const errorCodes: Readonly<Record<string, string>> = {
  "unknown-model": "model_not_found",
  "model-queue-full": "queue_full",
  "quota-exceeded": "insufficient_quota",
  "too-many-requests": "rate_limit_exceeded",
  unauthorized: "invalid_api_key",
};

function openAiError(problem: ApiProblem): Record<string, unknown> {
  const { field } = problem.members;
  return {
    message: problem.message,
    type: problem.code === "quota-exceeded" ? "insufficient_quota" : (errorTypes[problem.statusCode] ?? "server_error"),
    param: typeof field === "string" ? field : null,
    code: errorCodes[problem.code] ?? problem.code.replaceAll("-", "_"),
    ...getBackendFields(problem),
  };
}
