/** Docker pushes and pulls an image. It allows plain HTTP for a registry on loopback. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { startDedicatedDocker } from "../support/docker.ts";
import { createClient, writeLayer } from "./clients.ts";
import { keys, topologies, withAuth } from "./registries.ts";

const daemon = await startDedicatedDocker();
after(daemon.stop);

for (const { name, start } of topologies) {
  test(name, async (t) => {
    const host = await start(t, withAuth);
    const client = createClient(t, "docker");
    const docker = (...args: string[]): Promise<string> => client.run("--host", daemon.host, ...args);
    const login = (key: string): Promise<string> => docker("login", "--username", "anyone", "--password", key, host);
    await writeLayer(client);
    const id = (await docker("import", "layer.tar")).trim();
    const push = async (repository: string): Promise<string> => {
      await docker("tag", id, `${host}/${repository}:v1`);
      return docker("push", `${host}/${repository}:v1`);
    };
    const pull = async (repository: string): Promise<void> => {
      await docker("image", "prune", "--all", "--force");
      assert.match(await docker("pull", `${host}/${repository}:v1`), /Pull complete/);
      assert.equal((await docker("inspect", "--format", "{{.Id}}", `${host}/${repository}:v1`)).trim(), id);
    };

    await t.test("logs in with an API key, pushes, mounts a layer and pulls", async () => {
      await assert.rejects(login("not-a-key-of-this-cluster"), /401|unauthorized/);
      await login(keys.admin);
      assert.match(await push("other/app"), /Pushed/);
      assert.match(await push("library/app"), /Mounted from other\/app/);
      await pull("other/app");
    });

    await t.test("a limited key works only for its repositories", async () => {
      await login(keys.team);
      // Docker first tries to mount the layer from a repository that this key cannot read.
      await push("team/app");
      await assert.rejects(push("other/copy"), /denied/);
      await assert.rejects(pull("other/app"), /denied/);
      await pull("team/app");
    });

    await t.test("a public repository can be pulled with any key, and anonymously", async () => {
      await pull("library/app");
      await docker("logout", host);
      await pull("library/app");
      await assert.rejects(push("library/other"), /unauthorized|denied/);
      await assert.rejects(pull("team/app"), /docker login/);
    });
  });
}
