/**
 * A Grape cluster moves to other executables of etcd and Weaviate by the commands of docs/upgrading.md. They are copies of the pinned
 * ones, unless TEST_NEXT_ETCD names a different patch release.
 */
import assert from "node:assert/strict";
import { copyFile, readlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { seededVector, VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { ensureEngine } from "../../toolchain/installer/provide.mjs";
import { weaviateTool } from "../../toolchain/installer/workloads/vectors/engine.mjs";
import { listProcesses } from "../procedures/processes.ts";
import { run } from "../support/command.ts";
import { findCommands } from "../support/markdown.ts";
import { freePortBlock } from "../support/ports.ts";
import { createProject } from "../support/pulumi-project.ts";
import { ensureEtcd } from "../support/toolchain.ts";
import { SteadyClient } from "../support/under-load.ts";

const name = "orders";
const ids = ["orders-1", "orders-2", "orders-3"];

test("pulumi up replaces etcd and Weaviate under load, and rejects an unsupported version", async (t) => {
  const project = await createProject();
  t.after(() => project.remove());
  const port = await freePortBlock(10, 10, ids.length);
  const addresses = ids.map((_, index) => `http://127.0.0.1:${port + index * 10}`);
  const [address = ""] = addresses;
  const stack = await project.stack(name);
  const cluster = {
    name,
    system: "grape",
    members: ids.length,
    target: { kind: "local-cluster", local_cluster: { port_step: 10, start_timeout: "3m" } },
    api: { port },
    monitoring: { metrics_port: port + 1 },
    p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${port + 2}` },
    consensus: { client_port: port + 3, peer_port: port + 4 },
    vectors: { dimension: 8, weaviate: { port: port + 5 } },
  };
  await project.write(name, { cluster });
  const { outputs } = await stack.up();
  const client = new VectorClient(address);
  const documents = Array.from({ length: 50 }, (_, seed) => ({ id: `d${seed}`, vector: seededVector(seed, 8) }));
  await client.post("documents/batch", { documents });

  const engines = { ETCD: join(project.directory, "etcd"), WEAVIATE: join(project.directory, "weaviate") };
  await copyFile(process.env["TEST_NEXT_ETCD"] ?? (await ensureEtcd()), engines.ETCD);
  await copyFile(await ensureEngine(weaviateTool), engines.WEAVIATE);
  const shell = (part: string, variables: Record<string, string>) =>
    run("sh", ["-ec", `exec 2>&1\n${findCommands("upgrading", part)}`], {
      cwd: project.directory,
      env: { ...process.env, ...project.environment, PULUMI_SKIP_CONFIRMATIONS: "true", ...variables },
      timeout: 900_000,
    });
  const assertUpgraded = async () => {
    const [, version] = /etcd Version: (\S+)/.exec(await run(engines.ETCD, ["--version"])) ?? [];
    const listed = await shell("consensus/state", { ADDRESS: address, TOKEN: String(outputs["adminToken"]?.value) });
    t.diagnostic(listed.trim().replaceAll("\n", ", "));
    assert.deepEqual(
      listed.trim().split("\n").sort(),
      ids.map((id) => `${id} ${version}`),
    );
    for (const id of ids) {
      const folder = join(project.nodeDirectory(name), id);
      const [, ...children] = await listProcesses({ file: join(folder, "node.yaml") });
      const executables = await Promise.all(children.map(({ pid }) => readlink(`/proc/${pid}/exe`)));
      assert.deepEqual(executables.sort(), [engines.ETCD, engines.WEAVIATE]);
    }
    for (const { id, vector } of documents) assert.deepEqual(await client.searchIds({ vector, top_k: 1 }), [id]);
  };

  const load = new SteadyClient("load", () => addresses);
  await shell("consensus.binary", engines).finally(async () => {
    const { acknowledged, failed } = await load.stop();
    assert.deepEqual(failed, []);
    assert.ok(acknowledged.size > 20);
  });
  await assertUpgraded();

  const unsupported = join(project.directory, "unsupported");
  // The node takes etcd's version from its output, and Weaviate's from the API description in the file.
  const script = '#!/bin/sh\necho "etcd Version: 3.7.0"\n# "email": "hello@weaviate.io" }, "version": "1.38.0"\n';
  await writeFile(unsupported, script, { mode: 0o755 });
  await assert.rejects(shell("consensus.binary", { ...engines, ETCD: unsupported }), /is etcd 3\.7\.0, not 3\.6/);
  await assertUpgraded();
  await assert.rejects(shell("consensus.binary", { ...engines, WEAVIATE: unsupported }), /Weaviate 1\.38 cannot run/);
  await assertUpgraded();
});
