import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { useDeployedPrograms } from "./deployed-programs.ts";

test("uses a recorded program unless its variable is set or the program is gone", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-deployed-"));
  t.after(() => rm(directory, { recursive: true }));
  const path = process.execPath;
  const recorded = {
    QUORUMKIT_ETCD: path,
    QUORUMKIT_WEAVIATE: path,
    QUORUMKIT_OLLAMA: join(directory, "gone"),
    SHELL: path,
  };
  await writeFile(join(directory, "node.programs.json"), JSON.stringify(recorded));
  const environment = { QUORUMKIT_ETCD: "/opt/etcd" };
  await useDeployedPrograms([join(directory, "node.yaml")], environment);
  assert.deepEqual(environment, { QUORUMKIT_ETCD: "/opt/etcd", QUORUMKIT_WEAVIATE: path });
});
