/** Runs examples/rag and the commands of its README, with the packed package and real Ollama servers. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { test } from "node:test";
import { readShellBlocks } from "../support/markdown.ts";
import { waitForCopies } from "../support/model-cluster.ts";
import { tinyModelFile } from "../support/ollama/tiny-model.ts";
import { packKit } from "../support/packed-kit.ts";
import { freePortBlock, freePorts } from "../support/ports.ts";
import { provideOllama } from "../support/toolchain.ts";
import { copyExample, freeNodePorts } from "./example-kit.ts";

test("Grape embeds documents through OllamaMax, with a model from MAIF", async () => {
  const [, deploy = "", use = ""] = readShellBlocks("examples/rag/README.md");
  const clusterPorts = await freeNodePorts({ etcd: true });
  const ports = [...(await freePorts(4)), await freePortBlock(1, 10, 3)];
  const withFreePorts = (program: string): string =>
    program
      .replace(/\b(8200|8201|8400|8401|11500)\b(?= \})/g, () => String(ports.shift()))
      .replace('system: "ollamamax",', `$& ${clusterPorts},`);
  await using example = await copyExample("rag", await packKit(), withFreePorts);
  const { project } = example;
  project.env["PATH"] = [dirname(await provideOllama()), project.env["PATH"]].join(delimiter);
  await writeFile(join(project.directory, "model.gguf"), tinyModelFile());

  await project.run("bash", "-ec", deploy);
  assert.match(await project.run("bash", "-ec", use), /"written":2.*"id":"(bread|raft)"/s);

  const outputs = await project.run("pulumi", "stack", "output", "--json");
  const { gateway, search, model } = JSON.parse(outputs) as Record<"gateway" | "search" | "model", string>;
  await waitForCopies(gateway, model, 2);
  // The test model has random weights, so only the same text is certain to be nearest.
  for (const [id, query] of [
    ["raft", "Raft elects a leader by majority vote"],
    ["bread", "Sourdough rises overnight"],
  ]) {
    const body = JSON.stringify({ query, mode: "vector", top_k: 2 });
    const response = await fetch(`${search}/api/v1/search`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body,
    });
    const { results } = (await response.json()) as { results: { id: string; score: number }[] };
    assert.deepEqual(
      results.filter(({ score }) => score > 0.999).map((result) => result.id),
      [id],
    );
  }
});
