/**
 * How OpenAI-compatible servers differ on the wire, according to the sources of vLLM 0.36 and SGLang 1.0
 * (entrypoints/openai), LiteLLM 1.105 (proxy/proxy_server.py, streaming_handler.py) and llama.cpp (tools/server).
 */
import { randomUUID } from "node:crypto";

export interface Profile {
  /** The fields of a model in `/v1/models`, next to its ID. */
  modelFields: () => object;
  /** The bytes between the headers and the first token of a chat stream. */
  preamble: (head: object) => string;
  /** The fields of the usage record, next to `usage`. */
  usageFields: object;
  errorBody: (status: number, message: string) => object;
  /** The bytes with which a stream fails. */
  streamError: (status: number, message: string) => string;
  /** The body of the 404 for an unknown route. */
  unknownRoute: object;
}

const done = "data: [DONE]\n\n";

function event(value: object): string {
  return `data: ${JSON.stringify(value)}\n\n`;
}

/** Python's `json.dumps` puts a space after each separator. */
function pythonEvent(value: object): string {
  return `data: ${JSON.stringify(value, null, 1).replace(/,\n */g, ", ").replace(/\n */g, "")}\n\n`;
}

function roleEvent(head: object, delta: object): string {
  return event({ ...head, choices: [{ index: 0, delta: { role: "assistant", ...delta }, finish_reason: null }] });
}

function vllmError(code: number, message: string): object {
  return { message, type: code === 400 ? "BadRequestError" : "InternalServerError", param: null, code };
}

function sglangError(code: number, message: string): object {
  return { object: "error", ...vllmError(code, message) };
}

function llamaError(code: number, message: string): object {
  return { error: { code, message, type: code === 400 ? "exceed_context_size_error" : "server_error" } };
}

function litellmError(code: number, message: string): object {
  return { error: { message, type: "None", param: "None", code: String(code) } };
}

export const profiles = {
  vllm: {
    modelFields: () => ({
      created: Date.now(),
      owned_by: "vllm",
      root: "/root/models/tiny",
      max_model_len: 4_096,
      permission: [{ id: `modelperm-${randomUUID()}` }],
    }),
    preamble: (head) => `: keep-alive\n\n${roleEvent(head, { content: "" })}`,
    usageFields: { choices: [] },
    errorBody: (status, message) => ({ error: vllmError(status, message) }),
    streamError: (status, message) => pythonEvent({ error: vllmError(status, message) }) + done,
    unknownRoute: { detail: "Not Found" },
  },
  sglang: {
    modelFields: () => ({ created: Date.now(), owned_by: "sglang", root: "/root/models/tiny", max_model_len: 4_096 }),
    preamble: (head) => roleEvent({ ...head, usage: null }, { content: "", reasoning_content: null, tool_calls: null }),
    usageFields: { choices: [] },
    errorBody: sglangError,
    streamError: (status, message) => pythonEvent({ error: sglangError(status, message) }) + done,
    unknownRoute: { detail: "Not Found" },
  },
  "llama.cpp": {
    modelFields: () => ({ created: Date.now(), owned_by: "llamacpp", meta: { n_ctx_train: 4_096 } }),
    preamble: (head) => roleEvent(head, { content: null }),
    usageFields: { choices: [], timings: { prompt_n: 1, predicted_n: 1 } },
    errorBody: llamaError,
    streamError: (status, message) => event(llamaError(status, message)),
    unknownRoute: { error: { message: "File Not Found", type: "not_found_error", code: 404 } },
  },
  litellm: {
    modelFields: () => ({ created: 1_677_610_602, owned_by: "openai", max_input_tokens: 4_096 }),
    preamble: () => "",
    usageFields: { choices: [{ index: 0, delta: {} }] },
    errorBody: litellmError,
    streamError: (status, message) => pythonEvent(litellmError(status, message)),
    unknownRoute: { detail: "Not Found" },
  },
} as const satisfies Record<string, Profile>;

export type ProfileName = keyof typeof profiles;
