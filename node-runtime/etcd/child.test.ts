import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { spawnEtcd } from "./child.ts";
import type { EtcdPlan } from "./plan.ts";

/** Runs a script in the place of etcd. */
async function inPlaceOfEtcd(script: string) {
  const plan = { dataDirectory: tmpdir(), configFile: "etcd.yaml" } as EtcdPlan;
  const child = await spawnEtcd(plan, { path: "etcd", version: "", launcher: ["sh", "-c", script] }, (line) => line);
  return { pid: child.pid, said: (await child.ended).lastLines };
}

test("etcd leads a process group of its own, which a terminal's Ctrl+C doesn't reach", async () => {
  const { pid, said } = await inPlaceOfEtcd("ps -o pgid= -p $$");
  assert.deepEqual(said, [String(pid)]);
});

const slack = "/proc/self/timerslack_ns";

test("the timers of etcd may be a millisecond late, those of the node not", { skip: !existsSync(slack) }, async () => {
  const before = readFileSync(slack, "utf8");
  assert.deepEqual((await inPlaceOfEtcd(`cat ${slack}`)).said, ["1000000"]);
  assert.equal(readFileSync(slack, "utf8"), before);
});
