/** Tests `models`, `backends`, `drain` and `undrain` against a stub node. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { describe, test, type TestContext } from "node:test";
import { temporaryDirectory } from "../node/testing/in-process-node.ts";
import type { ListedBackend } from "../workloads/inference/commands.ts";
import { main } from "./main.ts";

const token = "admin-token-4f1d0c7be2a95836";
const digest = "a".repeat(64);

/** Runs the command in this process, without colours. */
async function run(...args: string[]) {
  const out: string[] = [];
  const err: string[] = [];
  const code = await main(args, {
    json: args.includes("--json"),
    out: (text) => out.push(text),
    err: (text) => err.push(text),
    style: (_format, text) => text,
  });
  return { code, out: out.join("\n"), err: err.join("\n") };
}

function backend(id: string, more: Partial<ListedBackend> = {}): ListedBackend {
  const [node = "", name = ""] = id.split("/");
  return {
    id,
    node_id: node,
    name,
    url: "http://127.0.0.1:11434",
    via: "node",
    version: "0.9.6",
    healthy: true,
    reason: null,
    draining: false,
    breaker: "closed",
    warmth: 1,
    in_flight: 0,
    load: 0,
    max_concurrent: 4,
    weight: 1,
    latency_ms: 34.6,
    models: [],
    local: false,
    ...more,
  };
}

const fleet = [
  backend("models-1/local", {
    load: 3,
    models: [
      {
        name: "llama3.2:1b",
        digest,
        size: 1_321_098_329,
        loaded: { size_vram: 1e9, expires_at: "2026-01-01T00:00:00Z" },
      },
      { name: "all-minilm:22m", digest, size: 45_960_996, loaded: null },
    ],
  }),
  backend("models-1/gpu", { draining: true, latency_ms: 4.25, via: "direct", url: "http://10.0.0.7:11434" }),
  backend("models-2/local", {
    healthy: false,
    breaker: "open",
    version: null,
    latency_ms: null,
    reason: "connection refused",
  }),
];

/** Keyed by method and path. */
type StubResponses = Readonly<Record<string, { status?: number; body: unknown }>>;

/** Starts a stub node and writes its config file. */
async function startStubNode(t: TestContext, responses: StubResponses) {
  const requested: { call: string; authorization: string | undefined }[] = [];
  const server = createServer((request: IncomingMessage, response) => {
    const call = `${request.method ?? ""} ${request.url ?? ""}`;
    requested.push({ call, authorization: request.headers.authorization });
    const { status = 200, body } = responses[call] ?? { status: 404, body: { detail: `no route ${call}` } };
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const file = join(await temporaryDirectory(t), "node.yaml");
  await writeFile(
    file,
    `system: ollamamax\nnode: { id: models-1 }\napi: { port: ${port} }\nsecurity: { admin_token: ${token} }\n`,
  );
  return { file, asked: requested };
}

const listed: StubResponses = { "GET /api/v1/inference/backends": { body: { backends: fleet } } };

test("backends prints a table, or the API's document with --json", async (t) => {
  const { file, asked: requested } = await startStubNode(t, listed);
  const { code, out, err } = await run("backends", "--config", file);
  assert.deepEqual([code, err], [0, ""]);
  assert.deepEqual(out.split("\n"), [
    "BACKEND         STATE    BREAKER  LOAD  LATENCY  MODELS  LOADED  OLLAMA  REACHED                REASON",
    "models-1/local  healthy  closed    3/4    35 ms       2       1  0.9.6   through models-1",
    "models-1/gpu    drained  closed    0/4   4.3 ms       0       0  0.9.6   http://10.0.0.7:11434",
    "models-2/local  down     open      0/4        -       0       0  -       through models-2       connection refused",
    "",
    "3 model servers, 2 healthy",
  ]);
  const json = await run("backends", "--config", file, "--json");
  assert.deepEqual(JSON.parse(json.out), { ok: true, backends: fleet });
  assert.deepEqual(new Set(requested.map(({ authorization }) => authorization)), new Set([`Bearer ${token}`]));
});

test("models shows the locations of copies and which are loaded, outdated or missing", async (t) => {
  const copy = (id: string, loaded: boolean, of = digest) => ({
    backend: id,
    node_id: id.split("/")[0] ?? "",
    loaded,
    digest: of,
  });
  const models = [
    {
      name: "all-minilm:22m",
      digest,
      size: 45_960_996,
      details: {},
      copies: [copy("models-1/local", false), copy("models-2/local", true)],
      wanted_copies: 2,
    },
    {
      name: "llama3.2:1b",
      digest,
      size: 1_321_098_329,
      details: {},
      copies: [copy("models-1/local", false, "b".repeat(64))],
      wanted_copies: 2,
    },
    { name: "gone\u001b[31m:latest", digest, size: 512, details: {}, copies: [], wanted_copies: 1 },
  ];
  const { file } = await startStubNode(t, { "GET /api/v1/inference/models": { body: { models } } });
  const { code, out } = await run("models", "-c", file);
  assert.equal(code, 0);
  assert.deepEqual(out.split("\n"), [
    "MODEL               SIZE  COPIES  LOADED  WHERE",
    "all-minilm:22m  43.8 MiB     2/2       1  models-1/local, models-2/local*",
    "llama3.2:1b      1.2 GiB     1/2       0  models-1/local (different version)",
    "gone:latest        512 B     0/1       0  -",
    "",
    "3 models, 2 with fewer copies than desired; * is loaded",
  ]);
  assert.deepEqual(JSON.parse((await run("models", "-c", file, "--json")).out), { ok: true, models });
});

test("prints a message for an empty list", async (t) => {
  const { file } = await startStubNode(t, {
    "GET /api/v1/inference/backends": { body: { backends: [] } },
    "GET /api/v1/inference/models": { body: { models: [] } },
  });
  assert.match((await run("backends", "-c", file)).out, /^the cluster has no model server; set inference\.backends/);
  assert.match(
    (await run("models", "-c", file)).out,
    /^no model server has a model; to pull one, run `ollama pull NAME`/,
  );
  const drain = await run("drain", "models-1", "-c", file);
  assert.deepEqual([drain.code, drain.err], [1, "quorumkit-node: the cluster has no model server"]);
});

describe("drain", () => {
  const done = (id: string, draining: boolean) => ({ body: { id, draining } });

  test("drains one model server or all of a node's", async (t) => {
    const { file, asked: requested } = await startStubNode(t, {
      ...listed,
      "POST /api/v1/inference/backends/models-1/local/drain": done("models-1/local", true),
      "POST /api/v1/inference/backends/models-1/gpu/drain": done("models-1/gpu", true),
      "POST /api/v1/inference/backends/models-1/gpu/undrain": done("models-1/gpu", false),
    });
    const one = await run("drain", "models-1/local", "--config", file);
    assert.deepEqual(one, {
      code: 0,
      out: "models-1/local receives no new requests; it still has 3 requests in flight",
      err: "",
    });
    const all = await run("drain", "models-1", "--config", file, "--json");
    assert.deepEqual(JSON.parse(all.out), {
      ok: true,
      backends: [
        { id: "models-1/local", draining: true, load: 3 },
        { id: "models-1/gpu", draining: true, load: 0 },
      ],
    });
    const back = await run("undrain", "models-1/gpu", "--config", file);
    assert.equal(back.out, "models-1/gpu receives requests again");
    assert.deepEqual(
      requested.map(({ call }) => call).filter((call) => call.startsWith("POST")),
      [
        "POST /api/v1/inference/backends/models-1/local/drain",
        "POST /api/v1/inference/backends/models-1/local/drain",
        "POST /api/v1/inference/backends/models-1/gpu/drain",
        "POST /api/v1/inference/backends/models-1/gpu/undrain",
      ],
    );
  });

  test("suggests the closest match for an unknown name and changes nothing", async (t) => {
    const { file, asked: requested } = await startStubNode(t, listed);
    const near = await run("drain", "models-1/locla", "--config", file);
    assert.deepEqual(near, {
      code: 1,
      out: "",
      err: 'quorumkit-node: no model server or node is named "models-1/locla"; did you mean models-1/local?',
    });
    const far = await run("undrain", "something-else", "--config", file, "--json");
    assert.equal(far.code, 1);
    const { error, known } = JSON.parse(far.out) as { error: string; known: string[] };
    assert.match(error, /; the model servers are models-1\/local, models-1\/gpu, models-2\/local$/);
    assert.deepEqual(known, ["models-1/local", "models-1/gpu", "models-2/local", "models-1", "models-2"]);
    assert.ok(requested.every(({ call }) => call.startsWith("GET ")));
  });

  test("can be undone for a removed model server, and reports a name that the node does not know", async (t) => {
    const { file } = await startStubNode(t, {
      ...listed,
      "POST /api/v1/inference/backends/models-9/local/undrain": done("models-9/local", false),
      "POST /api/v1/inference/backends/models-1/locla/undrain": {
        status: 404,
        body: { detail: "there is no model server models-1/locla; did you mean models-1/local?" },
      },
    });
    const gone = await run("undrain", "models-9/local", "--config", file);
    assert.deepEqual([gone.code, gone.out], [0, "models-9/local is no longer drained, but it is not in the cluster"]);
    const wrong = await run("undrain", "models-1/locla", "--config", file);
    assert.deepEqual(
      [wrong.code, wrong.err],
      [1, "quorumkit-node: there is no model server models-1/locla; did you mean models-1/local?"],
    );
  });

  test("reports the node's rejection and the drains already completed", async (t) => {
    const { file } = await startStubNode(t, {
      ...listed,
      "POST /api/v1/inference/backends/models-1/local/drain": done("models-1/local", true),
      "POST /api/v1/inference/backends/models-1/gpu/drain": {
        status: 503,
        body: { code: "no-quorum", detail: "the cluster has no quorum" },
      },
    });
    const { code, err } = await run("drain", "models-1", "--config", file);
    assert.equal(code, 1);
    assert.equal(err, "quorumkit-node: models-1/gpu: the cluster has no quorum (already done: models-1/local)");
  });
});

describe("the commands report a clear error if", () => {
  test("the node belongs to a different system", async (t) => {
    const file = join(await temporaryDirectory(t), "node.yaml");
    await writeFile(file, "system: coordinator\nnode: { id: orders-1 }\n");
    for (const args of [["models"], ["backends"], ["drain", "orders-1"], ["undrain", "orders-1"]]) {
      const { code, err } = await run(...args, "--config", file);
      assert.equal(code, 1);
      assert.equal(
        err,
        "quorumkit-node: orders-1 runs the system coordinator with the workload tasks: only nodes of the system ollamamax have model servers",
      );
    }
  });

  test("no node responds", async (t) => {
    const file = join(await temporaryDirectory(t), "node.yaml");
    await writeFile(file, "system: ollamamax\nnode: { id: models-1 }\napi: { port: 1 }\n");
    const { code, err } = await run("models", "--config", file);
    assert.equal(code, 1);
    assert.match(err, /cannot reach the node at http:\/\/127\.0\.0\.1:1: connection refused; is the node running\?$/);
  });

  test("the credential is rejected or the response is from a different version", async (t) => {
    const { file } = await startStubNode(t, {
      "GET /api/v1/inference/backends": { status: 401, body: { detail: "unknown credential" } },
      "GET /api/v1/inference/models": { body: { models: [{ name: 7 }] } },
    });
    assert.equal((await run("backends", "--config", file)).err, "quorumkit-node: unknown credential");
    const { code, err } = await run("models", "--config", file);
    assert.equal(code, 1);
    assert.match(
      err,
      /is not in the format that this version expects \(models\.0\.name\); check that the node and the CLI have the same version$/,
    );
  });

  test("the config file is invalid", async (t) => {
    const file = join(await temporaryDirectory(t), "node.yaml");
    await writeFile(file, "system: ollamamax\nnode: { id: models-1 }\napi: { prot: 1 }\n");
    const { code, err } = await run("backends", "--config", file);
    assert.equal(code, 78);
    assert.match(err, /api\.prot/);
  });
});
