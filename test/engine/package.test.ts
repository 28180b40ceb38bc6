/** Smoke test of the npm package: it builds, and a program that has only the package deploys all four systems. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { version } from "@quorumkit/schema/internal/version.ts";
import { assertPulled, pushFile } from "../support/artifact-files.ts";
import { requestJson } from "../support/json-request.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { createConsumerProject, installOffline, packKit } from "../support/packed-kit.ts";
import { freePorts } from "../support/ports.ts";

const program = `
import { readFileSync } from "node:fs";
import { SingleNode } from "quorumkit";

const nodes = JSON.parse(readFileSync("nodes.json", "utf8"));
export const addresses = Object.fromEntries(nodes.map((args) => [args.system, new SingleNode(args.name, args).address]));
`;

async function nodeArgs(system: string, options: object = {}): Promise<object> {
  const [port = 0, metricsPort = 0] = await freePorts(2);
  return {
    name: `${system}-${port}`,
    system,
    preset: "development",
    target: { singleNode: { startTimeout: "5m" } },
    api: { port },
    monitoring: { metricsPort },
    ...options,
  };
}

async function post(url: string, body: object, status = 200): Promise<unknown> {
  const response = await requestJson(url, { method: "POST", body, timeout: 60_000 });
  assert.equal(response.status, status, JSON.stringify(response.body));
  return response.body;
}

test("the package builds, and deploys each system from its bundle", async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const ollama = cleanup.use(await MockOllama.start());
  const nodes = [
    await nodeArgs("coordinator"),
    await nodeArgs("ollamamax", { inference: { backends: [{ name: "mock", url: ollama.url }] } }),
    await nodeArgs("grape", { vectors: { dimension: 2 } }),
    await nodeArgs("maif"),
  ];
  const project = await createConsumerProject({
    "package.json": '{ "type": "module" }',
    "Pulumi.yaml": "name: shop\nmain: index.js\nruntime: { name: nodejs, options: { typescript: false } }\n",
    "index.js": program,
    "nodes.json": JSON.stringify(nodes),
  });
  cleanup.defer(project.remove);
  const installed = await installOffline(await packKit(), project);
  assert.equal((await project.run("node", `${installed}/dist/kit/cli/quorumkit.mjs`, "--version")).trim(), version);

  await project.run("pulumi", "stack", "init", "test");
  cleanup.defer(async () => {
    await project.run("pulumi", "destroy", "--yes", "--skip-preview");
  });
  await project.run("pulumi", "up", "--yes", "--skip-preview");
  const output = await project.run("pulumi", "stack", "output", "addresses", "--json");
  const { coordinator, ollamamax, grape, maif } = JSON.parse(output) as Record<string, string>;

  await t.test("Coordinator accepts a task", async () => {
    assert.partialDeepStrictEqual(await post(`${coordinator}/api/v1/tasks`, { type: "report" }, 201), {
      type: "report",
      status: "pending",
    });
  });

  await t.test("OllamaMax forwards a chat to its backend", async () => {
    const chat = { model: "tiny", messages: [{ role: "user", content: "Hello" }], stream: false };
    assert.partialDeepStrictEqual(await post(`${ollamamax}/api/chat`, chat), {
      message: { role: "assistant" },
      eval_count: ollama.behaviour.tokens,
    });
  });

  await t.test("Grape finds the nearest vector", async () => {
    const documents = [
      { id: "north", vector: [0, 1] },
      { id: "east", vector: [1, 0] },
    ];
    await post(`${grape}/api/v1/documents/batch`, { documents });
    assert.partialDeepStrictEqual(await post(`${grape}/api/v1/search`, { vector: [0.9, 0.1], top_k: 1 }), {
      results: [{ id: "east" }],
    });
  });

  await t.test("Grape stores metadata keys with escaped characters unchanged", async () => {
    // Node.js before 24.22.1 parses the second key as the first.
    for (const key of ["\\", "\n"]) {
      const metadata = { page: 1, [key]: 1 };
      await post(`${grape}/api/v1/documents/batch`, { documents: [{ id: "escaped", vector: [1, 1], metadata }] });
      const response = await fetch(`${grape}/api/v1/documents/escaped`);
      assert.equal(await response.text(), JSON.stringify({ id: "escaped", content: null, metadata }));
    }
  });

  await t.test("MAIF returns the bytes that were pushed", async () => {
    await assertPulled(maif ?? "", [await pushFile(maif ?? "", "demo/hello", 1024)]);
  });
});
