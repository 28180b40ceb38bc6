/** A real Ollama pulls a model that was pushed as an OCI artifact. */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { run } from "../support/command.ts";
import { requestJson } from "../support/json-request.ts";
import { startOllama } from "../support/ollama/ollama.ts";
import { tinyModelFile } from "../support/ollama/tiny-model.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { provideOllama } from "../support/toolchain.ts";
import { createOras } from "./clients.ts";
import { keys, topologies, withAuth } from "./registries.ts";

/** Pushes a model of two blocks. */
async function pushModel(t: TestContext, model: string): Promise<void> {
  const oras = await createOras(t);
  await writeFile(join(oras.folder, "model.gguf"), tinyModelFile(7, 5 * 2 ** 20));
  await writeFile(join(oras.folder, "config.json"), JSON.stringify({ model_format: "gguf", model_family: "llama" }));
  await oras.run(
    "push",
    "--username",
    "anyone",
    "--password",
    keys.admin,
    `${model}:latest`,
    "--config",
    "config.json:application/vnd.docker.container.image.v1+json",
    "model.gguf:application/vnd.ollama.image.model",
  );
}

/** Starts Ollama. `pull` also runs the model. */
async function startClient(t: TestContext) {
  const home = folderFor(t);
  const { url, stop } = await startOllama({ environment: { HOME: home } });
  t.after(stop);
  const env = { HOME: folderFor(t), OLLAMA_HOST: url };
  const ollama = async (...args: string[]): Promise<string> => run(await provideOllama(), args, { env });
  return {
    publicKey: await readFile(join(home, ".ollama", "id_ed25519.pub"), "utf8"),
    pull: async (model: string) => {
      await ollama("pull", "--insecure", model);
      const body = { model, prompt: "a", stream: false, keep_alive: 0, options: { num_predict: 1, num_thread: 1 } };
      const response = await requestJson(`${url}/api/generate`, { method: "POST", body, timeout: 120_000 });
      assert.equal(response.status, 200, JSON.stringify(response.body));
    },
    remove: (model: string) => ollama("rm", model),
  };
}

for (const { name, start } of topologies) {
  test(`${name}: pulls a public model, also after removing it, and a private one only with its key`, async (t) => {
    const ollama = await startClient(t);
    const trusted = await startClient(t);
    const ollama_keys = [{ public_key: trusted.publicKey, repositories: ["team/*"] }];
    const host = await start(t, (external_url) => ({
      ...withAuth,
      artifacts: { ...withAuth["artifacts"], ollama_keys, external_url },
    }));
    const publicModel = `${host}/library/tiny`;
    const privateModel = `${host}/team/tiny`;
    for (const model of [publicModel, privateModel, `${host}/other/tiny`]) await pushModel(t, model);
    await assert.rejects(ollama.pull(privateModel), /add .*ssh-ed25519 .* to artifacts.ollama_keys/);
    await assert.rejects(trusted.pull(`${host}/other/tiny`), /unauthorized/);
    await trusted.pull(privateModel);
    await ollama.pull(publicModel);
    await ollama.remove(publicModel);
    await ollama.pull(publicModel);
  });
}

test("pulls from a gateway with a cold cache", async (t) => {
  const running = await RunningCluster.create(t, 3, { system: "maif", ...withAuth });
  const gateway = await running.cluster.addSetup();
  await gateway.write({ node: { role: "gateway" } });
  for (const id of running.others()) running.launch(id);
  await running.ready();
  await pushModel(t, `${new URL(running.setup("node-1").url).host}/library/tiny`);
  await (await startClient(t)).pull(`${new URL(gateway.url).host}/library/tiny`);
});
