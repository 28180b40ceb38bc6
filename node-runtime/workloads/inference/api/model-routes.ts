/** The routes that run a model. Each of them is scheduled, metered and forwarded between nodes. */
import type { Operation } from "../metrics.ts";
import { anthropicStyle, type ApiStyle, ollamaStyle, openAiStyle, responsesStyle } from "../proxy/style.ts";
import type { Fields } from "./body.ts";
import { type FieldTable, fieldTables } from "./fields.ts";
import type { LimitField } from "./output-limit.ts";
import { chatPrefix, promptPrefix, responsesPrefix } from "./prefix.ts";

export interface ModelRoute {
  path: string;
  summary: string;
  style: ApiStyle;
  operation: Operation;
  table: FieldTable;
  /** Default for `stream`; undefined if the gateway always buffers the response. */
  streams: boolean | undefined;
  /** Undefined if the API has no output limit for this route. */
  limitField: LimitField | undefined;
  prefix: ((fields: Fields) => string | undefined) | undefined;
}

function route(
  style: ApiStyle,
  path: string,
  operation: Operation,
  summary: string,
  rest: Partial<ModelRoute> = {},
): ModelRoute {
  const defaults = { table: fieldTables.modelOnly, streams: undefined, limitField: undefined, prefix: undefined };
  return { path, summary, style, operation, ...defaults, ...rest };
}

const ollamaText = { streams: true, limitField: "num_predict" } as const;
const text = { streams: false, limitField: "max_tokens" } as const;

export const modelRoutes: readonly ModelRoute[] = [
  route(ollamaStyle, "/api/generate", "generate", "Complete a prompt", {
    ...ollamaText,
    table: fieldTables.generate,
    prefix: promptPrefix,
  }),
  route(ollamaStyle, "/api/chat", "chat", "Generate a chat response", {
    ...ollamaText,
    table: fieldTables.chat,
    prefix: chatPrefix,
  }),
  route(ollamaStyle, "/api/embed", "embed", "Generate embeddings", { table: fieldTables.embed }),
  route(ollamaStyle, "/api/embeddings", "embed", "Generate one embedding (legacy API)", {
    table: fieldTables.embeddings,
  }),
  route(openAiStyle, "/v1/chat/completions", "chat", "Generate a chat response", {
    ...text,
    table: fieldTables.openAiChat,
    prefix: chatPrefix,
  }),
  route(openAiStyle, "/v1/completions", "generate", "Complete a prompt", {
    ...text,
    table: fieldTables.openAiCompletion,
    prefix: promptPrefix,
  }),
  route(openAiStyle, "/v1/embeddings", "embed", "Generate embeddings", { table: fieldTables.openAiEmbedding }),
  route(responsesStyle, "/v1/responses", "chat", "Generate a response", {
    streams: false,
    limitField: "max_output_tokens",
    table: fieldTables.responses,
    prefix: responsesPrefix,
  }),
  route(openAiStyle, "/v1/responses/compact", "chat", "Compact a conversation", { prefix: responsesPrefix }),
  route(openAiStyle, "/v1/audio/transcriptions", "transcribe", "Transcribe audio"),
  route(openAiStyle, "/v1/images/generations", "image", "Generate an image"),
  route(openAiStyle, "/v1/images/edits", "image", "Edit an image"),
  route(openAiStyle, "/v1/rerank", "score", "Rank documents for a query"),
  route(openAiStyle, "/v1/systemone", "score", "Ask a decision model"),
  route(anthropicStyle, "/v1/messages", "chat", "Generate a message", {
    ...text,
    table: fieldTables.messages,
    prefix: chatPrefix,
  }),
  route(anthropicStyle, "/v1/messages/count_tokens", "tokenize", "Count the tokens of a message"),
];
