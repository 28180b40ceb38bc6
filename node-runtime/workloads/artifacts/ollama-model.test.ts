/** test/artifacts/gguf.test.ts checks the templates with a real Ollama. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeGguf, type GgufEntries } from "../../../test/support/ollama/tiny-model.ts";
import { readGgufMetadata } from "./input/gguf.ts";
import { describeOllamaModel } from "./ollama-model.ts";

const chatMl = String.raw`{{ '<|im_end|>\n<|im_start|>assistant\n' }}`;

function createFile(template: string | undefined, entries: GgufEntries = {}): Buffer {
  const metadata: GgufEntries = {
    "general.architecture": { type: "string", value: "llama" },
    "tokenizer.ggml.tokens": { type: "strings", value: ["a", "", "a longer token"] },
    "tokenizer.ggml.scores": { type: "float32s", value: [1, 2, 3] },
    ...(template === undefined ? {} : { "tokenizer.chat_template": { type: "string", value: template } }),
  };
  return encodeGguf({ ...metadata, ...entries }, []);
}

/** Reuses one buffer, as the block pool does. */
async function* split(file: Buffer, size: number): AsyncGenerator<Buffer, void> {
  const chunk = Buffer.alloc(size);
  for (let at = 0; at < file.length; at += size)
    yield await Promise.resolve(chunk.subarray(0, file.copy(chunk, 0, at)));
}

test("reads GGUF metadata across any chunk boundary", async () => {
  for (const size of [1, 7, 50, 4_096]) {
    const expected = { architecture: "llama", chatTemplate: chatMl, hasPooling: false, isSplit: false };
    assert.deepEqual(await readGgufMetadata(split(createFile(chatMl), size)), expected);
  }
});

test("rejects malformed files, and models that Ollama would not run correctly", async () => {
  /** Overwrites the number that is `distance` bytes after `text`. */
  const corrupt = (text: string, distance: number): Buffer => {
    const file = createFile(chatMl);
    const at = file.indexOf(text) + text.length + distance;
    return file.fill(0xff, at, at + 4);
  };
  for (const [file, message] of [
    [Buffer.from("<html>Not found</html>"), /is not a GGUF file$/],
    [corrupt("GGUF", 0), /version 2 or 3/],
    [corrupt("GGUF", 12), /more than 4096 GGUF metadata entries/],
    [corrupt("GGUF", 20), /string of more than 1024 bytes/],
    [corrupt("tokens", 4), /unsupported type/],
    [corrupt("tokens", 12), /metadata ends within/],
    [corrupt("scores", 12), /metadata ends within/],
    [corrupt("chat_template", 4), /string of more than 262144 bytes/],
    [encodeGguf({}, []), /no general.architecture/],
    [createFile(chatMl, { "split.count": { type: "uint16", value: 2 } }), /split model/],
    [createFile(`${chatMl}<think>`), /reasoning model/],
    [createFile("<|im_end|><|im_start|>assistant<|im_sep|>"), /none of the formats ChatML, /],
  ] as const) {
    await assert.rejects(readGgufMetadata(split(file, 64)).then(describeOllamaModel), { statusCode: 400, message });
  }
});
