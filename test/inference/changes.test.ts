/** Tests model changes and model errors with the `ollama` CLI, on three nodes that each have a real Ollama. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile, utimes, writeFile } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { blobFile, manifestFile, parseLayers } from "../../node-runtime/workloads/inference/models/files.ts";
import { run } from "../support/command.ts";
import { startOllama } from "../support/ollama/ollama.ts";
import { provideTinyModel, tinyModelFile } from "../support/ollama/tiny-model.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { provideOllama } from "../support/toolchain.ts";
import { until } from "../support/until.ts";
import { writeMemberConfig } from "./cluster-gateway.ts";
import { errorText, GatewayClient, stateTimeout } from "./gateway.ts";

/** Starts the Ollamas' registry and HTTPS proxy. The proxy records and rejects every call to a public registry. */
async function startRegistry(t: TestContext, respond: RequestListener) {
  const publicCalls: string[] = [];
  const server = createServer(respond).on("connect", ({ url = "" }, socket) => {
    publicCalls.push(url);
    socket.end("HTTP/1.1 403 Forbidden\r\n\r\n");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  return { host: `127.0.0.1:${(server.address() as AddressInfo).port}`, publicCalls };
}

/** Every Ollama starts with its own build of `bot`. */
async function start(t: TestContext, withDirectories: boolean) {
  const nodes = await RunningCluster.create(t, 3);
  const ids = nodes.others();
  const folder = folderFor(t);
  const directory = (id: string): string => join(folder, id);
  // Under every name, the registry serves the current `bot` of node-1.
  const registry = await startRegistry(t, ({ url = "" }, response) => {
    const digest = /sha256:(\w+)$/.exec(url)?.[1];
    const file =
      digest === undefined ? manifestFile(directory("node-1"), "bot") : blobFile(directory("node-1"), digest);
    void readFile(file).then((data) =>
      response.writeHead(200, { "content-length": data.length, location: url }).end(data),
    );
  });
  const launchOllama = (id: string, port = 0) =>
    startOllama({ port, modelsDirectory: directory(id), environment: { HTTPS_PROXY: `http://${registry.host}` } });
  const ollamas = new Map(await Promise.all(ids.map(async (id) => [id, await launchOllama(id)] as const)));
  nodes.atEnd(async () => {
    await Promise.all([...ollamas.values()].map(({ stop }) => stop()));
  });
  const ollama = (id: string) => ollamas.get(id) ?? assert.fail(id);
  for (const id of ids) {
    await provideTinyModel(ollama(id).url, "bot");
    const backends = [
      { name: "local", url: ollama(id).url, ...(withDirectories ? { models_directory: directory(id) } : {}) },
    ];
    await writeMemberConfig(nodes, id, {
      fault_tolerance: { health_check_interval: "5s" },
      inference: {
        backends,
        // The default scheduler avoids a backend that was slow once, so it might never try a given one.
        scheduling: "round_robin",
        pulls: { registries: ["registry.ollama.ai", registry.host], insecure: true },
      },
    });
    nodes.launch(id);
  }
  await nodes.ready();
  const client = (id: string): GatewayClient => new GatewayClient(nodes.setup(id).url);
  const allHealthy = async (): Promise<void> => {
    for (const id of ids) {
      await until(
        `${id} sees all backends`,
        stateTimeout,
        async () => (await client(id).backends()).filter(({ healthy }) => healthy).length === 3 || undefined,
      );
    }
  };
  await allHealthy();
  const program = await provideOllama();
  const cli = (id: string, ...args: string[]): Promise<string> =>
    run(program, args, { cwd: folder, env: { HOME: folder, OLLAMA_HOST: nodes.setup(id).url } });
  const create = async (id: string, model: string, from: string, system: string): Promise<void> => {
    await writeFile(
      join(folder, "Modelfile"),
      `FROM ${from}\nSYSTEM ${system}\nTEMPLATE {{ .System }}|{{ .Prompt }}\n`,
    );
    await cli(id, "create", model, "-f", "Modelfile");
  };
  /** Returns a model's system prompt as an inference request gets it, or the error status. */
  const system = async (target: GatewayClient, model: string): Promise<string> => {
    const response = await target.send("/api/generate", {
      model,
      prompt: "a",
      stream: false,
      _debug_render_only: true,
    });
    const { _debug_info: info } = (await response.json()) as { _debug_info?: { rendered_template: string } };
    return info?.rendered_template.split("|")[0] ?? String(response.status);
  };
  const served = (model: string, through = ids): Promise<string[]> =>
    Promise.all(through.map((id) => system(client(id), model)));
  const held = (model: string): Promise<string[]> =>
    Promise.all(ids.map((id) => system(new GatewayClient(ollama(id).url), model)));
  const restartOllama = async (id: string): Promise<void> => {
    ollamas.set(id, await launchOllama(id, ollama(id).port));
  };
  return { nodes, folder, registry, directory, ollama, restartOllama, client, allHealthy, cli, create, served, held };
}

const thrice = (value: string): string[] => [value, value, value];

for (const withDirectories of [false, true]) {
  test(`model changes ${withDirectories ? "with" : "without"} models_directory`, async (t) => {
    const cluster = await start(t, withDirectories);
    const { nodes, folder, registry, directory, ollama, client, cli, create, served, held } = cluster;
    const converges = (model: string, wanted: string[]) =>
      until(
        `${model} is ${wanted.join()}`,
        stateTimeout,
        async () => (await held(model)).join() === wanted.join() || undefined,
      );

    await t.test("create and cp onto an existing name take effect on every node at once", async () => {
      await writeFile(join(folder, "tiny.gguf"), tinyModelFile());
      await create("node-1", "bot", "./tiny.gguf", "one");
      assert.deepEqual([await served("bot"), await held("bot")], [thrice("one"), thrice("one")]);
      await cli("node-2", "cp", "bot", "previous");
      assert.deepEqual(await served("previous"), thrice("one"));
      await create("node-3", "bot", "bot", "two");
      assert.deepEqual([await served("bot"), await held("bot")], [thrice("two"), thrice("two")]);
      await cli("node-1", "cp", "previous", "bot");
      assert.deepEqual([await served("bot"), await held("bot")], [thrice("one"), thrice("one")]);
    });

    await t.test("a pull updates every holder", async () => {
      const model = `${registry.host}/team/bot`;
      await cli("node-1", "cp", "bot", model);
      await create("node-1", "bot", "bot", "published");
      await cli("node-2", "pull", "--insecure", model);
      assert.deepEqual([await served(model), await held(model)], [thrice("published"), thrice("published")]);
    });

    await t.test("a holder that was down never serves what was replaced or deleted", async () => {
      await nodes.stop("node-3");
      await cli("node-1", "cp", "previous", "bot");
      await cli("node-2", "rm", "previous");
      assert.deepEqual(await served("previous", ["node-1", "node-2"]), ["404", "404"]);
      // Its old build looks newer than the rollback.
      await utimes(manifestFile(directory("node-3"), "bot"), new Date(2040, 0), new Date(2040, 0));
      nodes.launch("node-3");
      await nodes.ready();
      await cluster.allHealthy();
      assert.deepEqual([await served("bot"), await served("previous")], [thrice("one"), thrice("404")]);
      await converges("previous", thrice("404"));
      await converges("bot", ["one", "one", withDirectories ? "one" : "published"]);
      if (!withDirectories)
        assert.match((await client("node-1").backend("node-3/local")).reason ?? "", /bot:latest is superseded/);
    });

    await t.test("new weights reach the desired number of copies while an Ollama is down", async () => {
      await ollama("node-2").kill();
      await client("node-1").waitForBackend("is down", "node-2/local", ({ healthy }) => !healthy);
      await writeFile(join(folder, "tiny.gguf"), tinyModelFile(8));
      await create("node-1", "bot", "./tiny.gguf", "three");
      assert.deepEqual(await served("bot"), thrice("three"));
      await cluster.restartOllama("node-2");
      await cluster.allHealthy();
      assert.deepEqual(await served("bot"), thrice("three"));
      await converges("bot", ["three", withDirectories ? "three" : "one", "three"]);
    });

    if (!withDirectories) {
      await t.test("a client's mistake is a 400 with Ollama's reason", async () => {
        for (const [path, body, reason] of [
          ["/api/embeddings", { prompt: "the node ".repeat(2_000) }, /^the input length exceeds the context length$/],
          ["/api/generate", { prompt: "a", template: '{{ template "x" }}' }, /^undefined template specified$/],
          ["/api/generate", { prompt: "a", format: { type: "foo" } }, /^invalid JSON schema in format$/],
          ["/api/create", { from: "bot", quantize: "zz" }, /^unsupported quantization type ZZ/],
          ["/api/create", { files: { "m.gguf": `sha256:${"0".repeat(64)}` } }, /upload it first$/],
        ] as const) {
          const response = await client("node-2").send(path, { model: "bot", ...body });
          assert.equal(response.status, 400, path);
          assert.match(await errorText(path, response), reason);
        }
      });

      await t.test("a model that cannot be loaded on one backend is served by another", async () => {
        await cli("node-1", "stop", "bot");
        const layers = parseLayers(await readFile(manifestFile(directory("node-1"), "bot")));
        const [weights = assert.fail()] = layers.sort((left, right) => right.sizeBytes - left.sizeBytes);
        await writeFile(blobFile(directory("node-1"), weights.digest), "not a model, but long enough");
        const { reason } = await until("node-1 has tried its own backend", stateTimeout, async () => {
          const response = await client("node-1").generate("bot");
          assert.equal(response.status, 200, await response.text());
          await cli("node-1", "stop", "bot");
          const backend = await client("node-1").backend("node-1/local");
          return backend.reason === null ? undefined : backend;
        });
        assert.equal(reason, "it cannot load bot:latest: invalid file magic");
      });
    }

    await cli("node-3", "rm", "bot");
    assert.deepEqual([await served("bot"), await held("bot")], [thrice("404"), thrice("404")]);
    assert.deepEqual(registry.publicCalls, []);
  });
}
