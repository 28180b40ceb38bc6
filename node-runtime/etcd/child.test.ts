import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { spawnEtcd } from "./child.ts";
import type { EtcdPlan } from "./plan.ts";

/** Runs a script instead of etcd. */
async function spawnScript(script: string) {
  const plan = { dataDirectory: tmpdir(), configFile: "etcd.yaml" } as EtcdPlan;
  const child = await spawnEtcd(plan, { path: "etcd", version: "", launcher: ["sh", "-c", script] }, (line) => line);
  return { pid: child.pid, lines: (await child.ended).lastLines };
}

test("runs etcd in its own process group, so Ctrl+C in a terminal does not reach it", async () => {
  const { pid, lines } = await spawnScript("ps -o pgid= -p $$");
  assert.deepEqual(lines, [String(pid)]);
});

const slack = "/proc/self/timerslack_ns";

test("sets a timer slack of 1 ms for etcd but not for the node", { skip: !existsSync(slack) }, async () => {
  const before = readFileSync(slack, "utf8");
  assert.deepEqual((await spawnScript(`cat ${slack}`)).lines, ["1000000"]);
  assert.equal(readFileSync(slack, "utf8"), before);
});
