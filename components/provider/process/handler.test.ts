import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { mkdir, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { nodeProcess } from "./handler.ts";

test("destroys a node whose recorded config this release rejects", async () => {
  await using home = await mkdtempDisposable(join(tmpdir(), "quorumkit-process-"));
  const configFile = join(home.path, "node.yaml");
  const data = join(home.path, "data");
  await mkdir(data);
  const config = { system: "coordinator", node: { id: "a" }, storage: { data_dir: data, tiering: true } };
  const context = { urn: "urn", log: () => Promise.resolve(), signal: new AbortController().signal };
  await nodeProcess().delete(context, configFile, { configFile, config, keepData: false });
  assert.ok(!existsSync(data));
});
