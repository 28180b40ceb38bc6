/** The bytes that Ollama 0.9.6 writes (api/types.go, openai/openai.go, server/routes.go). Pure. */
import { createHash } from "node:crypto";
import type { Behaviour, MockModel } from "./behaviour.ts";

/** The APIs that return model output. */
export type Shape = "generate" | "chat" | "openai-chat" | "openai-completion";

/** The parameters that determine the bytes of a response. */
export interface AnswerParts {
  shape: Shape;
  model: string;
  tokens: number;
  promptTokens: number;
  /** OpenAI only: whether the stream ends with a usage record. */
  includeUsage: boolean;
}

export interface PreparedAnswer {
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
function counts(parts: AnswerParts): Record<string, number> {
  return {
    total_duration: 1_000_000 * (parts.tokens + 2),
    load_duration: 1_000_000,
    prompt_eval_count: parts.promptTokens,
    prompt_eval_duration: 1_000_000,
    eval_count: parts.tokens,
    eval_duration: 1_000_000 * parts.tokens,
  };
}

const tokenText = (index: number): string => ` t${index}`;

/** Returns a stream chunk with one token. */
export function tokenChunk({ shape, model }: Pick<AnswerParts, "shape" | "model">, text: string): string {
  switch (shape) {
    case "generate":
      return line({ model, created_at: createdAt, response: text, done: false });
    case "chat":
      return line({ model, created_at: createdAt, message: { role: "assistant", content: text }, done: false });
    case "openai-chat":
      return event(chatChunk(model, text, null));
    case "openai-completion":
      return event(completionChunk(model, text, null));
  }
}

export function prepareAnswer(parts: AnswerParts): PreparedAnswer {
  const { shape, model, tokens } = parts;
  const texts = Array.from({ length: tokens }, (_, index) => tokenText(index));
  return {
    chunks: texts.map((text) => Buffer.from(tokenChunk({ shape, model }, text))),
    end: Buffer.from(endOf(parts)),
    whole: Buffer.from(wholeOf(parts, texts.join(""))),
  };
}

function endOf(parts: AnswerParts): string {
  const { shape, model, includeUsage } = parts;
  switch (shape) {
    case "generate":
      return line(generated(parts, ""));
    case "chat":
      return line(chatted(parts, ""));
    case "openai-chat": {
      const last = chatChunk(model, "", "stop");
      const used = includeUsage ? event({ ...last, choices: [], usage: usage(parts) }) : "";
      return `${event(last)}${used}data: [DONE]\n\n`;
    }
    case "openai-completion": {
      const last = completionChunk(model, "", "stop");
      const used = includeUsage ? event({ ...last, choices: [], usage: usage(parts) }) : "";
      return `${event(last)}${used}data: [DONE]\n\n`;
    }
  }
}

function wholeOf(parts: AnswerParts, text: string): string {
  const { shape, model } = parts;
  const stop = { finish_reason: "stop" };
  switch (shape) {
    case "generate":
      return JSON.stringify(generated(parts, text));
    case "chat":
      return JSON.stringify(chatted(parts, text));
    case "openai-chat":
      return line({
        ...openaiHead("chatcmpl-1", "chat.completion", model),
        choices: [{ index: 0, message: { role: "assistant", content: text }, ...stop }],
        usage: usage(parts),
      });
    case "openai-completion":
      return line({
        ...openaiHead("cmpl-1", "text_completion", model),
        choices: [{ text, index: 0, ...stop }],
        usage: usage(parts),
      });
  }
}

function generated(parts: AnswerParts, response: string): Record<string, unknown> {
  const context = [1, 2, 3];
  return {
    model: parts.model,
    created_at: createdAt,
    response,
    done: true,
    done_reason: "stop",
    context,
    ...counts(parts),
  };
}

function chatted(parts: AnswerParts, content: string): Record<string, unknown> {
  const message = { role: "assistant", content };
  return { model: parts.model, created_at: createdAt, message, done_reason: "stop", done: true, ...counts(parts) };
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

function completionChunk(model: string, text: string, reason: string | null): Record<string, unknown> {
  const { id, object, ...rest } = openaiHead("cmpl-1", "text_completion", model);
  return { id, object, ...rest, choices: [{ text, index: 0, finish_reason: reason }] };
}

function usage({ tokens, promptTokens }: AnswerParts): Record<string, number> {
  return { prompt_tokens: promptTokens, completion_tokens: tokens, total_tokens: promptTokens + tokens };
}

function line(record: Record<string, unknown>): string {
  return `${JSON.stringify(record)}\n`;
}

function event(record: Record<string, unknown>): string {
  return `data: ${JSON.stringify(record)}\n\n`;
}

/** Returns an error in the format of the called API. */
export function errorBody(path: string, status: number, message: string): string {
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

function described({ name, digest, size = 1_000_000 }: MockModel): Record<string, unknown> {
  return { name, model: name, size, digest: digest ?? createHash("sha256").update(name).digest("hex"), details };
}

/** `GET /api/tags`. */
export function tags({ models }: Behaviour): Record<string, unknown> {
  return { models: models.map((model) => ({ ...described(model), modified_at: createdAt })) };
}

/** `GET /api/ps`. */
export function processes({ models, loaded }: Behaviour): Record<string, unknown> {
  return {
    models: models
      .filter(({ name }) => loaded.includes(name))
      .map((model) => ({
        ...described(model),
        expires_at: "2100-01-01T00:00:00Z",
        size_vram: model.size ?? 1_000_000,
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
export function openaiModels({ models }: Behaviour): Record<string, unknown> {
  const data = models.map(({ name }) => ({ id: name, object: "model", created, owned_by: "library" }));
  return { object: "list", data };
}

/** Returns a deterministic vector for a string. */
export function vectorOf(text: string): number[] {
  const bytes = createHash("sha256").update(text).digest();
  return Array.from({ length: 8 }, (_, index) => Number(((bytes[index] ?? 0) / 255).toFixed(6)));
}
