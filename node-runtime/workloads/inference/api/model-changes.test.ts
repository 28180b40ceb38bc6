/** Tests model changes on a full node, whose backends are stubs that keep models and blobs. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { startTestNode } from "../../../node/testing/in-process-node.ts";
import { getErrorMessage, json, lines, post, startStubBackend, type StubHandler } from "../testing/gateway.ts";

const blob = `sha256:${"1".repeat(64)}`;

/** Starts a stub. The content of a model is a string, which is also its response. */
async function startOllama(t: TestContext, initial: Readonly<Record<string, string>>) {
  let writes = 0;
  const models = new Map<string, { content: string; modified_at: string }>();
  const blobs = new Set<string>();
  const faults: Record<string, StubHandler | undefined> = {};
  // Its clock runs backwards, so no test passes because of modification times.
  const put = (name: string, content: string): void => {
    models.set(name, { content, modified_at: new Date(Date.UTC(2040, 0, 1) - (writes += 1_000)).toISOString() });
  };
  for (const [name, content] of Object.entries(initial)) put(name, content);
  const respond = (method: string, url: string, text: string): StubHandler => {
    if (url === "/api/ps") return json({ models: [] });
    if (url === "/api/tags") {
      return json({
        models: [...models].map(([name, { content, modified_at }]) => ({ name, digest: content, modified_at })),
      });
    }
    if (url === "/v1/models") return json({ data: [...models.keys()].map((id) => ({ id })) });
    if (url.startsWith("/v1/")) return json({}, 400);
    if (method === "HEAD") return json({}, blobs.has(url) ? 200 : 404);
    if (url.startsWith("/api/blobs/")) return json(blobs.add(url).size, 201);
    const body = JSON.parse(text) as Partial<Record<"model" | "source" | "destination" | "system", string>>;
    const { model = "", source = "", destination = "", system = "" } = body;
    if (url === "/api/generate")
      return json({ response: models.get(model)?.content, done: true }, models.has(model) ? 200 : 404);
    if (url === "/api/show") return json({ model });
    if (url === "/api/delete") return json({}, models.delete(model) ? 200 : 404);
    if (url === "/api/copy") put(destination, models.get(source)?.content ?? "");
    else put(model, url === "/api/pull" ? "pulled" : `${system} in ${stub.url}`);
    return lines({ status: "working" }, { status: "success" });
  };
  const stub = await startStubBackend(t, (request, response) => {
    (faults[request.url] ?? respond(request.method, request.url, request.body))(request, response);
  });
  const count = (path: string): number => stub.seen.filter(({ url }) => url === path).length;
  const content = (name: string): string | undefined => models.get(name)?.content.replace(/ in .*/, "");
  return { url: stub.url, blobs, faults, put, count, content };
}

async function prepare(t: TestContext, initial: readonly Record<string, string>[], options: object[] = [], extra = {}) {
  const servers = await Promise.all(initial.map((models) => startOllama(t, models)));
  const backends = servers.map(({ url }, index) => ({ name: "abcd"[index], url, ...options[index] }));
  const inference = { backends, scheduling: "round_robin", breaker: { slow_start: "0s" }, ...extra };
  const node = await startTestNode(t, { system: "ollamamax", node: { id: "n" }, inference });
  const get = async (path: string): Promise<string> => (await fetch(`${node.url}/api/v1/inference/${path}`)).text();
  while ((await get("backends")).includes('"healthy":false')) await delay(5);
  /** Returns the distinct responses of one round over the backends. */
  const served = async (model: string): Promise<string[]> => {
    const responses: string[] = [];
    while (responses.length < servers.length) {
      const { status, text } = await post(node, "/api/generate", { model, prompt: "a", stream: false });
      responses.push(status === 200 ? (JSON.parse(text) as { response: string }).response : String(status));
    }
    return [...new Set(responses)];
  };
  const remove = async (model: string): Promise<Response> =>
    fetch(`${node.url}/api/delete`, { method: "DELETE", body: JSON.stringify({ model }) });
  const contents = (model: string): (string | undefined)[] => servers.map(({ content }) => content(model));
  const at = (index: number) => servers[index] ?? assert.fail();
  return { node, servers, at, get, served, remove, contents };
}

const old = { "bot:1": "old" };
const update = { model: "bot:1", from: "bot:1", system: "new" };

test("create reaches every holder, even a drained one, and all resulting digests are served", async (t) => {
  const { node, served, contents } = await prepare(t, [old, old, old]);
  await post(node, "/api/v1/inference/backends/n/c/drain", {});
  const { text } = await post(node, "/api/create", update);
  assert.match(text, /^{"status":"working"}\n{"status":"updating n\/[ab], n\/c"}\n{"status":"success"}\n$/);
  assert.deepEqual(contents("bot:1"), ["new", "new", "new"]);
  assert.equal((await served("bot:1")).length, 2);
});

test("a holder that lacks the source, or has a different build of it, loses the old build", async (t) => {
  const source = { ...old, "v:1": "first" };
  const { node, at, served, contents } = await prepare(t, [source, source, old, { ...old, "v:1": "other" }]);
  assert.equal((await post(node, "/api/copy", { source: "v:1", destination: "bot:1" })).status, 200);
  assert.deepEqual(contents("bot:1"), ["first", "first", undefined, undefined]);
  assert.deepEqual(await served("bot:1"), ["first"]);
  assert.equal((await post(node, "/api/create", { model: "x:1", from: "v:1" })).status, 200);
  assert.deepEqual([at(2).count("/api/create"), at(3).count("/api/create")], [0, 0]);
});

test("reports an error if a healthy holder keeps the old build, which is no longer served", async (t) => {
  const { node, at, get, served, remove } = await prepare(t, [old, old]);
  await post(node, "/api/v1/inference/backends/n/b/drain", {});
  at(1).faults["/api/create"] = at(1).faults["/api/delete"] = json({ error: "read-only" }, 403);
  const { text } = await post(node, "/api/create", update);
  assert.match(text, /\n{"error":"the operation failed on n\/b; try again[^\n]*\n$/);
  assert.doesNotMatch(text, /"success"/);
  await post(node, "/api/v1/inference/backends/n/b/undrain", {});
  assert.deepEqual(await served("bot:1"), [`new in ${at(0).url}`]);
  assert.match(await get("backends"), /its copy of bot:1 is superseded/);
  assert.equal((await remove("bot:1")).status, 502);
  at(1).faults["/api/delete"] = undefined;
  assert.ok([200, 404].includes((await remove("bot:1")).status));
  assert.equal(at(1).content("bot:1"), undefined);
});

test("a holder that was down does not serve its old build, but a later direct change", async (t) => {
  const { node, at, get, served } = await prepare(t, [old, old]);
  at(1).faults["/api/tags"] = json({}, 500);
  assert.equal((await post(node, "/api/create", { ...update, stream: false })).text, '{"status":"success"}');
  at(1).faults["/api/tags"] = undefined;
  // Every change makes the node check its backends.
  const recheck = () => post(node, "/api/create", { ...update, model: "other:1" });
  await recheck();
  while ((await get("backends")).includes('"healthy":false')) await delay(5);
  await post(node, "/api/v1/inference/backends/n/a/drain", {});
  assert.deepEqual([await served("bot:1"), at(1).content("bot:1")], [["503"], "old"]);
  at(1).put("bot:1", "direct");
  await recheck();
  while (!(await get("models")).includes("direct")) await delay(5);
  assert.deepEqual(await served("bot:1"), ["direct"]);
});

test("a failed change leaves all copies, and its error names no path", async (t) => {
  const { node, servers, contents } = await prepare(t, [old, old]);
  for (const [fault, status, expected] of [
    [
      lines({ status: "a" }, { error: "write /srv/models/x: no space left" }),
      200,
      /"write <path>: no space left \(on /,
    ],
    [lines({ status: "a" }), 200, /\n{"error":"the model server's response was interrupted/],
    [lines({ error: "unsupported quantization type ZZ" }), 400, /^{"error":"unsupported quantization type ZZ"}$/],
    [json({ error: "template error: unclosed action" }, 400), 400, /unclosed action/],
    [json({ error: "pull model manifest: file does not exist" }, 500), 404, /the registry has no model/],
    [json({ error: "secret" }, 500), 502, /^{"error":"the model server n\/. failed; /],
  ] as const) {
    for (const { faults } of servers) faults["/api/create"] = fault;
    const response = await post(node, "/api/create", update);
    assert.equal(response.status, status);
    assert.match(response.text, expected);
  }
  assert.deepEqual(contents("bot:1"), ["old", "old"]);
});

test("an upload gives a new model its desired number of copies, even if a backend fails", async (t) => {
  const { node, servers, contents } = await prepare(t, [{}, {}, {}]);
  const create = { model: "new:1", files: { "m.gguf": blob }, system: "new" };
  assert.match(getErrorMessage(await post(node, "/api/create", create)), /^body files\.m\.gguf: .*; upload it first$/);
  const path = `/api/blobs/${blob}`;
  assert.equal((await post(node, path, "x".repeat(500_000))).status, 201);
  assert.equal((await post(node, "/api/create", create)).status, 200);
  assert.equal(contents("new:1").filter((content) => content === "new").length, 2);
  const [first = assert.fail(), second = assert.fail()] = servers.filter(({ blobs }) => blobs.delete(path));
  first.faults[path] = (request, response) =>
    request.method === "HEAD" ? response.writeHead(404).end() : response.destroy();
  assert.equal((await post(node, path, "x".repeat(500_000))).status, 201);
  assert.equal((await post(node, path, "x")).status, 201, "another backend has it");
  assert.deepEqual([second.blobs.size, (await fetch(node.url + path, { method: "HEAD" })).status], [1, 404]);
});

test("a pull updates every holder, and nodes pull only what a client has pulled", async (t) => {
  const { node, at, get, contents } = await prepare(t, [{ ...old, "private:1": "mine" }, old, old]);
  assert.equal((await post(node, "/api/pull", { model: "bot:1" })).status, 200);
  assert.deepEqual(contents("bot:1"), ["pulled", "pulled", "pulled"]);
  await post(node, "/api/pull", { model: "public:1" });
  while (contents("public:1").filter(Boolean).length < 2) await delay(5);
  assert.match(
    await get("models"),
    /"reason":"n\/[bc] cannot copy it from another node, .*inference\.pulls\.automatic"/,
  );
  assert.equal(at(0).count("/api/pull") + at(1).count("/api/pull") + at(2).count("/api/pull"), 5);
});

test("create sends no private name to a registry or to the cloud", async (t) => {
  const { node, at, remove } = await prepare(t, [{ ...old, "gone:1": "mine", "down:1": "mine" }, old]);
  await remove("gone:1");
  at(0).faults["/api/tags"] = json({}, 500);
  for (const [body, status] of [
    [{ from: "gone:1" }, 404],
    [{ from: "down:1" }, 503],
    [{ from: "big:120b-cloud" }, 403],
    [{ from: "bot:1", model: "new:Cloud" }, 400],
    [{ list: ["unknown:1"] }, 404],
  ] as const) {
    assert.equal((await post(node, "/api/create", { model: "new:1", ...body })).status, status, JSON.stringify(body));
  }
  assert.equal((await post(node, "/api/copy", { source: "bot:1", destination: "new:1b-cloud" })).status, 400);
  assert.equal(at(1).count("/api/create"), 0);
});

test("create from a local model needs no registry, and changes respect backend kinds and filters", async (t) => {
  const options = [{ exclude_models: ["big:*"] }, { include_models: ["other"] }, { api: "openai" }];
  const initial = [old, old, { ...old, "vllm:1": "x" }];
  const { node, contents, remove } = await prepare(t, initial, options, {
    pulls: { registries: ["registry.example"] },
  });
  assert.equal((await post(node, "/api/create", update)).status, 200);
  assert.deepEqual(contents("bot:1"), ["new", "old", "old"]);
  assert.equal((await post(node, "/api/create", { ...update, from: "llama:1" })).status, 403);
  assert.match(getErrorMessage(await post(node, "/api/create", { ...update, model: "big:1" })), /exclude_models/);
  assert.deepEqual([(await remove("bot:1")).status, (await remove("vllm:1")).status], [200, 400]);
  assert.deepEqual(contents("bot:1"), [undefined, "old", "old"]);
});

test("an alias can be shown, but not changed or used as a source", async (t) => {
  const { node, at, remove } = await prepare(t, [old], [], { aliases: [{ name: "best", models: ["bot:1"] }] });
  assert.equal((await post(node, "/api/show", { name: "best" })).text, '{"model":"bot:1"}');
  for (const [path, body] of [
    ["/api/pull", { model: "best" }],
    ["/api/create", { model: "new:1", from: "best" }],
    ["/api/copy", { source: "bot:1", destination: "best" }],
  ] as const) {
    assert.match(getErrorMessage(await post(node, path, body)), /'best' is an alias/);
    assert.equal(at(0).count(path), 0);
  }
  assert.equal((await remove("best")).status, 400);
});

test("concurrent changes of a model leave one build", async (t) => {
  const { node, contents } = await prepare(t, [old, old, old]);
  const responses = await Promise.all(
    ["x", "y", "z"].map((system) => post(node, "/api/create", { ...update, system })),
  );
  for (const { text } of responses) assert.match(text, /"success"/);
  assert.equal(new Set(contents("bot:1")).size, 1);
});
