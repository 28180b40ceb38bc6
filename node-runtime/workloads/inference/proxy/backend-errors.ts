/** Interprets the errors of model servers: Ollama 0.24 and 0.40, llama.cpp's server, vLLM, SGLang and LiteLLM. */
import { isMap } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { ApiProblem } from "../../../http/problem.ts";

/**
 * `request`: the request is at fault. `unknown-model`: the registry lacks the model. `load`: the model could not be loaded,
 * so it did not run the request. `crash`: the model failed while it was running.
 */
export type ErrorKind = "request" | "unknown-model" | "load" | "crash";

/**
 * How the messages start. Only the start counts, because the rest may quote the request, and a client must not be able to
 * open a circuit breaker with its text. The first match wins.
 */
const messageStarts: readonly (readonly [ErrorKind, readonly RegExp[]])[] = [
  ["unknown-model", [/pull model manifest: file does not exist/]],
  [
    "request",
    [
      /option .* must be of|invalid format: |invalid JSON schema in format|json: cannot unmarshal/,
      /template: |undefined template specified|the input length exceeds|input (after truncation )?exceeds/,
      /this (model|server) (does not support|only supports)|(decode WebP )?image: |unable to make llava embedding/,
      /failed to create new sequence: (no input provided|entire prompt removed|the input length exceeds|.*\bimage\b)/,
      // Ollama's create.
      /unsupported (quantization type|architecture|content type)|quantization is only supported|unknown parameter/,
      /supplied file was not in GGUF format|open [\w.-]+\.json: /,
      // llama.cpp's server.
      /failed to parse (tools|messages)|(image|audio) input is not supported|input (\(\d+ tokens\) )?is too large/,
    ],
  ],
  [
    "load",
    [
      /(llama runner|llama-server) (process has terminated|startup failed|reported out-of-memory during startup)/,
      /timed out waiting for (llama runner|llama-server) to start|error starting (runner|llama-server)/,
      /model requires more system memory|memory layout cannot be allocated|failed to (allocate|commit) memory/,
      /unable to load (full )?model|model (name=\S+ )?failed to load|failed to initialize (backend|model)/,
      /invalid file magic|tensor .* exceeds file size/,
    ],
  ],
  [
    "crash",
    [
      /an error was encountered while running the model|model runner has unexpectedly stopped/,
      /(llama runner|llama-server) process no longer running|do embedding request|health resp/,
      /EngineCore encountered an issue/,
    ],
  ],
];

const patterns = messageStarts.map(
  ([kind, starts]) => [kind, new RegExp(`^(?:${starts.map(({ source }) => source).join("|")})`, "i")] as const,
);

/** Returns undefined for an unknown message. */
export function getErrorKind(message: string): ErrorKind | undefined {
  return patterns.find(([, pattern]) => pattern.test(message))?.[0];
}

export interface BackendError {
  /** Empty if there is none. */
  message: string;
  /** Those of `type`, `code` and `param` that it has. */
  fields: Readonly<Record<string, string | number>>;
}

const maxMessageLength = 2_000;

/** Parses an error body, or the data of an error record, in any API's format. */
export function parseError(text: string): BackendError {
  const body = parseJson(text);
  if (!isMap(body)) return { message: "", fields: {} };
  const { error } = isMap(body["response"]) ? body["response"] : body;
  const source = isMap(error) ? error : body;
  // FastAPI's `detail` is a list for an invalid request.
  const { detail } = source;
  const given =
    [error, source["message"], Array.isArray(detail) ? JSON.stringify(detail) : detail].find(
      (value) => typeof value === "string",
    ) ?? "";
  // Ollama wraps the error bodies of llama.cpp's server.
  if (given.startsWith('{"error"')) return parseError(given);
  const fields: Record<string, string | number> = {};
  for (const name of ["type", "code", "param"]) {
    const value = source[name];
    // In a flat error event, `type` names the event.
    if (typeof value === "number" || (typeof value === "string" && value !== "error")) fields[name] = value;
  }
  return { message: given.slice(0, maxMessageLength), fields };
}

/** The types and codes that blame the request. vLLM, SGLang, llama.cpp and LiteLLM use a status as the code. */
const requestErrorNames =
  /^(?:400|413|422|BadRequestError|invalid_(?:request|prompt|image|base64_image).*|context_length_exceeded|exceed_context_size_error|request_too_large|image_(?:too_.*|file_too_large|parse_error)|(?:image_)?content_policy_violation)$/;

/** Returns whether the error's code blames the request, or else its type if the code is not a status. */
export function blamesRequest({ fields: { type, code } }: BackendError): boolean {
  const names = /^\d{3}$/.test(String(code)) ? [code] : [code, type];
  return names.some((name) => requestErrorNames.test(String(name)));
}

/** Hosted APIs reject a prompt with 403 too. A message about the credential may quote it, so it never counts. */
export function isModerated({ message, fields: { code = "" } }: BackendError): boolean {
  if (/key|token|credential|account|organization/i.test(message)) return false;
  return /\bflagged\b|moderation|content.(?:policy|filter)/i.test(`${code} ${message}`);
}

/**
 * Ollama returns 503 if its queue is full, a hosted API 429 at its rate limit, and Anthropic's 529.
 * @param name a status, or the code or type of an error
 */
export function isOverload(name: string | number | undefined): boolean {
  return /^(?:429|503|529|overloaded_error|rate_limit_(?:error|exceeded))$/.test(String(name));
}

/** A backend's error for which the request is at fault. The client gets its type, code and redacted message. */
export class BackendRejection extends ApiProblem {
  readonly fields: BackendError["fields"];

  constructor({ message, fields }: BackendError) {
    super("invalid-request", redact(message) || "the model server rejected the request");
    this.fields = fields;
  }
}

const addresses =
  /(?<=\b(?:tcp|udp)[46]? )\S*\d|(?:\b\d{1,3}(?:\.\d{1,3}){3}|\blocalhost|\[[0-9a-f]*:[0-9a-f:]+\])(?::\d+)?/gi;
/** An absolute path, but not an API route. Directory names may contain spaces. */
const paths = /(?<![^\s"'`(=])(?:\/(?!v1\/|api\/)|[a-z]:\\|\\\\)(?:[^\s"':/\\][^\n"':/\\]*[/\\]+)+[^\s"':)]*/gi;

/** Removes the file paths and network addresses of the backend's host from a message. */
export function redact(message: string): string {
  return message.replace(addresses, "<address>").replace(paths, "<path>");
}
