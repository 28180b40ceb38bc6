/** Interprets the error messages of model servers: Ollama 0.24 and 0.40, llama.cpp's server and vLLM. */
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";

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

/** Returns the message of an error body or stream record in any API's format, even a truncated one; empty if there is none. */
export function getErrorMessage(text: string): string {
  const quoted = /"(?:error|message)":\s*"((?:[^"\\]|\\u[0-9a-f]{4}|\\[^u]){0,500})/i.exec(text)?.[1] ?? "";
  const message = (parseJson(`"${quoted}"`) as string | undefined) ?? "";
  // Ollama wraps the error bodies of llama.cpp's server.
  return message.startsWith('{"error"') ? getErrorMessage(message) : message;
}

const addresses =
  /(?<=\b(?:tcp|udp)[46]? )\S*\d|(?:\b\d{1,3}(?:\.\d{1,3}){3}|\blocalhost|\[[0-9a-f]*:[0-9a-f:]+\])(?::\d+)?/gi;
/** An absolute path, but not an API route. Directory names may contain spaces. */
const paths = /(?<![^\s"'`(=])(?:\/(?!v1\/|api\/)|[a-z]:\\|\\\\)(?:[^\s"':/\\][^\n"':/\\]*[/\\]+)+[^\s"':)]*/gi;

/** Removes the file paths and network addresses of the backend's host from a message. */
export function redact(message: string): string {
  return message.replace(addresses, "<address>").replace(paths, "<path>");
}
