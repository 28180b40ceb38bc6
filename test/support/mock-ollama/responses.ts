/** The bytes that Ollama 0.24.0 writes (api/types.go, openai/openai.go, server/routes.go). Pure. */
import { createHash } from "node:crypto";
import type { MockBehaviour, MockModel } from "./behaviour.ts";
import { type ProfileName, profiles } from "./profiles.ts";

/** The APIs that return model output. */
export type ResponseFormat = "generate" | "chat" | "openai-chat" | "openai-completion";

/** The parameters that determine the bytes of a response. */
export interface ResponseParams {
  shape: ResponseFormat;
  model: string;
  tokens: number;
  promptTokens: number;
  /** OpenAI only: whether the stream ends with a usage record. */
  includeUsage: boolean;
  profile: ProfileName | undefined;
}

export interface PreparedResponse {
  /** The bytes before the first token. */
  start: string;
  /** One stream chunk per token. The text of token n is ` t<n>`. */
  chunks: readonly Buffer[];
  /** The bytes after the last token. */
  end: Buffer;
  /** The non-streaming response. */
  whole: Buffer;
}

/** A fixed timestamp, so that the same request always gets the same bytes. */
const createdAt = "2026-01-01T00:00:00Z";
const created = Math.floor(Date.parse(createdAt) / 1000);

/** Durations are in nanoseconds, as in Ollama. */
function counts(params: ResponseParams): Record<string, number> {
  return {
    total_duration: 1_000_000 * (params.tokens + 2),
    load_duration: 1_000_000,
    prompt_eval_count: params.promptTokens,
    prompt_eval_duration: 1_000_000,
    eval_count: params.tokens,
    eval_duration: 1_000_000 * params.tokens,
  };
}

const tokenText = (index: number): string => ` t${index}`;

type ChunkParams = Pick<ResponseParams, "shape" | "model" | "includeUsage">;

/** Returns a stream chunk with one token. */
export function tokenChunk(params: ChunkParams, text: string): string {
  const { shape, model } = params;
  switch (shape) {
    case "generate":
      return line({ model, created_at: createdAt, response: text, done: false });
    case "chat":
      return line({ model, created_at: createdAt, message: { role: "assistant", content: text }, done: false });
    case "openai-chat":
      return event(chatChunk(model, text, null));
    case "openai-completion":
      return event(completionChunk(params, text, null));
  }
}

export function prepareResponse(params: ResponseParams): PreparedResponse {
  const texts = Array.from({ length: params.tokens }, (_, index) => tokenText(index));
  const { profile, shape, model } = params;
  const head = openaiHead("chatcmpl-1", "chat.completion.chunk", model);
  return {
    start: profile !== undefined && shape === "openai-chat" ? profiles[profile].preamble(head) : "",
    chunks: texts.map((text) => Buffer.from(tokenChunk(params, text))),
    end: Buffer.from(streamEnd(params)),
    whole: Buffer.from(nonStreamingBody(params, texts.join(""))),
  };
}

function streamEnd(params: ResponseParams): string {
  const { shape, model, includeUsage } = params;
  switch (shape) {
    case "generate":
      return line(generateResult(params, ""));
    case "chat":
      return line(chatResult(params, ""));
    case "openai-chat": {
      const last = chatChunk(model, "", "stop");
      const fields = params.profile === undefined ? { choices: [] } : profiles[params.profile].usageFields;
      const used = includeUsage ? event({ ...last, ...fields, usage: usage(params) }) : "";
      return `${event(last)}${used}data: [DONE]\n\n`;
    }
    case "openai-completion": {
      const last = completionChunk(params, "", "stop");
      const used = includeUsage ? event({ ...last, choices: [], usage: usage(params) }) : "";
      return `${event(last)}${used}data: [DONE]\n\n`;
    }
  }
}

function nonStreamingBody(params: ResponseParams, text: string): string {
  const { shape, model } = params;
  const stop = { finish_reason: "stop" };
  switch (shape) {
    case "generate":
      return JSON.stringify(generateResult(params, text));
    case "chat":
      return JSON.stringify(chatResult(params, text));
    case "openai-chat":
      return line({
        ...openaiHead("chatcmpl-1", "chat.completion", model),
        choices: [{ index: 0, message: { role: "assistant", content: text }, ...stop }],
        usage: usage(params),
      });
    case "openai-completion":
      return line({
        ...openaiHead("cmpl-1", "text_completion", model),
        choices: [{ text, index: 0, ...stop }],
        usage: usage(params),
      });
  }
}

function generateResult(params: ResponseParams, response: string): Record<string, unknown> {
  const context = [1, 2, 3];
  return {
    model: params.model,
    created_at: createdAt,
    response,
    done: true,
    done_reason: "stop",
    context,
    ...counts(params),
  };
}

function chatResult(params: ResponseParams, content: string): Record<string, unknown> {
  const message = { role: "assistant", content };
  return { model: params.model, created_at: createdAt, message, done: true, done_reason: "stop", ...counts(params) };
}

function openaiHead(id: string, object: string, model: string): Record<string, unknown> {
  return { id, object, created, model, system_fingerprint: "fp_ollama" };
}

function chatChunk(model: string, content: string, reason: string | null): Record<string, unknown> {
  return {
    ...openaiHead("chatcmpl-1", "chat.completion.chunk", model),
    choices: [{ index: 0, delta: { role: "assistant", content }, finish_reason: reason }],
  };
}

function completionChunk(
  { model, includeUsage }: ChunkParams,
  text: string,
  reason: string | null,
): Record<string, unknown> {
  const choices = [{ text, index: 0, finish_reason: reason }];
  // If the request asks for usage, Ollama adds zero counts to every chunk.
  const zero = includeUsage ? { usage: { prompt_tokens: 0, completion_tokens: 0, total_tokens: 0 } } : {};
  return { id: "cmpl-1", object: "text_completion", created, choices, model, system_fingerprint: "fp_ollama", ...zero };
}

function usage({ tokens, promptTokens }: ResponseParams): Record<string, number> {
  return { prompt_tokens: promptTokens, completion_tokens: tokens, total_tokens: promptTokens + tokens };
}

function line(record: Record<string, unknown>): string {
  return `${JSON.stringify(record)}\n`;
}

function event(record: Record<string, unknown>): string {
  return `data: ${JSON.stringify(record)}\n\n`;
}

/** Returns an error in the format of the called API. */
export function errorBody(path: string, status: number, message: string, profile?: ProfileName): string {
  if (profile !== undefined) return JSON.stringify(profiles[profile].errorBody(status, message));
  if (!path.startsWith("/v1/")) return JSON.stringify({ error: message });
  const type = status === 400 ? "invalid_request_error" : status === 404 ? "not_found_error" : "api_error";
  return line({ error: { message, type, param: null, code: null } });
}

const details = {
  parent_model: "",
  format: "gguf",
  family: "llama",
  families: ["llama"],
  parameter_size: "1M",
  quantization_level: "F32",
};

function describeModel({ name, digest, size = 1_000_000 }: MockModel): Record<string, unknown> {
  return { name, model: name, size, digest: digest ?? createHash("sha256").update(name).digest("hex"), details };
}

/** `GET /api/tags`. */
export function tags({ models }: MockBehaviour): Record<string, unknown> {
  return { models: models.map((model) => ({ ...describeModel(model), modified_at: createdAt })) };
}

/** `GET /api/ps`. */
export function processes({ models, loaded, gpuShare }: MockBehaviour): Record<string, unknown> {
  return {
    models: models
      .filter(({ name }) => loaded.includes(name))
      .map((model) => ({
        ...describeModel(model),
        expires_at: "2100-01-01T00:00:00Z",
        size_vram: Math.round(gpuShare * (model.size ?? 1_000_000)),
        context_length: 512,
      })),
  };
}

/** `POST /api/show`. */
export function show(): Record<string, unknown> {
  const modelInfo = { "general.architecture": "llama", "llama.context_length": 512 };
  return {
    modelfile: "FROM tiny",
    template: "{{ .Prompt }}",
    details,
    model_info: modelInfo,
    capabilities: ["completion"],
    modified_at: createdAt,
  };
}

/** `GET /v1/models`. */
export function openaiModels({ models, profile }: MockBehaviour): Record<string, unknown> {
  const fields = profile === undefined ? { created, owned_by: "library" } : profiles[profile].modelFields();
  const data = models.map(({ name }) => ({ id: name, object: "model", ...fields }));
  return { object: "list", data };
}

/** Returns a deterministic vector for a string. */
export function computeVector(text: string): number[] {
  const bytes = createHash("sha256").update(text).digest();
  return Array.from({ length: 8 }, (_, index) => Number(((bytes[index] ?? 0) / 255).toFixed(6)));
}
