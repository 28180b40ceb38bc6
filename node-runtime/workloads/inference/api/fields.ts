/**
 * The types of the request fields that the gateway reads, or that Ollama rejects with an unhelpful error. All other fields
 * pass through unchecked.
 */
import * as z from "zod";
import { isMap } from "@quorumkit/schema";
import { ApiProblem } from "../../../http/problem.ts";
import { describeType, type Fields } from "./body.ts";

/** The allowed type of a field. `null` counts as an absent field. */
type FieldType = keyof typeof fieldTypes;

export type FieldTable = Readonly<Record<string, FieldType>>;

/** Other characters are invalid in a name, and some of them compare equal to valid letters. */
export const modelNamePattern = /^[\x21-\x7e]{1,512}$/;

interface FieldRule {
  description: string;
  accepts: (value: unknown) => boolean;
  /** Only for the OpenAPI document. */
  schema: z.ZodType;
}

const string = { description: "a string", accepts: (value: unknown) => typeof value === "string", schema: z.string() };
const number = { description: "a number", accepts: (value: unknown) => typeof value === "number", schema: z.number() };
const boolean = {
  description: "a boolean",
  accepts: (value: unknown) => typeof value === "boolean",
  schema: z.boolean(),
};
const object = { description: "an object", accepts: isMap, schema: z.looseObject({}) };
const array = { description: "an array", accepts: Array.isArray, schema: z.array(z.unknown()) };
const messageList = { ...array, description: "an array of messages", schema: z.array(object.schema) };

function stringOr({ description, accepts, schema }: FieldRule): FieldRule {
  return {
    description: `a string or ${description}`,
    accepts: (value) => typeof value === "string" || accepts(value),
    schema: z.union([z.string(), schema]),
  };
}

export const fieldTypes = {
  string,
  boolean,
  number,
  object,
  array,
  strings: {
    description: "an array of strings",
    accepts: (value) => Array.isArray(value) && value.every((item) => typeof item === "string"),
    schema: z.array(z.string()),
  },
  "string or number": stringOr(number),
  "string or object": stringOr(object),
  "string or boolean": stringOr(boolean),
  "string or array": stringOr(array),
  options: object,
  messages: messageList,
  "messages of parts": messageList,
} satisfies Record<string, FieldRule>;

const ollamaMessage: FieldTable = {
  role: "string",
  content: "string",
  thinking: "string",
  images: "strings",
  tool_calls: "array",
  tool_name: "string",
};
const openAiMessage: FieldTable = { role: "string", content: "string or array", tool_calls: "array" };

/** Ollama reloads the model if one of these changes (server/sched.go). */
const loadOptions: FieldTable = {
  num_ctx: "number",
  num_batch: "number",
  num_gpu: "number",
  main_gpu: "number",
  use_mmap: "boolean",
  num_thread: "number",
};
/** Ollama returns 500 for an invalid option, which looks like a server failure. */
const options: FieldTable = {
  ...loadOptions,
  num_keep: "number",
  seed: "number",
  num_predict: "number",
  top_k: "number",
  top_p: "number",
  min_p: "number",
  typical_p: "number",
  repeat_last_n: "number",
  temperature: "number",
  repeat_penalty: "number",
  presence_penalty: "number",
  frequency_penalty: "number",
  stop: "strings",
};

/** Returns the load options of a validated request as a canonical string. */
export function formatLoadOptions({ options: given }: Fields): string {
  if (!isMap(given)) return "";
  return Object.keys(loadOptions)
    .filter((name) => given[name] !== undefined && given[name] !== null)
    .map((name) => `${name}=${JSON.stringify(given[name])}`)
    .join(",");
}

const common: FieldTable = { model: "string", keep_alive: "string or number", options: "options" };
const streaming: FieldTable = { stream: "boolean", _debug_render_only: "boolean" };
/** Every route under `/v1` that generates text. Some servers convert strings to numbers, which would evade the output limit. */
const generation: FieldTable = {
  model: "string",
  ...streaming,
  n: "number",
  n_cmpl: "number",
  best_of: "number",
  max_tokens: "number",
  max_completion_tokens: "number",
  max_output_tokens: "number",
  n_predict: "number",
};

export const fieldTables = {
  generate: {
    ...common,
    prompt: "string",
    suffix: "string",
    system: "string",
    template: "string",
    context: "array",
    ...streaming,
    raw: "boolean",
    format: "string or object",
    images: "strings",
    think: "string or boolean",
  },
  chat: {
    ...common,
    messages: "messages",
    ...streaming,
    format: "string or object",
    tools: "array",
    think: "string or boolean",
  },
  embed: { ...common, input: "string or array", truncate: "boolean", dimensions: "number" },
  embeddings: { ...common, prompt: "string" },
  openAiChat: {
    ...generation,
    messages: "messages of parts",
    stream_options: "object",
    seed: "number",
    stop: "string or array",
    temperature: "number",
    frequency_penalty: "number",
    presence_penalty: "number",
    top_p: "number",
    response_format: "object",
    tools: "array",
  },
  openAiCompletion: {
    ...generation,
    prompt: "string or array",
    frequency_penalty: "number",
    presence_penalty: "number",
    seed: "number",
    stop: "string or array",
    stream_options: "object",
    temperature: "number",
    top_p: "number",
    suffix: "string",
  },
  openAiEmbedding: { model: "string", input: "string or array", encoding_format: "string" },
  responses: { ...generation, input: "string or array", instructions: "string", background: "boolean" },
  messages: { ...generation, messages: "messages of parts", system: "string or array" },
  modelOnly: { model: "string" },
  show: {
    model: "string",
    name: "string",
    system: "string",
    template: "string",
    verbose: "boolean",
    options: "object",
  },
  pull: {
    model: "string",
    name: "string",
    insecure: "boolean",
    username: "string",
    password: "string",
    stream: "boolean",
  },
  create: {
    model: "string",
    name: "string",
    stream: "boolean",
    quantize: "string",
    quantization: "string",
    from: "string",
    files: "object",
    adapters: "object",
    draft_files: "object",
    list: "strings",
    template: "string",
    system: "string",
    parameters: "object",
    messages: "messages",
    insecure: "boolean",
  },
  copy: { source: "string", destination: "string" },
  delete: { model: "string", name: "string" },
} as const satisfies Record<string, FieldTable>;

/** @throws ApiProblem naming the first invalid field */
export function checkFields(fields: Fields, table: FieldTable, path = ""): void {
  for (const name in fields) {
    const kind = Object.hasOwn(table, name) ? table[name] : undefined;
    if (kind === undefined) {
      requireExactCase(name, table, path);
      continue;
    }
    const value = fields[name];
    if (value === null || value === undefined) continue;
    const { accepts, description } = fieldTypes[kind];
    if (!accepts(value)) throw invalidField(`${path}${name}`, `must be ${description}, not ${describeType(value)}`);
    if (kind === "options") checkFields(value as Fields, options, `${name}.`);
    if (kind === "messages") checkMessages(value as readonly unknown[], name, ollamaMessage);
    if (kind === "messages of parts") checkMessages(value as readonly unknown[], name, openAiMessage);
  }
}

function checkMessages(messages: readonly unknown[], name: string, table: FieldTable): void {
  for (const [position, message] of messages.entries()) {
    const path = `${name}[${position}]`;
    if (!isMap(message)) throw invalidField(path, `must be an object, not ${describeType(message)}`);
    checkFields(message, table, `${path}.`);
  }
}

/** Go accepts `MODEL` for `model`, so the backend could use a different model than the one validated here. */
function requireExactCase(name: string, table: FieldTable, path: string): void {
  const folded = name.toUpperCase().toLowerCase();
  if (folded !== name && Object.hasOwn(table, folded))
    throw invalidField(`${path}${name}`, `must be spelled ${folded}`);
}

export function invalidField(field: string, message: string): ApiProblem {
  return new ApiProblem("invalid-request", `body ${field}: ${message}`, { members: { field } });
}
