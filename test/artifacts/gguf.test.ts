/** A real Ollama pulls and runs GGUF files that were uploaded through the artifact API. */
import assert from "node:assert/strict";
import { readdir } from "node:fs/promises";
import { test } from "node:test";
import { startOllama } from "../support/ollama/ollama.ts";
import { type GgufEntries, tinyModelFile } from "../support/ollama/tiny-model.ts";
import { assertFileDigest, createOras, digestOf } from "./clients.ts";
import { startSingleNode } from "./registries.ts";

const modelType = "application/vnd.ollama.image.model";

const messages = [
  { role: "system", content: "S" },
  { role: "user", content: "U1" },
  { role: "assistant", content: "A" },
  { role: "user", content: "U2" },
];

/** The parts of each Jinja template that identify it, and the prompt that the whole template renders for `messages`. */
const formats = [
  {
    name: "chatml",
    stop: "<|im_end|>",
    jinja: String.raw`{{ '<|im_start|>assistant\n' }}`,
    prompt:
      "<|im_start|>system\nS<|im_end|>\n<|im_start|>user\nU1<|im_end|>\n<|im_start|>assistant\nA<|im_end|>\n" +
      "<|im_start|>user\nU2<|im_end|>\n<|im_start|>assistant\n",
  },
  {
    name: "llama3",
    stop: "<|eot_id|>",
    jinja: "{{ '<|start_header_id|>assistant<|end_header_id|>\n\n' }}",
    prompt:
      "<|start_header_id|>system<|end_header_id|>\n\nS<|eot_id|><|start_header_id|>user<|end_header_id|>\n\nU1<|eot_id|>" +
      "<|start_header_id|>assistant<|end_header_id|>\n\nA<|eot_id|><|start_header_id|>user<|end_header_id|>\n\nU2<|eot_id|>" +
      "<|start_header_id|>assistant<|end_header_id|>\n\n",
  },
  {
    name: "gemma",
    stop: "<end_of_turn>",
    jinja: "{{'<start_of_turn>model\n'}}",
    prompt:
      "<start_of_turn>user\nS\n\nU1<end_of_turn>\n<start_of_turn>model\nA<end_of_turn>\n" +
      "<start_of_turn>user\nU2<end_of_turn>\n<start_of_turn>model\n",
  },
  {
    name: "phi3",
    stop: "<|end|>",
    jinja: "{{ '<|assistant|>' + '\n' }}",
    prompt: "<|system|>\nS<|end|>\n<|user|>\nU1<|end|>\n<|assistant|>\nA<|end|>\n<|user|>\nU2<|end|>\n<|assistant|>\n",
  },
] as const;

function withTemplate({ jinja, stop }: (typeof formats)[number]): GgufEntries {
  return { "tokenizer.chat_template": { type: "string", value: `{{ '${stop}' }}${jinja}` } };
}

function upload(host: string, name: string, file: Buffer): Promise<Response> {
  const request = { method: "PUT", headers: { "content-type": modelType }, body: new Uint8Array(file) };
  return fetch(`http://${host}/api/v1/artifacts/models/${name}`, request);
}

test("Ollama runs uploaded chat and embedding models", async (t) => {
  const host = await startSingleNode(t);
  const { url, stop: stopOllama } = await startOllama();
  t.after(stopOllama);
  const call = async (path: string, name: string, fields: object = {}): Promise<Record<string, unknown>> => {
    const options = { num_predict: 1, num_thread: 1 };
    const body = JSON.stringify({ model: `${host}/models/${name}`, stream: false, options, ...fields });
    const response = await fetch(`${url}/api/${path}`, { method: "POST", body });
    const text = await response.text();
    assert.equal(response.status, 200, text);
    return JSON.parse(text) as Record<string, unknown>;
  };
  const publish = async (name: string, metadata: GgufEntries): Promise<void> => {
    assert.equal((await upload(host, name, tinyModelFile(7, 0, metadata))).status, 201);
    await call("pull", name, { insecure: true });
  };
  for (const format of formats) {
    const { name, stop, prompt } = format;
    await publish(name, withTemplate(format));
    const rendered = await call("chat", name, { messages, _debug_render_only: true });
    assert.deepEqual(rendered["_debug_info"], { rendered_template: prompt });
    assert.deepEqual(String((await call("show", name))["parameters"]).split(/ +/), ["stop", `"${stop}"`]);
    assert.equal((await call("chat", name, { messages, keep_alive: 0 }))["done"], true);
  }
  await publish("embedder", { "llama.pooling_type": { type: "uint32", value: 1 } });
  const { embeddings } = await call("embed", "embedder", { input: "a" });
  assert.equal((embeddings as number[][])[0]?.length, 64);
});

test("a chat model stays one file for downloads and for oras", async (t) => {
  const host = await startSingleNode(t);
  // The metadata spans two blocks.
  const file = tinyModelFile(7, 5 * 2 ** 20, withTemplate(formats[0]));
  const digest = digestOf(file);
  const version = (await (await upload(host, "chat", file)).json()) as { file: unknown };
  assert.deepEqual(version.file, { digest, size: file.length, media_type: modelType, filename: "chat" });
  const download = await fetch(`http://${host}/api/v1/artifacts/models/chat`);
  assert.equal(digestOf(await download.bytes()), digest);
  const oras = await createOras(t);
  await oras.run("pull", `${host}/models/chat:latest`);
  assert.deepEqual(await readdir(oras.folder), ["chat"]);
  await assertFileDigest(oras, "chat", digest);
});

test("content that Ollama would not run correctly does not become a version", async (t) => {
  const host = await startSingleNode(t);
  for (const [file, detail] of [
    [Buffer.alloc(0), /is not a GGUF file/],
    [Buffer.from("<html>Not found</html>"), /is not a GGUF file/],
    [tinyModelFile(7, 33 * 2 ** 20, withTemplate(formats[0])), /metadata ends within/],
    [tinyModelFile(7, 0, { "tokenizer.chat_template": { type: "string", value: "[INST]" } }), /ollama create/],
  ] as const) {
    const response = await upload(host, "rejected", file);
    assert.equal(response.status, 400);
    assert.match(await response.text(), detail);
  }
  assert.equal((await fetch(`http://${host}/api/v1/artifacts/models/rejected`)).status, 404);
  assert.equal((await upload(host, "base", tinyModelFile())).status, 201, "a base model needs no template");
});
