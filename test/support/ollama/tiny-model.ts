/** A 0.6 MB language model with random weights. A real Ollama can load it, but its output is meaningless. */
import { createHash } from "node:crypto";
import { Random } from "../random.ts";

const width = 64;
const feedForward = 128;
const heads = 4;
const layers = 2;
const context = 512;

/** Token types of the llama tokenizer. */
const tokenTypes = { normal: 1, unknown: 2, control: 3, byte: 6 } as const;
const words = ["▁the", "▁a", "▁node", "▁is", "▁up", "▁leader", "e", "t", "a", "o", "n", "▁"];

/** The chat template. */
const template = "{{ range .Messages }}{{ .Role }}: {{ .Content }}\n{{ end }}";

/**
 * Builds the model file, deterministically for a seed.
 * @param padding bytes of text to enlarge the file
 * @param extraMetadata for example a chat template
 */
export function tinyModelFile(seed = 7, padding = 0, extraMetadata: GgufEntries = {}): Buffer {
  const tokens = vocabulary();
  const normal = normalNumbers(seed);
  const random = (name: string, inner: number, outer: number): GgufTensor => ({
    name: `${name}.weight`,
    dimensions: [inner, outer],
    values: Float32Array.from({ length: inner * outer }, () => normal() * 0.2),
  });
  const ones = (name: string): GgufTensor => ({
    name: `${name}.weight`,
    dimensions: [width],
    values: new Float32Array(width).fill(1),
  });
  const layer = (number: number): GgufTensor[] => {
    const part = (name: string) => `blk.${number}.${name}`;
    return [
      ...["attn_q", "attn_k", "attn_v", "attn_output"].map((name) => random(part(name), width, width)),
      ones(part("attn_norm")),
      ones(part("ffn_norm")),
      random(part("ffn_gate"), width, feedForward),
      random(part("ffn_up"), width, feedForward),
      random(part("ffn_down"), feedForward, width),
    ];
  };
  return encodeGguf(
    {
      ...metadata(tokens),
      ...extraMetadata,
      ...(padding === 0 ? {} : { "general.description": { type: "string", value: "x".repeat(padding) } }),
    },
    [
      random("token_embd", width, tokens.length),
      random("output", width, tokens.length),
      ones("output_norm"),
      ...Array.from({ length: layers }, (_, number) => layer(number)).flat(),
    ],
  );
}

/**
 * Creates the model on an Ollama server. It supports generate, chat and embeddings.
 * @param name the tag defaults to `latest`
 * @param options.seed different seeds give different digests
 * @param options.parameters model parameters, for example `num_predict`
 * @throws Error with Ollama's response
 */
export async function provideTinyModel(
  url: string,
  name = "tiny",
  {
    seed,
    parameters = {},
    extraMetadata,
  }: { seed?: number; extraMetadata?: GgufEntries; parameters?: Readonly<Record<string, unknown>> } = {},
): Promise<void> {
  const file = tinyModelFile(seed, 0, extraMetadata);
  const digest = `sha256:${createHash("sha256").update(file).digest("hex")}`;
  await send(url, `/api/blobs/${digest}`, new Uint8Array(file));
  const body = {
    model: name,
    files: { "tiny.gguf": digest },
    template,
    parameters: { num_ctx: context, num_predict: 16, num_thread: 1, ...parameters },
    stream: false,
  };
  await send(url, "/api/create", JSON.stringify(body));
}

async function send(url: string, path: string, body: string | Uint8Array<ArrayBuffer>): Promise<void> {
  const response = await fetch(new URL(path, url), { method: "POST", body });
  const text = await response.text();
  if (!response.ok) throw new Error(`POST ${url}${path} was answered with ${response.status}: ${text}`);
}

interface Token {
  text: string;
  kind: number;
  score: number;
}

function vocabulary(): Token[] {
  const bytes = Array.from({ length: 256 }, (_, byte) => `<0x${byte.toString(16).toUpperCase().padStart(2, "0")}>`);
  return [
    { text: "<unk>", kind: tokenTypes.unknown, score: 0 },
    { text: "<s>", kind: tokenTypes.control, score: 0 },
    { text: "</s>", kind: tokenTypes.control, score: 0 },
    ...bytes.map((text) => ({ text, kind: tokenTypes.byte, score: 0 })),
    ...words.map((text, position) => ({ text, kind: tokenTypes.normal, score: -position })),
  ];
}

function metadata(tokens: readonly Token[]): Record<string, GgufValue> {
  const count = (value: number): GgufValue => ({ type: "uint32", value });
  return {
    "general.architecture": { type: "string", value: "llama" },
    "general.name": { type: "string", value: "tiny" },
    "general.file_type": count(0),
    "llama.context_length": count(context),
    "llama.embedding_length": count(width),
    "llama.block_count": count(layers),
    "llama.feed_forward_length": count(feedForward),
    "llama.attention.head_count": count(heads),
    "llama.attention.head_count_kv": count(heads),
    "llama.attention.layer_norm_rms_epsilon": { type: "float32", value: 1e-5 },
    "llama.rope.dimension_count": count(width / heads),
    "llama.vocab_size": count(tokens.length),
    "tokenizer.ggml.model": { type: "string", value: "llama" },
    "tokenizer.ggml.tokens": { type: "strings", value: tokens.map(({ text }) => text) },
    "tokenizer.ggml.scores": { type: "float32s", value: tokens.map(({ score }) => score) },
    "tokenizer.ggml.token_type": { type: "int32s", value: tokens.map(({ kind }) => kind) },
    "tokenizer.ggml.bos_token_id": count(1),
    "tokenizer.ggml.eos_token_id": count(2),
    "tokenizer.ggml.unknown_token_id": count(0),
  };
}

/** Returns a seeded generator of normally distributed numbers (Box-Muller). */
function normalNumbers(seed: number): () => number {
  const random = new Random(seed);
  return () => Math.sqrt(-2 * Math.log(1 - random.number())) * Math.cos(2 * Math.PI * random.number());
}

// The file format is GGUF version 3, as llama.cpp reads it: the model's metadata, then its tensors.

/** A metadata value. Only the GGUF types that a small model needs are supported. */
type GgufValue =
  | { type: "uint16" | "uint32" | "float32"; value: number }
  | { type: "string"; value: string }
  | { type: "int32s" | "float32s"; value: readonly number[] }
  | { type: "strings"; value: readonly string[] };

export type GgufEntries = Readonly<Record<string, GgufValue>>;

/** A tensor of 32-bit floats. `dimensions` starts with the innermost. */
interface GgufTensor {
  name: string;
  dimensions: readonly number[];
  values: Float32Array;
}

const version = 3;
const alignment = 32;
const types = { uint16: 2, uint32: 4, int32: 5, float32: 6, string: 8, array: 9 } as const;

export function encodeGguf(metadata: GgufEntries, tensors: readonly GgufTensor[]): Buffer {
  const entries = Object.entries(metadata);
  const head = [Buffer.from("GGUF"), uint32(version), uint64(tensors.length), uint64(entries.length)];
  for (const [key, value] of entries) head.push(text(key), ...encodeValue(value));
  let offset = 0;
  const data: Buffer[] = [];
  for (const { name, dimensions, values } of tensors) {
    const type = 0; // 32-bit floats
    head.push(text(name), uint32(dimensions.length), ...dimensions.map(uint64), uint32(type), uint64(offset));
    const bytes = padded(Buffer.concat([...values].map(float32)));
    data.push(bytes);
    offset += bytes.length;
  }
  return Buffer.concat([padded(Buffer.concat(head)), ...data]);
}

function encodeValue(value: GgufValue): Buffer[] {
  switch (value.type) {
    case "uint16":
      return [uint32(types.uint16), uint32(value.value).subarray(0, 2)];
    case "uint32":
      return [uint32(types.uint32), uint32(value.value)];
    case "float32":
      return [uint32(types.float32), float32(value.value)];
    case "string":
      return [uint32(types.string), text(value.value)];
    case "int32s":
      return [...array(types.int32, value.value.length), ...value.value.map(uint32)];
    case "float32s":
      return [...array(types.float32, value.value.length), ...value.value.map(float32)];
    case "strings":
      return [...array(types.string, value.value.length), ...value.value.map(text)];
  }
}

function array(elementType: number, length: number): Buffer[] {
  return [uint32(types.array), uint32(elementType), uint64(length)];
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

function uint64(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(BigInt(value));
  return bytes;
}

function float32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeFloatLE(value);
  return bytes;
}

function text(value: string): Buffer {
  const bytes = Buffer.from(value, "utf8");
  return Buffer.concat([uint64(bytes.length), bytes]);
}

function padded(bytes: Buffer): Buffer {
  return Buffer.concat([bytes, Buffer.alloc((alignment - (bytes.length % alignment)) % alignment)]);
}
