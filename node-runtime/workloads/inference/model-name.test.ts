import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseModelName, getRegistry, withTag } from "./model-name.ts";

describe("model names", () => {
  it("get the default tag, and lose the default registry and namespace", () => {
    for (const [given, wanted] of [
      ["llama3", "llama3:latest"],
      ["llama3.2:1b", "llama3.2:1b"],
      ["library/llama3", "llama3:latest"],
      ["registry.ollama.ai/library/llama3:8b", "llama3:8b"],
      ["https://registry.ollama.ai/library/llama3", "llama3:latest"],
      ["owner/model", "owner/model:latest"],
      ["hf.co/owner/model:Q4_K_M", "hf.co/owner/model:Q4_K_M"],
      ["localhost:5000/owner/model", "localhost:5000/owner/model:latest"],
    ] as const) {
      assert.equal(withTag(given), wanted, given);
      assert.equal(withTag(withTag(given)), wanted, `${given}, twice`);
    }
  });

  it("identify their registry", () => {
    assert.equal(getRegistry("llama3"), "registry.ollama.ai");
    assert.equal(getRegistry("owner/llama3"), "registry.ollama.ai");
    assert.equal(getRegistry("HF.co/owner/model:Q4"), "hf.co");
    assert.equal(getRegistry("http://10.0.0.1:5000/owner/model"), "10.0.0.1:5000");
    assert.equal(getRegistry("file:///etc/passwd"), undefined);
  });

  it("are rejected if Ollama would reject them", () => {
    for (const bad of ["", ":", "a:", "a b", "-a", "a//b", "a/b.c/d", "../x", "h/n/m:t/u", "m".repeat(81), "a@b"]) {
      assert.equal(parseModelName(bad), undefined, bad);
    }
    assert.deepEqual(parseModelName("h:1/n/m:t"), { host: "h:1", namespace: "n", model: "m", tag: "t" });
  });
});
