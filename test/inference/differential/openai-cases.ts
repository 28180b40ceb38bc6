/** Calls of the `openai` client. */
import type OpenAI from "openai";
import { bothModes, type Case, otherError, sortBy } from "./compare.ts";
import {
  able,
  answerSchema,
  longText,
  messages,
  notFoundHint,
  notFoundReason,
  prompt,
  tiny,
  tool,
  toolCallSchema,
  unknownFields,
} from "./models.ts";

const sampling = { model: tiny, seed: 1, temperature: 0, max_tokens: 8 };

function chat(
  name: string,
  request: Partial<OpenAI.ChatCompletionCreateParams>,
  shows: RegExp,
  differs?: Case["differs"],
): Case[] {
  return bothModes({ name: `chat: ${name}`, shows, differs }, ({ openai }, stream) =>
    openai.chat.completions.create({ ...sampling, messages, ...request, stream }),
  );
}

function complete(name: string, request: Partial<OpenAI.CompletionCreateParams>, shows: RegExp): Case[] {
  return bothModes({ name: `completions: ${name}`, shows }, ({ openai }, stream) =>
    // oxlint-disable-next-line typescript/no-deprecated -- Ollama still serves the legacy API.
    openai.completions.create({ ...sampling, prompt, ...request, stream }),
  );
}

function respond(
  name: string,
  request: OpenAI.Responses.ResponseCreateParams,
  shows: RegExp,
  differs?: Case["differs"],
): Case[] {
  return bothModes({ name: `responses: ${name}`, shows, differs }, ({ openai }, stream) =>
    openai.responses.create({ model: tiny, input: prompt, temperature: 0, max_output_tokens: 8, ...request, stream }),
  );
}

function embed(
  name: string,
  request: Partial<OpenAI.EmbeddingCreateParams>,
  shows: RegExp,
  differs?: Case["differs"],
): Case {
  const body = { model: tiny, input: [prompt, "a"], ...request };
  return { name: `embeddings: ${name}`, call: ({ openai }) => openai.embeddings.create(body), shows, differs };
}

const chatTools = {
  model: able,
  tools: [{ type: "function" as const, function: tool }],
  reasoning_effort: "none" as const,
};
const responseTools = {
  model: able,
  reasoning: { effort: "none" as const },
  tools: [{ type: "function" as const, ...tool, strict: false }],
};
const chatSchema = (schema: Record<string, unknown>) => ({
  response_format: { type: "json_schema" as const, json_schema: { name: "answer", schema } },
  max_tokens: 200,
});
const responseSchema = (schema: Record<string, unknown>) => ({
  text: { format: { type: "json_schema" as const, name: "answer", schema } },
  max_output_tokens: 200,
});
const called = { name: tool.name, arguments: '{"city":"Oslo"}' };
const chatToolResult: OpenAI.ChatCompletionMessageParam[] = [
  ...messages,
  { role: "assistant", tool_calls: [{ id: "call_1", type: "function", function: called }] },
  { role: "tool", tool_call_id: "call_1", content: "rain" },
];
const responseToolResult: OpenAI.Responses.ResponseInput = [
  ...messages,
  { type: "function_call", call_id: "call_1", ...called },
  { type: "function_call_output", call_id: "call_1", output: "rain" },
];
const notFound = otherError(`${notFoundHint}, and sets OpenAI's code`, {
  reason: notFoundReason,
  param: "model",
  code: "model_not_found",
});

export const openAiCases: Case[] = [
  ...chat("text", {}, /"finish_reason":"length"/),
  ...chat("usage", { stream_options: { include_usage: true } }, /"completion_tokens":8/),
  ...chat("no usage", { stream_options: { include_usage: false } }, /"finish_reason":"length"/),
  ...chat("content parts", { messages: [{ role: "user", content: [{ type: "text", text: prompt }] }] }, /"length"/),
  ...chat("JSON mode", { response_format: { type: "json_object" } }, /"content":"\{/),
  ...chat("schema", chatSchema(answerSchema), /"finish_reason":"stop"/),
  ...chat("logprobs", { logprobs: true, top_logprobs: 2 }, /"top_logprobs":\[\{"token"/),
  ...chat("a tool call", { ...chatTools, ...chatSchema(toolCallSchema) }, /"tool_calls":.*Oslo/),
  ...chat("a tool result", { ...chatTools, messages: chatToolResult }, /"finish_reason":"/),
  ...chat("reasoning", { model: able, reasoning_effort: "high" }, /"reasoning":"/),
  ...chat("unknown fields", unknownFields, /"finish_reason":"length"/),
  ...chat("unsupported tools", { tools: chatTools.tools }, /BadRequestError.*does not support tools/),
  ...chat("no messages", { messages: [] }, /BadRequestError/),
  ...chat("an unknown model", { model: "tin" }, /NotFoundError/, notFound),
  ...complete("text", {}, /"finish_reason":"length"/),
  ...complete("usage", { stream_options: { include_usage: true } }, /"completion_tokens":8/),
  ...complete("logprobs", { logprobs: 2 }, /"finish_reason":"length"/),
  ...complete("unknown fields", unknownFields, /"finish_reason":"length"/),
  ...respond("text", { instructions: "be brief" }, /"output_tokens":8/),
  ...respond("schema", responseSchema(answerSchema), /"text":"\{.*state/),
  ...respond("a tool call", { ...responseTools, ...responseSchema(toolCallSchema) }, /"function_call".*Oslo/),
  ...respond("a tool result", { ...responseTools, input: responseToolResult }, /"status":"completed"/),
  ...respond("reasoning", { model: able, reasoning: { effort: "high" } }, /"summary_text"/),
  ...respond("unknown fields", unknownFields, /"output_tokens":8/),
  ...respond("unsupported tools", { tools: responseTools.tools }, /BadRequestError.*does not support tools/),
  ...respond("an unknown model", { model: "tin" }, /NotFoundError/, notFound),
  embed("the client's default, which is base64", {}, /"embedding":\[-?0\./),
  embed("float", { encoding_format: "float" }, /"embedding":\[-?0\./),
  embed("base64", { encoding_format: "base64" }, /"embedding":"[\w+/=]{344}"/),
  embed("dimensions", { dimensions: 2 }, /"embedding":\[[^,]+,[^,]+\]/),
  embed("truncated", { input: longText }, /"prompt_tokens":51\d/),
  embed("no input", { input: [] }, /BadRequestError/),
  embed("an unknown model", { model: "tin" }, /NotFoundError/, notFound),
  {
    name: "models: list",
    call: async ({ openai }) => sortBy((await openai.models.list()).data, "id"),
    shows: /"owned_by":"team"/,
  },
  { name: "models: retrieve", call: ({ openai }) => openai.models.retrieve(tiny), shows: /"id":"tiny"/ },
  {
    name: "models: retrieve with :local",
    call: ({ openai }) => openai.models.retrieve("tiny:local"),
    shows: /"id":"tiny:local"/,
  },
  {
    name: "models: an unknown model",
    call: ({ openai }) => openai.models.retrieve("tin"),
    shows: /NotFoundError/,
    differs: notFound,
  },
  { name: "models: a trailing slash", call: ({ http }) => http("/v1/models/"), shows: /"status":301/ },
  {
    name: "transcriptions",
    call: ({ openai }) => openai.audio.transcriptions.create({ model: tiny, file: new File(["RIFF"], "a.wav") }),
    shows: /text/,
  },
  {
    name: "images: a text model, which gives an empty response",
    call: ({ openai }) => openai.images.generate({ model: tiny, prompt }),
    shows: /"value":""/,
  },
];
