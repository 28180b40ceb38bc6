/** `recover` fails if it cannot verify what it would report. */
import assert from "node:assert/strict";
import { copyFile, mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { RecoveryCluster } from "./recovery-cluster.ts";

test("recover neither reports success nor replaces data if a check cannot run", async (t) => {
  const running = await RecoveryCluster.start(t, 3);
  const [first = "", second = ""] = running.ids;
  const { file, dataDirectory } = running.setup(first);
  const fails = async (message: RegExp, ...args: string[]) => {
    const { code, stdout, stderr } = await running.command("recover", ...args);
    assert.match(stdout + stderr, message);
    assert.equal(code, 1);
  };

  await copyFile(file, `${file}.copy.yaml`);
  await fails(/its process was not found/, "restart", "--stop", "--yes", "--config", `${file}.copy.yaml`);

  await running.signal(second, "SIGSTOP");
  await fails(/a split brain cannot be ruled out/, "split-brain", "--config", file);
  await running.signal(second, "SIGCONT");
  await running.ready();

  await running.stop(first);
  // Unlike a missing permission, this also makes the file unreadable for root.
  await rm(join(dataDirectory, "member.json"));
  await mkdir(join(dataDirectory, "member.json"));
  await fails(/not checked: .*member\.json/, "--act", "--config", file);
  assert.deepEqual(await running.processes(first), []);
});
