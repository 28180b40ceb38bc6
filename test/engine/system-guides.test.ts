/** The tasks of docs/grape.md and docs/backends.md, on the stacks of this repository. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { tinyModelFile } from "../support/ollama/tiny-model.ts";
import { type PageOptions, runPage } from "../support/quickstart.ts";
import { folderFor } from "../support/temporary.ts";
import { findCodeBlock } from "../support/markdown.ts";
import { provideLlamaServer } from "../support/toolchain.ts";

/** Starts a stack, adds the page's first `yaml` block to its stack file, and runs the commands under the headings. */
function runTasks(t: TestContext, page: string, headings: string[], stack: string, options: PageOptions = {}) {
  const block = findCodeBlock(page, "yaml");
  const file = join(folderFor(t), "options.yaml");
  writeFileSync(file, block.replaceAll(/^(?=.)/gm, "    ").replace("gpu-1", "127.0.0.1"));
  return runPage(t, `docs/${page}.md`, {
    filter: ({ heading }) => headings.includes(heading),
    env: { PULUMI_SKIP_CONFIRMATIONS: "true", ...options.env },
    setUp: `${options.setUp ?? ""}
      pulumi() { npx pulumi "$@"; }
      npm start -- --stack ${stack}
      pulumi stack select ${stack}
      sed -i '/quorumkit:cluster:/r ${file}' stacks/Pulumi.${stack}.yaml`,
    tearDown: `npm run stop -- --stack ${stack}`,
  });
}

test("grape: documents are found, and a key for one collection is refused for another", (t) =>
  runTasks(t, "grape", ["Add and search documents", "Key for one collection"], "grape-dev"));

test("ollamamax: an OpenAI-compatible server with a key is added to a running gateway", async (t) => {
  const model = join(folderFor(t), "tiny.gguf");
  writeFileSync(model, tinyModelFile());
  // vLLM needs a real model, so llama.cpp's server takes its place. The grammar keeps random weights from producing invalid UTF-8.
  await runTasks(t, "backends", ["Add vLLM"], "ollamamax-development", {
    env: { VLLM_API_KEY: "the-key-of-the-model-server" },
    setUp: `'${await provideLlamaServer()}' --model '${model}' --alias meta-llama/Llama-3.1-8B-Instruct --api-key "$VLLM_API_KEY" \\
      --host 127.0.0.1 --port 8000 --threads 1 --grammar 'root ::= [a-z]{20}' &`,
  });
});
