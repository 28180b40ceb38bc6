/** The stream and error formats of the APIs. */
import type { ApiProblem } from "../../../http/problem.ts";

export interface ApiStyle {
  name: "ollama" | "openai" | "anthropic";
  /** Follows each record of a stream. */
  separator: Buffer;
  /** The prefixes of error records. */
  errorStarts: readonly Buffer[];
  /** Returns whether the last of these records completes the stream; undefined if they do not show it. */
  endsStream: (records: Buffer) => boolean | undefined;
  /** Returns the final record of an interrupted stream. */
  errorRecord: (message: string) => string;
  errorBody: (problem: ApiProblem) => string;
}

const doneKey = Buffer.from('"done":');
const durationKey = Buffer.from('"total_duration":');
const errorData = Buffer.from('data: {"error":');
const errorEvent = Buffer.from("event: error\n");

/** Model output cannot contain such a line, because its newlines are escaped. */
function endsWithLine(...lines: string[]): ApiStyle["endsStream"] {
  const marks = lines.map((line) => Buffer.from(`${line}\n`));
  return (records) => marks.some((mark) => records.includes(mark)) || undefined;
}

/** Newline-delimited JSON. Errors are `{"error":"…"}`. */
export const ollamaStyle: ApiStyle = {
  name: "ollama",
  separator: Buffer.from("\n"),
  errorStarts: [Buffer.from('{"error":')],
  endsStream: (records) => {
    const index = records.lastIndexOf(doneKey);
    // A long record arrives in parts, which may be split anywhere.
    if (index === -1) return records.includes(durationKey) || undefined;
    return records.toString("latin1", index + doneKey.length, index + doneKey.length + 5).includes("true");
  },
  errorRecord: (message) => `${JSON.stringify({ error: message })}\n`,
  errorBody: ({ message }) => JSON.stringify({ error: message }),
};

/** Server-sent events. Errors follow OpenAI's error code reference. */
export const openAiStyle: ApiStyle = {
  name: "openai",
  separator: Buffer.from("\n\n"),
  errorStarts: [errorData],
  endsStream: endsWithLine("data: [DONE]"),
  errorRecord: (message) => `data: ${JSON.stringify({ error: streamError(message) })}\n\n`,
  errorBody: (problem) => JSON.stringify({ error: openAiError(problem) }),
};

/** OpenAI's Responses API, which has named events. */
export const responsesStyle: ApiStyle = {
  ...openAiStyle,
  errorStarts: [errorEvent, Buffer.from("event: response.failed\n"), errorData],
  endsStream: endsWithLine("event: response.completed", "event: response.incomplete"),
  errorRecord: (message) => {
    const error = streamError(message);
    // The API defines the flat fields, and OpenAI's clients throw only if there is a nested `error`.
    return `event: error\ndata: ${JSON.stringify({ ...error, type: "error", error })}\n\n`;
  },
};

/** Anthropic's Messages API. */
export const anthropicStyle: ApiStyle = {
  name: "anthropic",
  separator: openAiStyle.separator,
  errorStarts: [errorEvent, errorData],
  endsStream: endsWithLine("event: message_stop"),
  errorRecord: (message) => `event: error\ndata: ${anthropicError("api_error", message)}\n\n`,
  errorBody: ({ statusCode, message }) =>
    anthropicError(anthropicTypes[statusCode] ?? errorTypes[statusCode] ?? "api_error", message),
};

function streamError(message: string): Record<string, unknown> {
  return { message, type: "server_error", param: null, code: "stream_cut" };
}

function anthropicError(type: string, message: string): string {
  return JSON.stringify({ type: "error", error: { type, message } });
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
  };
}
