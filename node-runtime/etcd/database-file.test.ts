import assert from "node:assert/strict";
import { mkdir, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { EtcdMaintenance } from "../cluster/etcd-maintenance.ts";
import { defragmentTimeoutMilliseconds } from "../cluster/free-space.ts";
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

test("the time that a defragmentation may take does not count as unresponsive", async (t) => {
  const plan = { etcdDirectory: await temporaryDirectory(t) };
  const directory = join(plan.etcdDirectory, "member", "snap");
  await mkdir(directory, { recursive: true });
  let now = 0;
  let publish: (view: object | undefined) => void = () => undefined;
  t.mock.method(performance, "now", () => now);
  const maintenance = new EtcdMaintenance({
    etcd: { plan, state: { phase: "running", serving: true } },
    monitor: { current: undefined, subscribe: (listener: typeof publish) => (publish = listener) },
  } as unknown as ConstructorParameters<typeof EtcdMaintenance>[0]);
  const expectAfter = (elapsed: number, milliseconds: number): void => {
    now += elapsed;
    assert.deepEqual(maintenance.probe(), { state: "unresponsive", milliseconds });
  };
  await writeFile(join(directory, "db.tmp.1"), "");
  expectAfter(40_000, 0);
  await rm(join(directory, "db.tmp.1"));
  expectAfter(40_000, 0);
  expectAfter(defragmentTimeoutMilliseconds, 80_000);
  publish({});
  publish(undefined);
  expectAfter(40_000, 40_000);
});
