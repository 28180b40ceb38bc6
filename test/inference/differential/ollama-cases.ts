/** Calls of the `ollama` client, and plain HTTP requests to Ollama's own routes. */
import type { ChatRequest, GenerateRequest } from "ollama";
import { bothModes, type Case, otherError, otherValue, sortBy } from "./compare.ts";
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

const options = { seed: 1, temperature: 0, num_predict: 8 };
const long = { ...options, num_predict: 200 };
const tools = [{ type: "function", function: tool }];

/** Returns a streamed and a non-streamed case. */
function generate(name: string, request: Partial<GenerateRequest>, shows: RegExp, differs?: Case["differs"]): Case[] {
  const body = { model: tiny, prompt, options, ...request };
  return bothModes({ name: `generate: ${name}`, shows, differs }, ({ ollama }, stream) =>
    ollama.generate({ ...body, stream }),
  );
}

function chat(name: string, request: Partial<ChatRequest>, shows: RegExp, differs?: Case["differs"]): Case[] {
  const body = { model: tiny, messages, options, ...request };
  return bothModes({ name: `chat: ${name}`, shows, differs }, ({ ollama }, stream) => ollama.chat({ ...body, stream }));
}

const toolResult = [
  ...messages,
  { role: "assistant", content: "", tool_calls: [{ function: { name: tool.name, arguments: { city: "Oslo" } } }] },
  { role: "tool", content: "rain", tool_name: tool.name },
];
const post = (body: string): RequestInit => ({ method: "POST", body });
const clientMistake = "a client's mistake is a 400, not Ollama's 500";
const ownValidation = "the gateway rejects it with its own message";
const ownError = (status: number, error: string) =>
  otherValue(ownValidation, { status, type: "application/json", body: { error } });

export const ollamaCases: Case[] = [
  ...generate("text", {}, /"eval_count":8/),
  ...generate("raw, with a stop sequence", { raw: true, options: { ...options, stop: ["never"] } }, /"done":true/),
  ...generate("system prompt and context", { system: "be brief", context: [1, 259, 261] }, /"context":\[/),
  ...generate("logprobs", { logprobs: true, top_logprobs: 2 }, /"top_logprobs":\[\{"token"/),
  ...generate("schema", { format: answerSchema, options: long }, /"done_reason":"stop"/),
  ...generate("unknown fields", { ...unknownFields, options: { ...options, ...unknownFields } }, /"eval_count":8/),
  ...generate("only loads the model", { prompt: "" }, /"done_reason":"load"/),
  ...generate("the suffix :local", { model: "tiny:local" }, /"eval_count":8/),
  ...generate("another spelling of the name", { model: "registry.ollama.ai/library/TINY:latest" }, /"eval_count":8/),
  ...generate("an unsupported suffix", { suffix: "end" }, /"status":400.*does not support insert/),
  ...generate(
    "an unknown model",
    { model: "tin" },
    /"status":404/,
    otherError(notFoundHint, { reason: notFoundReason }),
  ),
  ...chat("text", {}, /"eval_count":8/),
  ...chat("JSON mode", { format: "json" }, /"content":"\{/),
  ...chat("schema", { format: answerSchema, options: long }, /"done_reason":"stop"/),
  ...chat("logprobs", { logprobs: true, top_logprobs: 2 }, /"top_logprobs":\[\{"token"/),
  ...chat(
    "a tool call",
    { model: able, tools, think: false, format: toolCallSchema, options: long },
    /"tool_calls":.*"Oslo"/,
  ),
  ...chat("a tool result", { model: able, tools, think: false, messages: toolResult }, /"done":true/),
  ...chat("thinking", { model: able, think: true }, /"thinking":/),
  ...chat("a thinking level", { model: able, think: "high" }, /"thinking":/),
  ...chat("unknown fields", unknownFields, /"eval_count":8/),
  ...chat("unsupported tools", { tools }, /"status":400.*does not support tools/),
  ...chat("unsupported thinking", { think: true }, /"status":400.*does not support thinking/),
  ...chat("too many logprobs", { logprobs: true, top_logprobs: 99 }, /"status":400.*top_logprobs/),
  ...chat(
    "an invalid schema",
    { format: { type: "nothing" } },
    /"status":500/,
    otherError(clientMistake, { status: 400 }),
  ),
  ...chat(
    "an option of the wrong type",
    { options: { temperature: "hot" } as object },
    /"status":500/,
    otherError(`${clientMistake}, and ${ownValidation}`, {
      status: 400,
      reason: "body options.temperature: must be a number, not a string",
    }),
  ),
  {
    name: "embed",
    call: ({ ollama }) => ollama.embed({ model: tiny, input: [prompt, "a"] }),
    shows: /"embeddings":\[\[-?0\./,
  },
  {
    name: "embed: dimensions",
    call: ({ ollama }) => ollama.embed({ model: tiny, input: prompt, dimensions: 2 }),
    shows: /"embeddings":\[\[[^,]+,[^,]+\]\]/,
  },
  {
    name: "embed: too long",
    call: ({ ollama }) => ollama.embed({ model: tiny, input: longText, truncate: false }),
    shows: /"status":400.*context length/,
  },
  { name: "embeddings", call: ({ ollama }) => ollama.embeddings({ model: tiny, prompt }), shows: /"embedding":\[-?\d/ },
  {
    name: "embeddings: too long",
    call: ({ ollama }) => ollama.embeddings({ model: tiny, prompt: longText }),
    shows: /"status":500.*context length/,
    differs: otherError(clientMistake, { status: 400 }),
  },
  { name: "list", call: async ({ ollama }) => sortBy((await ollama.list()).models, "name"), shows: /team\/able:v1/ },
  { name: "ps", call: async ({ ollama }) => sortBy((await ollama.ps()).models, "name"), shows: /"context_length":512/ },
  { name: "version", call: ({ ollama }) => ollama.version(), shows: /"version":"\d/ },
  {
    name: "show",
    call: ({ ollama }) => ollama.show({ model: able }),
    shows: /"capabilities":\["completion","tools","thinking"\]/,
  },
  { name: "show: the suffix :local", call: ({ ollama }) => ollama.show({ model: "tiny:local" }), shows: /"modelfile"/ },
  {
    name: "show: an unknown model",
    call: ({ ollama }) => ollama.show({ model: "tin" }),
    shows: /"status":404/,
    differs: otherError(notFoundHint, { reason: notFoundReason }),
  },
  ...bothModes({ name: "only renders the prompt", shows: /rendered_template/ }, ({ http }, stream) =>
    http("/api/generate", post(JSON.stringify({ model: tiny, prompt, stream, _debug_render_only: true }))),
  ),
  {
    name: "a missing blob",
    call: async ({ http }) =>
      ((await http(`/api/blobs/sha256:${"0".repeat(64)}`, { method: "HEAD" })) as { status: number }).status,
    shows: /404/,
  },
  { name: "GET /", call: ({ http }) => http("/"), shows: /Ollama is running/ },
  { name: "HEAD /", call: ({ http }) => http("/", { method: "HEAD" }), shows: /"status":200/ },
  {
    name: "GET / from a browser",
    call: async ({ http }) => ({
      type: ((await http("/", { headers: { accept: "text/html,*/*" } })) as { type: string }).type,
    }),
    shows: /text\/plain/,
    differs: otherValue("browsers get the status page", { type: "text/html" }),
  },
  {
    name: "GET /api/status",
    call: async ({ http }) => {
      const { body } = (await http("/api/status")) as { body: { cloud: { disabled: boolean }; node_id?: string } };
      return { disabled: body.cloud.disabled, node: body.node_id };
    },
    shows: /"disabled":true/,
    differs: otherValue("the route also has the node's status", { node: "node-1" }),
  },
  { name: "a trailing slash", call: ({ http }) => http("/api/tags/?a=1"), shows: /"status":301/ },
  { name: "a trailing slash after POST", call: ({ http }) => http("/api/chat/", post("{}")), shows: /"status":307/ },
  ...["http://0.0.0.0:3000", "http://localhost:5173", "app://obsidian.md"].map((origin): Case => ({
    name: `the origin ${origin}`,
    call: ({ http }) => http("/api/version", { headers: { origin } }),
    shows: /"status":200.*"allowedOrigin":"/,
  })),
  {
    name: "a foreign origin",
    call: ({ http }) => http("/api/version", { headers: { origin: "https://elsewhere.example" } }),
    shows: /"status":403/,
    differs: ownError(
      403,
      "the origin https://elsewhere.example is not allowed to send inference requests; add it to inference.allowed_origins",
    ),
  },
  {
    name: "invalid JSON",
    call: ({ http }) => http("/api/chat", post("{")),
    shows: /"status":400/,
    differs: ownError(400, 'the body is not valid JSON: expected a key or "}" at line 1, column 2, but the input ends'),
  },
  {
    name: "the wrong method",
    call: ({ http }) => http("/api/chat"),
    shows: /"status":405/,
    differs: ownError(405, "/api/chat accepts POST, not GET"),
  },
  {
    name: "web search",
    call: ({ http }) => http("/api/experimental/web_search", post('{"query":"a"}')),
    shows: /"status":403.*cloud is disabled/,
    differs: otherValue("it needs one server's ollama.com account", {
      status: 404,
      body: { error: "this gateway does not support web search through ollama.com; call an Ollama server directly" },
    }),
  },
];
