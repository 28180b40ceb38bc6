import assert from "node:assert/strict";
import { mkdir, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { EtcdMaintenance } from "../cluster/etcd-maintenance.ts";
import { temporaryDirectory } from "../node/testing/in-process-node.ts";
import { isTooLargeToHash, maxHashedBytes } from "./database-file.ts";

test("only a database above the limit is too large to hash", async (t) => {
  const plan = { etcdDirectory: await temporaryDirectory(t) };
  assert.equal(isTooLargeToHash(plan), false);
  const directory = join(plan.etcdDirectory, "member", "snap");
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, "db"), "");
  await truncate(join(directory, "db"), maxHashedBytes);
  assert.equal(isTooLargeToHash(plan), false);
  await truncate(join(directory, "db"), maxHashedBytes + 1);
  assert.equal(isTooLargeToHash(plan), true);
});

test("etcd counts as unresponsive only since its defragmentation has last made progress", async (t) => {
  const plan = { etcdDirectory: await temporaryDirectory(t) };
  const directory = join(plan.etcdDirectory, "member", "snap");
  await mkdir(directory, { recursive: true });
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const maintenance = new EtcdMaintenance({
    etcd: { plan, state: { phase: "running", serving: true } },
    monitor: { current: undefined, subscribe: () => () => undefined },
  } as unknown as ConstructorParameters<typeof EtcdMaintenance>[0]);
  const probeLater = () => {
    now += 40_000;
    return maintenance.probe();
  };
  for (const copied of ["a", "ab"]) {
    await writeFile(join(directory, "db.tmp.1"), copied);
    assert.deepEqual(probeLater(), { state: "unresponsive", milliseconds: 0 });
  }
  assert.deepEqual(probeLater(), { state: "unresponsive", milliseconds: 40_000 });
});
