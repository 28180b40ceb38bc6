/** The quick starts that run local processes, exactly as they are written. */
import assert from "node:assert/strict";
import { dirname } from "node:path";
import { test, type TestContext } from "node:test";
import { matchesOutput, parseSteps } from "../support/markdown.ts";
import { startOllama } from "../support/ollama/ollama.ts";
import { provideTinyModel } from "../support/ollama/tiny-model.ts";
import { type PageOptions, runPage } from "../support/quickstart.ts";
import { folderFor } from "../support/temporary.ts";
import { ensureOras, provideOllama } from "../support/toolchain.ts";

function runQuickStart(t: TestContext, name: string, stack: string, options: PageOptions = {}): Promise<void> {
  return runPage(t, `docs/quickstart/${name}.md`, { tearDown: `npm run stop -- --stack ${stack}`, ...options });
}

/** Provides the prerequisite "Ollama with a model". Tests reach no registry, so the model is a tiny one with random weights. */
async function withOllama(t: TestContext, model: string): Promise<PageOptions> {
  const folder = folderFor(t);
  const ollama = await startOllama({ modelsDirectory: folder });
  await provideTinyModel(ollama.url, model).finally(ollama.stop);
  return {
    path: [dirname(await provideOllama())],
    setUp: `HOME='${folder}' OLLAMA_MODELS='${folder}' OLLAMA_HOST=127.0.0.1:11434 OLLAMA_NO_CLOUD=1 ollama serve &
      curl -fsS --retry 30 --retry-delay 1 --retry-connrefused 127.0.0.1:11434/api/version`,
  };
}

test("an output block belongs to the commands directly before it", () => {
  const page =
    "# A\n```sh\n# one\n```\nPrints:\n```text\n1\n```\n1. Run:\n   ```sh\n   two\n   ```\n## B\n```json\n2\n```\n";
  assert.deepEqual(parseSteps(page), [
    { heading: "A", commands: "# one\n", output: "1\n" },
    { heading: "A", commands: "two\n" },
  ]);
});

test("the output must match in full, except for whitespace and ellipses", () => {
  assert.ok(matchesOutput('{ "id": "...", "tags": ["a"] }', '{"id":"7",\n"tags":["a"]}\n'));
  for (const actual of ["", "1x5", "1.5 and more", "first 1.5"]) assert.ok(!matchesOutput("1.5", actual), actual);
});

test("single node: a key survives a restart", (t) => runQuickStart(t, "single-node", "dev"));

test("coordinator: a task is submitted, claimed and completed", (t) => runQuickStart(t, "coordinator", "dev"));

test("ollamamax: a model responds through both APIs", async (t) => {
  await runQuickStart(t, "ollamamax", "ollamamax-development", await withOllama(t, "llama3.2:1b"));
});

test("grape: documents are embedded and found", async (t) => {
  await runQuickStart(t, "grape", "grape-semantic", await withOllama(t, "all-minilm"));
});

test("maif: a file is pushed with curl, and pulled with curl and oras", async (t) => {
  await runQuickStart(t, "maif", "maif-dev", { path: [dirname(await ensureOras())] });
});
