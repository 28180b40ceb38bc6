/** containerd, the client that Kubernetes uses, pushes and pulls a multi-platform image. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { run } from "../support/command.ts";
import { createClient, writeImageLayout } from "./clients.ts";
import { startContainerd } from "./containerd.ts";
import { keys, startSingleNode, withAuth } from "./registries.ts";

test("pushes with an API key, and pulls with it or anonymously", async (t) => {
  const host = await startSingleNode(t, withAuth);
  const client = createClient(t, "ctr");
  const digest = await writeImageLayout(client);
  await run("tar", ["--create", "--file", "image.tar", "--directory", "image", "."], { cwd: client.folder });
  const source = ["--address", await startContainerd(t), "images"];
  await client.run(...source, "import", "--all-platforms", "--no-unpack", "--base-name", "local/app", "image.tar");
  const push = (repository: string, key: string): Promise<string> =>
    client.run(
      ...source,
      "push",
      "--plain-http",
      "--user",
      `anyone:${key}`,
      `${host}/${repository}:v1`,
      "local/app:v1",
    );
  // Each pull has a new containerd, which must download everything.
  const pull = async (repository: string, ...options: string[]): Promise<void> => {
    const target = ["--address", await startContainerd(t)];
    await client.run(...target, "content", "fetch", "--plain-http", ...options, `${host}/${repository}:v1`);
    assert.match(await client.run(...target, "images", "check"), new RegExp(`${digest} +complete`));
  };

  await push("library/app", keys.admin);
  await push("team/app", keys.team);
  await assert.rejects(push("other/app", keys.team), /403/);
  await pull("team/app", "--user", `anyone:${keys.team}`);
  await pull("library/app");
  await assert.rejects(pull("team/app"), /authorization failed|401/);
});
