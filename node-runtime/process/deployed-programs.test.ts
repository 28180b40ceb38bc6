import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { useDeployedPrograms } from "./deployed-programs.ts";

test("uses a recorded program unless its variable is set or the program is gone", async (t) => {
  const dataDir = await mkdtemp(join(tmpdir(), "quorumkit-deployed-"));
  t.after(() => rm(dataDir, { recursive: true }));
  const path = process.execPath;
  for (const name of ["etcd", "weaviate", "ollama"]) await writeFile(join(dataDir, `${name}-program`), `${path}\n`);
  const empty = {};
  await useDeployedPrograms({ dataDir }, empty);
  assert.deepEqual(empty, { QUORUMKIT_ETCD: path, QUORUMKIT_WEAVIATE: path, QUORUMKIT_OLLAMA: path });

  await writeFile(join(dataDir, "ollama-program"), join(dataDir, "removed"));
  const overridden = { QUORUMKIT_ETCD: "/opt/etcd" };
  await useDeployedPrograms({ dataDir }, overridden);
  assert.deepEqual(overridden, { QUORUMKIT_ETCD: "/opt/etcd", QUORUMKIT_WEAVIATE: path });
});
