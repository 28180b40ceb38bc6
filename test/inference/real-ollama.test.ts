/** Tests that need a real Ollama: a gateway in front of two servers, called by the official clients and the `ollama` CLI. */
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Ollama } from "ollama";
import OpenAI from "openai";
import { run } from "../support/command.ts";
import { copyModels, startOllama } from "../support/ollama/ollama.ts";
import { provideTinyModel, tinyModelFile } from "../support/ollama/tiny-model.ts";
import { folderFor } from "../support/temporary.ts";
import { provideOllama } from "../support/toolchain.ts";
import { until } from "../support/until.ts";
import { errorText, Gateway, GatewayClient, type GatewayOptions } from "./gateway.ts";

async function start(t: TestContext, options: Partial<GatewayOptions> = {}) {
  const environment = { OLLAMA_MAX_LOADED_MODELS: "1" };
  const [a, b] = await Promise.all([startOllama({ environment }), startOllama({ environment })]);
  t.after(() => Promise.all([a.stop(), b.stop()]));
  await provideTinyModel(a.url, "tiny");
  await provideTinyModel(a.url, "other", { seed: 8 });
  await copyModels(a, b);
  const gateway = await Gateway.start(t, { mocks: {}, servers: { a: a.url, b: b.url }, maxConcurrent: 2, ...options });
  return { gateway, a, b, ollama: new Ollama({ host: gateway.url }) };
}

const messages = [{ role: "user" as const, content: "the node is up" }];

test("clients", async (t) => {
  const inference = { allowed_origins: ["https://chat.example"], keep_alive: "1m" };
  const { gateway, a, b, ollama } = await start(t, { inference, more: { api: { allowed_hosts: ["api.example"] } } });
  const openai = new OpenAI({ baseURL: `${gateway.url}/v1`, apiKey: "unused" });
  const direct = new GatewayClient(a.url);

  await t.test("the openai client gets the vector that Ollama computed", async () => {
    const { data } = await openai.embeddings.create({ model: "tiny", input: ["a", "the node"] });
    const { embeddings } = await direct.expectOk<{ embeddings: number[][] }>("/api/embed", {
      model: "tiny",
      input: ["a", "the node"],
    });
    assert.deepEqual(
      data.map(({ embedding }) => embedding.length),
      [64, 64],
    );
    const wanted = embeddings.flat();
    assert.ok(
      data.flatMap(({ embedding }) => embedding).every((value, at) => Math.abs(value - (wanted[at] ?? NaN)) < 0.01),
    );
  });

  await t.test("both APIs count tokens alike, and include usage only on request", async () => {
    const counted = async () =>
      (await gateway.metric("ollama_inference_input_tokens_total")) +
      (await gateway.metric("ollama_inference_output_tokens_total"));
    const routes = [
      ["/api/chat", "/v1/chat/completions", { messages }],
      ["/api/generate", "/v1/completions", { prompt: "the node is up" }],
    ] as const;
    for (const [own, path, text] of routes) {
      const options = { temperature: 0, num_predict: 8 };
      const whole = await gateway.expectOk<{ prompt_eval_count: number; eval_count: number }>(own, {
        model: "tiny",
        ...text,
        options,
        stream: false,
      });
      for (const wish of [undefined, { include_usage: false }, { include_usage: true }]) {
        const before = await counted();
        const body = { model: "tiny", ...text, temperature: 0, max_tokens: 8, stream: true, stream_options: wish };
        const through = await gateway.send(path, body).then(withoutVolatileFields);
        const plain = await direct.send(path, body).then(withoutVolatileFields);
        assert.equal(through, plain);
        assert.equal((await counted()) - before, whole.prompt_eval_count + whole.eval_count, path);
      }
    }
  });

  await t.test("accepts every spelling of a name, and responds with that spelling", async () => {
    for (const model of ["tiny", "TINY:latest", "library/tiny", "registry.ollama.ai/library/tiny:latest"]) {
      assert.equal((await ollama.chat({ model, messages })).model, model);
    }
  });

  await t.test(
    "treats invalid requests for which Ollama returns 500 as client errors, and blocks nothing",
    async () => {
      const invalidRequests = [
        { options: { num_ctx: "x" } },
        { format: "yaml" },
        { format: { type: "nothing" } },
        { template: "{{" },
      ];
      for (let round = 0; round < 14; round += 1) {
        for (const mistake of invalidRequests) {
          const response = await gateway.send("/api/generate", {
            model: "tiny",
            prompt: "a",
            stream: round % 2 === 0,
            ...mistake,
          });
          assert.equal(
            response.status,
            400,
            `${JSON.stringify(mistake)}: ${await errorText("/api/generate", response)}`,
          );
        }
      }
      assert.equal((await gateway.generate()).status, 200);
      assert.equal(await gateway.metric("ollama_inference_breaker_open"), 0);
    },
  );

  await t.test("does not forward headers that Ollama would reject", async () => {
    const headers = { expect: "100-continue", origin: "https://chat.example", host: "api.example" };
    const outgoing = request(`${gateway.url}/api/chat`, { method: "POST", headers });
    outgoing.once("continue", () => outgoing.end(JSON.stringify({ model: "tiny", messages })));
    const [response] = (await once(outgoing, "response")) as [IncomingMessage];
    await response.toArray();
    assert.deepEqual([response.statusCode, response.headers["access-control-allow-origin"]], [200, headers.origin]);
  });

  await t.test("a keep_alive survives requests without one, and health checks", async () => {
    const loaded = await gateway.send("/api/generate", { model: "other", keep_alive: "1h" });
    assert.match(await loaded.text(), /"done_reason":"load"}$/);
    await ollama.chat({ model: "other", messages });
    const server = new Ollama({ host: (loaded.headers.get("x-quorumkit-backend") === "node-1/a" ? a : b).url });
    const expiry = async () => Date.parse(String((await server.ps()).models[0]?.expires_at));
    await delay(1_000);
    const before = await expiry();
    assert.ok(before - Date.now() > 50 * 60_000);
    await delay(6_000);
    assert.equal(await expiry(), before);
  });

  await t.test("pull, push and create contact no hosts other than the registries", async (step) => {
    let connections = 0;
    const listener = createServer()
      .on("connection", () => (connections += 1))
      .listen(0, "127.0.0.1");
    step.after(() => listener.close());
    await once(listener, "listening");
    const model = `127.0.0.1:${(listener.address() as AddressInfo).port}/owner/model`;
    await assert.rejects(ollama.pull({ model }), { status_code: 403 });
    await assert.rejects(ollama.push({ model }), { status_code: 403 });
    await assert.rejects(ollama.create({ model: "mine", from: model }), { status_code: 403 });
    const twice = await gateway.send("/api/create", `{"model":"mine","from":"${model}","from":null}`);
    assert.deepEqual([twice.status, connections], [400, 0]);
  });
});

/** Returns the response body without the fields that differ between responses. */
async function withoutVolatileFields(response: Response): Promise<string> {
  return (await response.text()).replaceAll(/"id":"[^"]*"|"created":\d+/g, "");
}

test("loads each of two context sizes, or of two models when only one fits, just once", async (t) => {
  const { a, b, ollama } = await start(t);
  for (let turn = 0; turn < 20; turn += 1) await ollama.chat({ model: turn % 2 === 0 ? "tiny" : "other", messages });
  assert.deepEqual([a.loads(), b.loads()], [1, 1]);
  const fresh = await start(t);
  for (let turn = 0; turn < 20; turn += 1) {
    await fresh.ollama.chat({ model: "tiny", messages, options: { num_ctx: turn % 2 === 0 ? 256 : 384 } });
  }
  assert.deepEqual([fresh.a.loads(), fresh.b.loads()], [1, 1]);
});

test("the ollama CLI creates, lists, runs and removes models, and uploads do not time out", async (t) => {
  const { gateway } = await start(t, { more: { api: { status_page: false, request_timeout: "2s" } } });
  const folder = folderFor(t);
  const program = await provideOllama();
  const env = { HOME: folder, OLLAMA_HOST: gateway.url };
  // `run` reads its input until EOF.
  const command = (...args: string[]) =>
    run("/bin/sh", ["-c", '"$0" "$@" </dev/null', program, ...args], { cwd: folder, env });
  await writeFile(join(folder, "Modelfile"), "FROM ./mine.gguf\nPARAMETER num_predict 8\n");
  for (const seed of [0, 1, 2, 3, 4, 5]) {
    await writeFile(join(folder, "mine.gguf"), tinyModelFile(seed, seed === 0 ? 0 : 110_000_000));
    await command("create", `mine-${seed}`, "-f", "Modelfile");
  }
  await command("create", "mine-again", "-f", "Modelfile");
  await command("run", "mine-0", "the node");
  await command("stop", "mine-0");
  await until("it is unloaded", 90_000, async () => !(await command("ps")).includes("mine-0") || undefined);
  await command("rm", "MINE-0");
  assert.equal((await command("list")).match(/^mine-/gm)?.length, 6);

  const blob = randomBytes(1_000);
  const upload = request(`${gateway.url}/api/blobs/sha256:${createHash("sha256").update(blob).digest("hex")}`, {
    method: "POST",
  });
  const responded = once(upload, "response") as Promise<[IncomingMessage]>;
  upload.write(blob.subarray(0, 500));
  await delay(4_000);
  upload.end(blob.subarray(500));
  assert.equal((await responded)[0].resume().statusCode, 201);
});
