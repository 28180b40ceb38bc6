import assert from "node:assert/strict";
import { test } from "node:test";
import { matchModels, mayHold, passesFilter } from "./model-filter.ts";

const names = ["llama3:latest", "llama3:70b", "meta-llama/Llama-3.1-8B-Instruct", "/models/Tiny.gguf"];
const passing = (include: string[], exclude: string[] = []) =>
  names.filter((name) => passesFilter({ include, exclude }, name));

test("a backend's filter includes, then excludes, in any case and with or without a tag", () => {
  assert.deepEqual(passing([], ["*:70B", "*.gguf"]), ["llama3:latest", "meta-llama/Llama-3.1-8B-Instruct"]);
  assert.deepEqual(passing(["llama3:*", "*-instruct"], ["llama3"]), ["llama3:70b", "meta-llama/Llama-3.1-8B-Instruct"]);
  assert.deepEqual(passing(["/models/Tiny.gguf"]), ["/models/Tiny.gguf"]);
});

test("a key's list treats a listed name like the same name in a request", () => {
  const mayUse = matchModels(["meta-llama/Llama-3.1-8B-Instruct"]);
  assert.deepEqual(names.filter(mayUse), ["meta-llama/Llama-3.1-8B-Instruct"]);
  assert.ok(mayUse("meta-llama/llama-3.1-8b-instruct:latest"));
});

test("only an Ollama whose filter passes a model may hold it", () => {
  const filter = { include: [], exclude: ["big"] };
  assert.ok(mayHold({ api: "ollama", filter }, "small"));
  assert.ok(!mayHold({ api: "ollama", filter }, "registry.ollama.ai/library/BIG"));
  assert.ok(!mayHold({ api: "openai" }, "small"));
});
