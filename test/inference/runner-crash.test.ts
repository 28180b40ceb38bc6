/** A managed Ollama whose model runner crashes on a corrupted model. The operator must be able to read the cause. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { provideTinyModel } from "../support/ollama/tiny-model.ts";
import { freePorts } from "../support/ports.ts";
import { provideOllama } from "../support/toolchain.ts";
import { Gateway } from "./gateway.ts";

const corruptions = [
  {
    // Ollama's own engine panics, and its response says only "check ollama server logs".
    model: "panics",
    extraMetadata: { "general.architecture": { type: "string", value: "gemma3" } },
    cause: "runtime error: index out of range",
  },
  {
    model: "incomplete",
    extraMetadata: { "llama.block_count": { type: "uint32", value: 3 } },
    cause: "missing tensor 'blk.2.attn_norm.weight'",
  },
] as const;

test("the cause of a runner's crash is in the node's log and in the backend's reason", async (t) => {
  const [port = 0] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const inference = { model_server: { managed: true, port, binary: await provideOllama() } };
  const gateway = await Gateway.start(t, { mocks: {}, servers: { local: url }, inference });
  try {
    for (const { model, extraMetadata } of corruptions) await provideTinyModel(url, model, { extraMetadata });
    for (const { model, cause } of corruptions) {
      assert.equal((await gateway.generate(model, {}, "a private prompt")).status, 502);
      const { reason } = await gateway.waitForBackend(
        `reports the crash of ${model}`,
        "node-1/local",
        (backend) => backend.reason?.split("it logged a crash at ")[1]?.includes(cause) === true,
      );
      assert.match(reason ?? "", new RegExp(`it cannot load ${model}:latest`));
      assert.doesNotMatch(reason ?? "", /127\.0\.0\.1|\/blobs\//);
      const errors = gateway.node.records.filter(({ level }) => level === "error").map(({ msg }) => String(msg));
      assert.ok(
        errors.some((message) => message.includes(cause)),
        errors.join("\n"),
      );
    }
    assert.doesNotMatch(JSON.stringify(gateway.node.records), /a private prompt/);
  } finally {
    // Ollama would outlive a killed node.
    gateway.node.process.kill("SIGTERM");
    await gateway.node.ended;
  }
});
