/** Runs the commands of every page of docs/runbooks/procedures on real nodes. */
import assert from "node:assert/strict";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { parse, stringify } from "yaml";
import { nodeEnvironment } from "../support/running-cluster.ts";
import { commandPath } from "../support/runtime.ts";
import { tryRun } from "../support/command.ts";
import { corruptFile, RecoveryCluster } from "./recovery-cluster.ts";

const folder = fileURLToPath(new URL("../../docs/runbooks/procedures", import.meta.url));

/** Returns a page's fenced commands for hosts, in order. The Docker and Kubernetes tests run the others. */
async function readCommands(page: string): Promise<string[]> {
  const text = await readFile(join(folder, page), "utf8");
  return [...text.matchAll(/^ *```sh\n([\s\S]*?)^ *```$/gm)]
    .map(([, block = ""]) => block.replaceAll(/^ +/gm, ""))
    .filter((block) => !block.startsWith("npx quorumkit recover"));
}

/** Runs the commands verbatim, with the config files in the working directory. */
async function follow(t: TestContext, page: string, running: RecoveryCluster): Promise<void> {
  const blocks = await readCommands(page);
  assert.ok(blocks.length > 0, page);
  const begin = performance.now();
  for (const block of blocks) {
    const options = { cwd: running.directory, env: { ...nodeEnvironment(), PATH: commandPath() } };
    const { code, stdout, stderr } = await tryRun("sh", ["-e", "-c", block], options);
    assert.equal(code, 0, `${page}:\n${block}\n${stdout}${stderr}`);
  }
  t.diagnostic(`${page}: ${blocks.length} blocks in ${((performance.now() - begin) / 1000).toFixed(1)} s`);
  await running.ready();
  await running.assertNoDataLoss();
}

/** Rewrites a node's config file with changes. */
async function rewrite(file: string, change: (config: Record<string, Record<string, unknown>>) => void): Promise<void> {
  const config = parse(await readFile(file, "utf8")) as Record<string, Record<string, unknown>>;
  change(config);
  await writeFile(file, stringify(config));
}

test("every page is covered by a test", async () => {
  const pages = (await readdir(folder)).filter((name) => name !== "README.md").sort();
  assert.deepEqual(pages, [
    "complete-loss.md",
    "corrupted-member.md",
    "emergency-restart.md",
    "quorum-lost.md",
    "replace-node.md",
    "split-brain.md",
  ]);
});

test("restart, corrupted member, replaced member, split brain, lost quorum: each page fully restores the cluster", async (t) => {
  const running = await RecoveryCluster.start(t, 3);
  for (let count = 0; count < 20; count += 1) await running.write("node-2", `key-${count}`, `value-${count}`);

  // Rejected commands change nothing.
  const early = await running.command("recover", "force-single", "--config", running.setup("node-1").file, "--yes");
  assert.equal(early.code, 1);
  assert.match(early.stderr, /the cluster has a quorum/);
  const unasked = await running.command("recover", "restart", "--config", running.setup("node-1").file);
  assert.match(unasked.stderr, /nothing was changed: add --yes/);
  const strange = await running.command(
    "recover",
    "replace",
    "--config",
    running.setup("node-1").file,
    "--node",
    "node-9",
    "--yes",
  );
  assert.deepEqual(
    [strange.code, /no such node in the config; known nodes: node-1/.test(strange.stderr)],
    [2, true],
    strange.stderr,
  );
  const well = await running.command(
    "recover",
    "corrupted",
    "--config",
    running.setup("node-3").file,
    "--node",
    "node-3",
    "--yes",
  );
  assert.match(well.stdout, /node-3 is ready and shows no corruption: there is nothing to replace/);

  await follow(t, "emergency-restart.md", running);

  await running.kill("node-3");
  await corruptFile(join(running.setup("node-3").dataDirectory, "etcd", "member", "snap", "db"), 8_192, 40_000);
  await follow(t, "corrupted-member.md", running);

  await running.kill("node-3");
  await rm(running.setup("node-3").dataDirectory, { recursive: true });
  await follow(t, "replace-node.md", running);

  // node-3 bootstraps its own cluster, as a node does whose config has lost its peers.
  await running.stop("node-3");
  const { file, dataDirectory } = running.setup("node-3");
  const kept = await readFile(file, "utf8");
  await rm(dataDirectory, { recursive: true });
  await rewrite(file, (config) => {
    config["cluster"] = { ...config["cluster"], peers: [] };
  });
  await running.launch("node-3");
  await running.ready(["node-3"]);
  await running.stop("node-3");
  await writeFile(file, kept);
  await running.launch("node-3");
  await running.ready(["node-3"]);
  const split = await running.recover("node-1");
  assert.equal(split.findings[0]?.condition, "split-brain", split.stdout);
  await follow(t, "split-brain.md", running);

  await Promise.all([running.kill("node-2"), running.kill("node-3")]);
  await rm(running.setup("node-2").dataDirectory, { recursive: true });
  await follow(t, "quorum-lost.md", running);
});

test("all data is lost: the latest backup restores it", async (t) => {
  const path = await mkdtemp(join(tmpdir(), "quorumkit-backups-"));
  t.after(() => rm(path, { recursive: true }));
  const running = await RecoveryCluster.start(t, 3, {
    backup: { enabled: true, storage: { path, encryption: false } },
  });
  for (let count = 0; count < 20; count += 1) await running.write("node-1", `key-${count}`, `value-${count}`);
  const created = await running.command("backup-data", "--config", running.setup("node-2").file);
  assert.equal(created.code, 0, created.stderr);
  for (const id of running.ids) {
    await running.kill(id);
    await rm(running.setup(id).dataDirectory, { recursive: true });
  }
  await follow(t, "complete-loss.md", running);
});
