/** Runs examples/rag and the commands of its README, with the packed package, real Ollama servers and LangChain. */
import assert from "node:assert/strict";
import { readdir, rm, symlink } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { test } from "node:test";
import { VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { readShellBlocks } from "../support/markdown.ts";
import { waitForCopies } from "../support/model-cluster.ts";
import { startOllama } from "../support/ollama/ollama.ts";
import { provideTinyModel } from "../support/ollama/tiny-model.ts";
import { packKit } from "../support/packed-kit.ts";
import { freePortBlock, freePorts } from "../support/ports.ts";
import { provideOllama, providePython } from "../support/toolchain.ts";
import { copyExample, freeNodePorts } from "./example-kit.ts";

type Outputs = Record<"registry" | "gateway" | "search" | "chatModel" | "gatewayKey" | "searchKey", string>;

test("LangChain answers a question about the docs, with vectors in Grape and models from MAIF", async (t) => {
  const [, deploy = "", use = ""] = readShellBlocks("examples/rag/README.md");
  const clusterPorts = await freeNodePorts({ etcd: true });
  const ports = [...(await freePorts(4)), await freePortBlock(1, 10, 3)];
  const withFreePorts = (program: string): string =>
    program
      .replace(/\b(8200|8201|8400|8401|11500)\b(?= \})/g, () => String(ports.shift()))
      .replace('system: "ollamamax",', `$& ${clusterPorts},`);
  await using example = await copyExample("rag", await packKit(), withFreePorts);
  const { project } = example;

  // The README's prerequisites, with test models and pinned packages instead of downloads.
  const ollama = await startOllama();
  t.after(() => ollama.stop());
  await provideTinyModel(ollama.url, "all-minilm", { seed: 1 });
  await provideTinyModel(ollama.url, "llama3.2", { seed: 2 });
  project.env["OLLAMA_HOST"] = ollama.url;
  project.env["PATH"] = [dirname(await provideOllama()), project.env["PATH"]].join(delimiter);
  const python = await providePython(join(import.meta.dirname, "rag-requirements.txt"));
  await symlink(dirname(dirname(python)), join(project.directory, ".venv"));
  await project.run(python, "-m", "pip", "install", "--dry-run", "--no-index", "--requirement", "requirements.txt");
  // Embedding all pages would take minutes.
  const docs = join(project.directory, "node_modules", "quorumkit", "docs");
  for (const page of await readdir(docs)) {
    if (!["glossary.md", "security.md"].includes(page)) await rm(join(docs, page), { recursive: true });
  }

  await project.run("bash", "-ec", deploy);
  const printed = await project.run("bash", "-ec", use);
  assert.match(printed, /^Indexed \d+ chunks of 2 pages\.\n.+\n\nSources: [\w-]+\.md/s);

  const outputs = await project.run("pulumi", "stack", "output", "--json", "--show-secrets");
  const { registry, gateway, search, chatModel, gatewayKey, searchKey } = JSON.parse(outputs) as Outputs;
  for (const url of [`${registry}/api/v1/artifacts`, `${gateway}/api/tags`, `${search}/collections`]) {
    assert.equal((await fetch(url)).status, 401, url);
  }
  const headers = { authorization: `Bearer ${gatewayKey}` };
  await waitForCopies(gateway, chatModel, 2, headers);
  const shown = await fetch(`${gateway}/api/show`, {
    method: "POST",
    headers,
    body: JSON.stringify({ model: chatModel }),
  });
  assert.match(((await shown.json()) as { template: string }).template, /range \.Messages/);

  // The test model has random weights, so only the same text is certain to be nearest.
  const scrolled = await fetch(`${search}/collections/quorumkit-docs/points/scroll`, {
    method: "POST",
    headers: { "api-key": searchKey, "content-type": "application/json" },
    body: JSON.stringify({ limit: 1, filter: { must: [{ key: "metadata.source", match: { value: "glossary.md" } }] } }),
  });
  const { result } = (await scrolled.json()) as { result: { points: { payload: { page_content: string } }[] } };
  const text = result.points[0]?.payload.page_content ?? assert.fail("glossary.md was not indexed");
  assert.match(await project.run(python, "rag.py", "ask", text), /\nSources: glossary\.md/);

  // Grape embeds native documents through OllamaMax, with a generated key.
  const client = new VectorClient(search, searchKey);
  await client.post("documents/batch", { documents: ["raft", "bread"].map((id) => ({ id, content: `about ${id}` })) });
  assert.deepEqual(await client.searchIds({ query: "about bread", mode: "vector", top_k: 1 }), ["bread"]);
});
