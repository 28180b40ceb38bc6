/** The stream and error formats of the two APIs. */
import type { ApiProblem } from "../../../http/problem.ts";

export interface ApiStyle {
  name: "ollama" | "openai";
  /** Follows each record of a stream. */
  separator: Buffer;
  /** The prefix of an error record. */
  errorStart: Buffer;
  linesPerToken: 1 | 2;
  /** Returns whether the last of these records completes the stream; undefined if they do not show it. */
  endsStream: (records: Buffer) => boolean | undefined;
  /** The keys that precede the token counts. Quotes in strings are escaped, so model output cannot contain them. */
  counts: { input: string; output: string };
  /** Returns the final record of an interrupted stream. */
  errorRecord: (message: string) => string;
  errorBody: (problem: ApiProblem) => string;
}

const doneKey = Buffer.from('"done":');
const durationKey = Buffer.from('"total_duration":');
const doneEvent = Buffer.from("data: [DONE]\n");

/** Newline-delimited JSON. Errors are `{"error":"…"}`. */
export const ollamaStyle: ApiStyle = {
  name: "ollama",
  separator: Buffer.from("\n"),
  errorStart: Buffer.from('{"error":'),
  linesPerToken: 1,
  endsStream: (records) => {
    const index = records.lastIndexOf(doneKey);
    // A long record arrives in parts, which may be split anywhere.
    if (index === -1) return records.includes(durationKey) || undefined;
    return records.toString("latin1", index + doneKey.length, index + doneKey.length + 5).includes("true");
  },
  counts: { input: '"prompt_eval_count":', output: '"eval_count":' },
  errorRecord: (message) => `${JSON.stringify({ error: message })}\n`,
  errorBody: ({ message }) => JSON.stringify({ error: message }),
};

/** Server-sent events. Errors follow OpenAI's error code reference. */
export const openAiStyle: ApiStyle = {
  name: "openai",
  separator: Buffer.from("\n\n"),
  errorStart: Buffer.from('data: {"error":'),
  linesPerToken: 2,
  endsStream: (records) => records.includes(doneEvent) || undefined,
  counts: { input: '"prompt_tokens":', output: '"completion_tokens":' },
  errorRecord: (message) =>
    `data: ${JSON.stringify({ error: { message, type: "server_error", param: null, code: "stream_cut" } })}\n\n`,
  errorBody: (problem) => JSON.stringify({ error: openAiError(problem) }),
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
