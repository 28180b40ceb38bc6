/** Other people's clients against the Qdrant API: on one node, and on three members behind the load balancer. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { readClusterSpec } from "@quorumkit/schema";
import { writeTestCertificate } from "../../node-runtime/tls/testing/certificates.ts";
import { seededVector, VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { startBalancer } from "../support/balancer.ts";
import { run, tryRun } from "../support/command.ts";
import { findCodeBlock, matchesOutput, readSteps } from "../support/markdown.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { freePorts } from "../support/ports.ts";
import { testSeed } from "../support/random.ts";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { GrapeCluster } from "../vectors/grape-cluster.ts";
import { python } from "./python.ts";

const key = "the-key-of-the-qdrant-clients-0123456789";
const notesKey = "the-key-of-the-collection-notes-0123456789";
const apiKeys = [
  { name: "app", key, permissions: ["writer"] },
  { name: "notes-app", key: notesKey, permissions: ["writer"], collections: ["notes"] },
];
const security = { auth: { enabled: true }, api_keys: apiKeys };

async function testClients(
  t: TestContext,
  url: string,
  engine: "usearch" | "weaviate",
  certificate?: string,
): Promise<void> {
  const ollama = await MockOllama.start({ models: [{ name: "all-minilm:latest" }] });
  t.after(() => ollama.refuse());
  const env = {
    PATH: process.env["PATH"],
    HOME: folderFor(t),
    PYTHONPYCACHEPREFIX: join(python, "../../bytecode"),
    HAYSTACK_TELEMETRY_ENABLED: "false",
    MEM0_TELEMETRY: "false",
    OLLAMA_HOST: ollama.url,
    QDRANT_URL: url,
    QDRANT_API_KEY: key,
    ...(certificate && { SSL_CERT_FILE: certificate, NODE_EXTRA_CA_CERTS: certificate, CURL_CA_BUNDLE: certificate }),
  };
  const options = { cwd: import.meta.dirname, env, timeout: 1_200_000 };

  await t.test("the examples of docs/grape.md", async () => {
    const program = findCodeBlock("grape", "python");
    const limited = { ...options, env: { ...env, QDRANT_API_KEY: notesKey } };
    const { code, stdout, stderr } = await tryRun(python, ["-c", program], limited);
    assert.equal(code, 0, stderr);
    assert.equal(stdout, "Sourdough rises overnight\n");
    assert.doesNotMatch(stderr, /version/);
    const step = readSteps("docs/grape.md").find(({ heading }) => heading === "LangChain with Grape");
    const output = await run("bash", ["-e", "-o", "pipefail", "-c", step?.commands ?? "false"], limited);
    assert.ok(matchesOutput(step?.output ?? "", output), output);
  });
  const hybrid = engine === "usearch" ? ["hybrid_start.py"] : [];
  for (const program of ["langchain_start.py", "llamaindex_start.py", "mem0_start.py", ...hybrid]) {
    await t.test(`${program} prints the same as with :memory:`, async () => {
      const expected = await run(python, [program, engine], { ...options, env: { ...env, QDRANT_URL: ":memory:" } });
      assert.match(expected, /Raft elects a leader/);
      assert.equal(await run(python, [program, engine], options), expected);
    });
  }
  await t.test("LangChain.js", async () => {
    await run(process.execPath, ["langchain-start.ts"], options);
  });
  await t.test("the requests of AnythingLLM, Dify and n8n", async () => {
    await run(process.execPath, ["applications.ts"], options);
  });
  await t.test("Haystack's document store tests", async () => {
    const report = await run(python, ["-m", "pytest", "-q", "-p", "no:cacheprovider", "haystack_suite.py"], options);
    assert.match(report, /\b74 passed, 9 skipped/);
  });
  await t.test("random operations have the same results as with :memory:", async (step) => {
    step.diagnostic(await run(python, ["differential.py", String(testSeed), "6", "150", engine], options));
  });
}

/** Bodies and responses that exceed every buffer and default limit. */
async function testLargeCollection(client: VectorClient): Promise<void> {
  const path = "/collections/large/points";
  const ids = Array.from({ length: 9_000 }, () => randomUUID()).sort();
  await client.sendQdrant("PUT", "/collections/large", { vectors: { size: 8, distance: "Dot" } });
  for (let first = 0; first < ids.length; first += 1_500) {
    const points = ids.slice(first, first + 1_500).map((id, at) => ({
      id,
      vector: seededVector(first + at, 8),
      payload: { text: "-".repeat(8_000), tags: first + at === 8_765 ? [] : ["a"] },
    }));
    assert.equal((await client.sendQdrant("PUT", path, { points })).status, 200);
  }
  const post = async (suffix: string, body: object) => {
    const response = await client.sendQdrant("POST", `${path}/${suffix}`, body);
    assert.equal(response.status, 200, JSON.stringify(response.body["status"]));
    const { points, next_page_offset: next } = response.body["result"] as {
      points: { id: string }[];
      next_page_offset?: unknown;
    };
    return { ids: points.map(({ id }) => id), next };
  };
  const head = await post("scroll", { limit: 100 });
  const rest = await post("scroll", { limit: 999_999_999, offset: head.next });
  assert.deepEqual([[...head.ids, ...rest.ids], rest.next], [ids, null]);
  const filter = { must: [{ is_empty: { key: "tags" } }] };
  assert.deepEqual((await post("scroll", { filter })).ids, [ids[8_765]]);
  assert.deepEqual((await post("query", { query: seededVector(1, 8), filter })).ids, [ids[8_765]]);
}

test("on one node", async (t) => {
  const setup = await createNodeSetup({ system: "grape", security });
  await spawnNode(setup);
  t.after(setup.remove);
  await testClients(t, setup.url, "usearch");
  await t.test("a large collection", () => testLargeCollection(new VectorClient(setup.url, key)));
});

test("the script of docs/grape.md copies a collection from a node that stands in for Qdrant", async (t) => {
  const start = async () => {
    const setup = await createNodeSetup({ system: "grape", security });
    await spawnNode(setup);
    t.after(setup.remove);
    return { url: setup.url, client: new VectorClient(setup.url, key) };
  };
  const source = await start();
  const target = await start();
  const points = Array.from({ length: 250 }, (_, at) => ({
    id: at % 2 === 0 ? at : randomUUID(),
    vector: { text: seededVector(at, 8) },
    payload: { page_content: `page ${at}`, metadata: { at } },
  }));
  await source.client.sendQdrant("PUT", "/collections/notes", { vectors: { text: { size: 8, distance: "Dot" } } });
  await source.client.sendQdrant("PUT", "/collections/notes/points", { points });
  const env = {
    PYTHONPYCACHEPREFIX: join(python, "../../bytecode"),
    SOURCE_URL: source.url,
    SOURCE_API_KEY: key,
    QDRANT_URL: target.url,
    QDRANT_API_KEY: notesKey,
  };
  const copy = () => run(python, ["-c", findCodeBlock("grape", "python", "SOURCE_URL"), "notes"], { env });
  assert.equal(await copy(), "250 of 250 points\n");
  assert.equal(await copy(), "250 of 250 points\n", "it can run again");
  const readAll = async ({ client }: typeof source) =>
    (await client.sendQdrant("POST", "/collections/notes/points/scroll", { limit: 300, with_vector: true })).body[
      "result"
    ];
  assert.deepEqual(await readAll(target), await readAll(source));
});

test("on three members with Weaviate, through the load balancer with TLS", async (t) => {
  const { running } = await GrapeCluster.start(t, 3, { security });
  const [http = 0, https = 0, status = 0, metrics = 0, requests = 0] = await freePorts(5);
  const { certFile, keyFile } = await writeTestCertificate(folderFor(t));
  const tls = { enabled: true, cert_file: certFile, key_file: keyFile };
  const { value: spec, errors } = readClusterSpec({
    name: "test",
    system: "grape",
    members: 3,
    load_balancer: { http_port: http, https_port: https, tls, redirect_http: false },
  });
  assert.ok(spec, JSON.stringify(errors));
  const balancer = await startBalancer(t, spec, running.cluster.members, { status, metrics, requests });
  await testClients(t, `https://localhost:${https}`, "weaviate", certFile);
  await t.test("a large collection", () => testLargeCollection(new VectorClient(balancer.url, key)));
});
