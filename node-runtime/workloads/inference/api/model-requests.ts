/** Inference requests of both APIs: generate, chat and embeddings. */
import type { FastifyReply, FastifyRequest } from "fastify";
import {
  getModelFilter,
  resolvePriority,
  requireAllowed,
  requireOutputTokens,
  requireTextSize,
  textBytes,
  checkTokenQuota,
} from "../access.ts";
import type { Operation } from "../metrics.ts";
import { modelKey } from "../model-name.ts";
import { Relay } from "../proxy/relay.ts";
import { type ApiStyle, ollamaStyle, openAiStyle } from "../proxy/style.ts";
import type { ModelRequest } from "../proxy/request.ts";
import type { InferenceSettings } from "../settings.ts";
import { type Fields, parseBody } from "./body.ts";
import { checkFields, type FieldTable, fieldTables, invalidField, formatLoadOptions } from "./fields.ts";
import type { InferenceApiDeps } from "./index.ts";
import { isUnloadRequest, findLoadedBackends, unload } from "./unload.ts";

// A prefix identifies a conversation, because all of its requests start the same way.

/** Enough of a message to distinguish conversations. */
const maxHashedLength = 1_024;
/** A shorter prompt leaves too little in the cache to justify affinity. */
const minPromptLength = 256;

/** Returns a digest of the messages up to the first user message; undefined if there is none. */
export function chatPrefix({ messages }: Fields): string | undefined {
  if (!Array.isArray(messages)) return undefined;
  let text = "";
  for (const message of messages as readonly Fields[]) {
    const { role, content } = message;
    const written = typeof content === "string" ? content : (JSON.stringify(content) as string | undefined);
    text += `${String(role)}\0${written?.slice(0, maxHashedLength) ?? ""}\0`;
    if (role === "user") return digest(text);
  }
  return undefined;
}

/** Returns a digest of the system prompt, the context and the start of the prompt; undefined if they are short. */
export function promptPrefix({ system, context, prompt }: Fields): string | undefined {
  const begin = Array.isArray(context) ? JSON.stringify(context.slice(0, minPromptLength)) : "";
  const text = `${typeof system === "string" ? system.slice(0, maxHashedLength) : ""}\0${begin}\0`;
  const written = typeof prompt === "string" ? prompt : "";
  if (text.length + written.length < minPromptLength) return undefined;
  // Related prompts share their start and differ at the end.
  return digest(text + written.slice(0, minPromptLength));
}

/**
 * A 64-bit hash (FNV-1a in two halves). It only affects the choice of backend, so it need not be cryptographic. A
 * cryptographic hash would add a tenth to the cost of a request.
 */
function digest(text: string): string {
  let low = 0x811c9dc5;
  let high = 0x01000193;
  for (let index = 0; index < text.length; index += 1) {
    const unit = text.charCodeAt(index);
    low = Math.imul(low ^ unit, 0x01000193);
    high = Math.imul(high ^ (unit + index), 0x85ebca6b);
  }
  return (low >>> 0).toString(36) + (high >>> 0).toString(36);
}

interface ModelRoute {
  style: ApiStyle;
  path: string;
  operation: Operation;
  summary: string;
  table: FieldTable;
  /** Default for `stream`; undefined if the route never streams. */
  streams: boolean | undefined;
  prefix: ((fields: Fields) => string | undefined) | undefined;
}

export const ollamaModelRoutes: readonly ModelRoute[] = [
  {
    ...{ style: ollamaStyle, path: "/api/generate", operation: "generate", summary: "Complete a prompt" },
    ...{ table: fieldTables.generate, streams: true, prefix: promptPrefix },
  },
  {
    ...{ style: ollamaStyle, path: "/api/chat", operation: "chat", summary: "Generate a chat response" },
    ...{ table: fieldTables.chat, streams: true, prefix: chatPrefix },
  },
  {
    ...{ style: ollamaStyle, path: "/api/embed", operation: "embed", summary: "Generate embeddings" },
    ...{ table: fieldTables.embed, streams: undefined, prefix: undefined },
  },
  {
    ...{
      style: ollamaStyle,
      path: "/api/embeddings",
      operation: "embed",
      summary: "Generate one embedding (legacy API)",
    },
    ...{ table: fieldTables.embeddings, streams: undefined, prefix: undefined },
  },
];

export const openAiModelRoutes: readonly ModelRoute[] = [
  {
    ...{ style: openAiStyle, path: "/v1/chat/completions", operation: "chat", summary: "Generate a chat response" },
    ...{ table: fieldTables.openAiChat, streams: false, prefix: chatPrefix },
  },
  {
    ...{ style: openAiStyle, path: "/v1/completions", operation: "generate", summary: "Complete a prompt" },
    ...{ table: fieldTables.openAiCompletion, streams: false, prefix: promptPrefix },
  },
  {
    ...{ style: openAiStyle, path: "/v1/embeddings", operation: "embed", summary: "Generate embeddings" },
    ...{ table: fieldTables.openAiEmbedding, streams: undefined, prefix: undefined },
  },
];

/** Returns the route handler. The handler returns no promise: the response is written as the backend sends it. */
export function modelHandler(deps: InferenceApiDeps, route: ModelRoute) {
  return (request: FastifyRequest, reply: FastifyReply): void => {
    const modelRequest = parseRequest(deps, route, request);
    const loaded = modelRequest.unloads ? findLoadedBackends(deps.fleet, modelRequest.model) : [];
    if (loaded.length > 0) {
      unload(deps, loaded, modelRequest, request.id).then(
        ({ contentType, body }) => void reply.type(contentType).send(body),
        (error: unknown) => void reply.send(error),
      );
      return;
    }
    const { quota } = modelRequest;
    const begin = (): void => {
      new Relay(deps.relay, modelRequest, request, reply).start();
    };
    if (quota === undefined) {
      begin();
      return;
    }
    const settle = (rejection: Error | undefined): void => {
      if (rejection === undefined) begin();
      else reply.send(rejection);
    };
    const rejection = checkTokenQuota(deps.quotas, quota, deps.now);
    if (rejection instanceof Promise) {
      rejection.then(settle, (error: unknown) => reply.send(error));
    } else {
      settle(rejection);
    }
  };
}

/** @throws ApiProblem if the request is invalid or its key does not permit it */
function parseRequest(deps: InferenceApiDeps, route: ModelRoute, request: FastifyRequest): ModelRequest {
  const settings = deps.settings();
  const { received, fields } = parseBody(request.body);
  checkFields(fields, route.table);
  const model = modelKey(requireModel(fields));
  const { holderLimits } = request;
  const mayUse = getModelFilter(holderLimits);
  requireAllowed(model, mayUse);
  requireTextSize(received.bytes, fields, settings.limits);
  if (settings.limits.maxOutputTokens !== null) checkOutputTokens(fields, settings);
  const stream = route.streams !== undefined && (fields["stream"] ?? route.streams) === true;
  const isOpenAi = route.style === openAiStyle;
  const bodyWithUsage = isOpenAi && stream ? withUsage(received.bytes) : undefined;
  return {
    style: route.style,
    operation: route.operation,
    path: route.path,
    model,
    loadOptions: isOpenAi ? "" : formatLoadOptions(fields),
    stream,
    priority: resolvePriority(request.headers["x-priority"], holderLimits),
    prefix: settings.affinity.prefix ? route.prefix?.(fields) : undefined,
    body: bodyWithUsage ?? received.bytes,
    hidesUsage:
      bodyWithUsage !== undefined &&
      (fields["stream_options"] as Fields | null | undefined)?.["include_usage"] !== true,
    unloads: !isOpenAi && route.operation !== "embed" && isUnloadRequest(fields),
    base64: isOpenAi && route.operation === "embed" && fields["encoding_format"] === "base64",
    textBytes: () =>
      textBytes([
        fields["system"],
        fields["prompt"],
        fields["suffix"],
        fields["messages"],
        fields["tools"],
        fields["input"],
      ]),
    receivedAt: received.receivedAt,
    quota: holderLimits?.tokens,
    mayUse,
  };
}

/** Returns the model name as the client wrote it. @throws ApiProblem if it is missing */
export function requireModel(fields: Fields, field = "model"): string {
  const name = fields[field];
  if (typeof name !== "string" || name === "") throw invalidField(field, `${field} is required`);
  // Other characters are invalid in a name, and some of them compare equal to valid letters.
  if (!/^[\x21-\x7e]{1,512}$/.test(name)) {
    throw invalidField(field, "must be a model name: up to 512 printable ASCII characters without spaces");
  }
  return name;
}

function checkOutputTokens(fields: Fields, { limits }: InferenceSettings): void {
  const { options } = fields;
  if (typeof options === "object" && options !== null) {
    requireOutputTokens("options.num_predict", (options as Fields)["num_predict"], limits);
  }
  requireOutputTokens("max_tokens", fields["max_tokens"], limits);
  requireOutputTokens("max_completion_tokens", fields["max_completion_tokens"], limits);
}

const usageOption = Buffer.from(',"stream_options":{"include_usage":true}}');
/** Larger bodies are sent in two parts rather than copied. */
const maxCopyBytes = 256 * 1024;

/** OpenAI streams include token counts only on request. The option is appended because Ollama uses the last value. */
function withUsage(bytes: Buffer): Buffer | Buffer[] {
  const parts = [bytes.subarray(0, bytes.lastIndexOf("}")), usageOption];
  return bytes.length > maxCopyBytes ? parts : Buffer.concat(parts);
}
