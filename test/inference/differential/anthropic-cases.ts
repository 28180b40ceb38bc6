/** Calls of Anthropic's client. Its API has no seed, so the model's parameters set one. */
import type Anthropic from "@anthropic-ai/sdk";
import { bothModes, type Case, otherError, sortBy } from "./compare.ts";
import { able, messages, notFoundHint, notFoundReason, tiny, tool, unknownFields } from "./models.ts";

const base = { model: tiny, messages, max_tokens: 8 };

function create(
  name: string,
  request: Partial<Anthropic.MessageCreateParams>,
  shows: RegExp,
  differs?: Case["differs"],
): Case[] {
  return bothModes({ name: `messages: ${name}`, shows, differs }, ({ anthropic }, stream) =>
    anthropic.messages.create({ ...base, ...request, stream }),
  );
}

const tools = [{ name: tool.name, description: tool.description, input_schema: tool.parameters }];
const toolResult: Anthropic.MessageParam[] = [
  ...messages,
  { role: "assistant", content: [{ type: "tool_use", id: "call_1", name: tool.name, input: { city: "Oslo" } }] },
  { role: "user", content: [{ type: "tool_result", tool_use_id: "call_1", content: "rain" }] },
];

export const anthropicCases: Case[] = [
  ...create("text", {}, /"output_tokens":8/),
  ...create(
    "system blocks",
    { system: [{ type: "text", text: "be brief", cache_control: { type: "ephemeral" } }] },
    /"output_tokens":8/,
  ),
  ...create(
    "a tool result",
    { model: able, tools, messages: toolResult, thinking: { type: "disabled" } },
    /"stop_reason":"/,
  ),
  ...create("thinking", { model: able, thinking: { type: "enabled", budget_tokens: 1_024 } }, /"type":"thinking"/),
  ...create("unknown fields", unknownFields, /"output_tokens":8/),
  ...create("unsupported tools", { tools }, /BadRequestError.*does not support tools/),
  ...create("no output limit", { max_tokens: 0 }, /BadRequestError.*max_tokens/),
  ...create(
    "an unknown model",
    { model: "tin" },
    /NotFoundError/,
    otherError(notFoundHint, { reason: notFoundReason }),
  ),
  ...bothModes(
    { name: "messages: ?beta=true, as Claude Code sends it", shows: /"output_tokens":8/ },
    ({ anthropic }, stream) =>
      anthropic.beta.messages.create({ ...base, betas: ["interleaved-thinking-2025-05-14"], stream }),
  ),
  {
    name: "messages: the stream helper",
    call: ({ anthropic }) => anthropic.messages.stream(base).finalMessage(),
    shows: /"stop_reason":"max_tokens"/,
  },
  {
    name: "count_tokens, which Ollama lacks",
    call: ({ anthropic }) => anthropic.beta.messages.countTokens({ model: tiny, messages }),
    shows: /NotFoundError/,
    differs: otherError("the gateway has the route, so the request is at fault for choosing this model", {
      class: "BadRequestError",
      status: 400,
      type: "invalid_request_error",
      reason: "no model server that has the model supports this route (status 404); try a different route or model",
    }),
  },
  {
    name: "models: list",
    call: async ({ anthropic }) => sortBy((await anthropic.models.list()).data, "id"),
    shows: /"id":"tiny:latest"/,
    differs: {
      reason: "Ollama has only OpenAI's fields",
      expect: ({ value }) => ({
        value: (value as { id: string }[]).map((model) => ({
          ...model,
          type: "model",
          display_name: model.id,
          created_at: "(string)",
        })),
      }),
    },
  },
];
