import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { mkdir, mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import {
  parseConfigFileArg,
  findNodes,
  identify,
  isRunning,
  listConfigFiles,
  observeProcess,
  parsePs,
  signalProcess,
  waitForExit,
} from "./process-table.ts";
import { spawnLookalike } from "./testing/lookalike-process.ts";

test("identifies a node only by its config file", () => {
  const program = ["/usr/bin/node", "/x/quorumkit-node.ts"];
  for (const option of ["--config", "-c"]) {
    assert.equal(parseConfigFileArg([...program, "start", option, "/a/node.yaml"]), "/a/node.yaml");
  }
  for (const other of [
    ["vi", "/a/node.yaml"],
    [...program, "start"],
    ["start", "--config", "/a/node.yaml"],
  ]) {
    assert.equal(parseConfigFileArg(other), undefined);
  }
});

test("finds, signals and waits for a process", async () => {
  const file = `/tmp/lookalike-${process.pid}.yaml`;
  const child = await spawnLookalike(file);
  const [found, ...more] = await findNodes(file);
  assert.equal(more.length, 0);
  assert.equal(found?.pid, child.pid);
  assert.ok(found !== undefined && (await isRunning(found)));
  assert.ok(await signalProcess(found, "SIGTERM"));
  assert.ok(await waitForExit(found, 60_000));
  assert.deepEqual(await findNodes(file), []);
  assert.equal(await signalProcess(found, "SIGTERM"), false);
});

test(
  "finds a manually started node by its absolute path, even through a symlink",
  { skip: process.platform !== "linux" },
  async (t) => {
    const home = await mkdtemp(join(tmpdir(), "quorumkit-by-hand-"));
    t.after(() => rm(home, { recursive: true }));
    await mkdir(join(home, "disk"));
    await symlink("disk", join(home, "srv"));
    const child = await spawnLookalike("node.yaml", join(home, "srv"));
    try {
      for (const folder of ["disk", "srv"]) {
        const found = await findNodes(join(home, folder, "node.yaml"));
        assert.deepEqual(
          found.map(({ pid }) => pid),
          [child.pid],
        );
      }
      assert.deepEqual(await findNodes(join(home, "node.yaml")), []);
      assert.ok((await listConfigFiles()).includes(join(home, "disk", "node.yaml")));
    } finally {
      child.kill("SIGKILL");
    }
  },
);

test("never signals a process with the same pid but a different start time", async () => {
  const child = await spawnLookalike("/tmp/other.yaml");
  try {
    const pid = child.pid ?? 0;
    const real = await identify(pid);
    assert.ok(real);
    assert.equal(await signalProcess({ pid, startedAt: "an earlier boot:1" }, "SIGKILL"), false);
    assert.ok(await isRunning(real));
  } finally {
    child.kill("SIGKILL");
  }
});

test("parses the output of ps on systems without /proc", () => {
  const output = [
    "  501 Ss   Sat Nov 21 03:51:46 2026 /usr/local/bin/node /x/quorumkit-node.ts start --config /a/node.yaml",
    "  502 Z    Sat Nov  7 03:51:46 2026 (node)",
    "",
  ].join("\n");
  assert.deepEqual(parsePs(output), [
    {
      pid: 501,
      startedAt: "Sat Nov 21 03:51:46 2026",
      command: ["/usr/local/bin/node", "/x/quorumkit-node.ts", "start", "--config", "/a/node.yaml"],
    },
  ]);
});

test("a node whose program was removed is outdated, regardless of its version", async () => {
  const folder = mkdtempSync(join(tmpdir(), "quorumkit-observe-"));
  const program = join(folder, "quorumkit-node.mjs");
  const configFile = join(folder, "node.yaml");
  writeFileSync(program, "console.log(1);setInterval(()=>{},1000)");
  const child = spawn(process.execPath, [program, "start", "--config", configFile]);
  try {
    await once(child.stdout, "data");
    assert.equal((await observeProcess({ configFile, timeoutMs: 1 })).runtime, "current");
    rmSync(program);
    assert.equal((await observeProcess({ configFile, timeoutMs: 1 })).runtime, "outdated");
  } finally {
    child.kill("SIGKILL");
    rmSync(folder, { recursive: true });
  }
});
