/** Failure modes with a real etcd: each has its own error code, and etcd recovers if it can. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import pino from "pino";
import { fillDisk } from "../../test/support/disk.ts";
import { freePorts } from "../../test/support/ports.ts";
import { recordingLog } from "../node/testing/in-process-node.ts";
import { EtcdClient } from "../store/etcd/client.ts";
import { startManagedEtcd } from "./managed-etcd.ts";
import type { EtcdPlan } from "./plan.ts";
import {
  addCleanup,
  occupyPort,
  startTestEtcd,
  TestCa,
  testDirectory,
  testPlan,
  waitForState,
} from "./testing/managed-etcd.ts";

const run = promisify(execFile);
const quick = { backoff: { initial: 20, max: 200 } };

/** @returns the number of acknowledged writes, of 512 KiB each */
async function writeUntilRejected(client: EtcdClient): Promise<number> {
  const value = Buffer.alloc(512 * 1024, "x");
  for (let number = 1; ; number += 1) {
    try {
      await client.txn({ success: [{ request_put: { key: Buffer.from(`kv/${number}`), value } }] });
    } catch {
      return number - 1;
    }
  }
}

/** etcd records its storage version some time after it starts serving. */
async function waitForStorageVersion(plan: EtcdPlan): Promise<void> {
  const client = new EtcdClient({ endpoints: [plan.localUrl], timeoutMilliseconds: 5_000 });
  while ((await client.status()).storageVersion !== "3.6.0") await delay(20);
  client.close();
}

/** Mounts a tmpfs. These tests run as root, so they also use mounts to provoke permission errors. */
async function mount(t: TestContext, options: string, directory?: string): Promise<string> {
  const target = directory ?? (await testDirectory(t));
  await mkdir(target, { recursive: true });
  await run("mount", ["-t", "tmpfs", "-o", options, "quorumkit-test", target]);
  addCleanup(t, () => run("umount", [target]));
  return target;
}

function failedStart(plan: EtcdPlan) {
  return startManagedEtcd({ plan, log: recordingLog().log, ...quick });
}

test("names the port and its option if the port is in use", async (t) => {
  const [free = 0] = await freePorts(1);
  const taken = await occupyPort(t);
  const asClient = testPlan(await testDirectory(t), { ports: [taken, free] });
  await assert.rejects(failedStart(asClient), {
    code: "etcd-port-in-use",
    message: new RegExp(`^consensus\\.client_port: port ${taken} is already in use on 127\\.0\\.0\\.1\\. Stop`),
  });
  const asPeer = testPlan(await testDirectory(t), { ports: [free, taken] });
  await assert.rejects(failedStart(asPeer), { code: "etcd-port-in-use", message: /^consensus\.peer_port: / });
  // Nothing was started, and the directory is unlocked.
  assert.ok(!(await readdir(asPeer.dataDirectory)).includes("etcd"));
  const { etcd } = await startTestEtcd(t, testPlan(asPeer.dataDirectory, { ports: await freePorts(2) }));
  await etcd.whenServing();
});

test("waits for a port that was taken while etcd was down", async (t) => {
  const ports = await freePorts(2);
  const plan = testPlan(await testDirectory(t), { ports });
  const { etcd } = await startTestEtcd(t, plan, quick);
  await etcd.whenServing();
  const { createServer } = await import("node:net");
  const thief = createServer();
  const { pid } = etcd.state;
  assert.ok(pid !== undefined);
  const unsubscribe = etcd.subscribe(({ phase }) => {
    if (phase === "backing-off" && !thief.listening) thief.listen(plan.clientPort, "127.0.0.1");
  });
  process.kill(pid, "SIGKILL");
  const { reason } = await waitForState(etcd, (state) => state.reason?.code === "etcd-port-in-use");
  assert.match(reason?.message ?? "", /^consensus\.client_port: port \d+ is already in use on 127\.0\.0\.1/);
  unsubscribe();
  thief.close();
  await etcd.whenServing();
});

test("reports a read-only data directory", async (t) => {
  const directory = await mount(t, "ro,size=1m");
  const plan = testPlan(directory, { ports: await freePorts(2) });
  await assert.rejects(failedStart(plan), { code: "etcd-permission", message: /storage\.data_dir/ });
});

test("reports a read-only etcd directory", async (t) => {
  const plan = testPlan(await testDirectory(t), { ports: await freePorts(2) });
  await mount(t, "ro,size=1m", plan.etcdDirectory);
  await assert.rejects(failedStart(plan), { code: "etcd-permission", message: /read-only file system/ });
});

test("does not touch data written by a newer etcd", async (t) => {
  const plan = testPlan(await testDirectory(t), { ports: await freePorts(2) });
  const { etcd } = await startTestEtcd(t, plan);
  await etcd.whenServing();
  await waitForStorageVersion(plan);
  await etcd.stop();
  const file = join(plan.etcdDirectory, "member/snap/db");
  const database = await readFile(file, "latin1");
  assert.match(database, /storageVersion3\.6\.0/);
  await writeFile(file, database.replaceAll("storageVersion3.6.0", "storageVersion3.7.0"), "latin1");
  await assert.rejects(failedStart(plan), { code: "etcd-data-newer", message: /newer etcd \(3\.7\.0\)/ });
});

test("detects a member of a different cluster", async (t) => {
  const directory = await testDirectory(t);
  const ports = await freePorts(4);
  const initialCluster = [1, 2].map((number) => ({
    name: `node-${number}`,
    peerUrl: `http://127.0.0.1:${ports[2 * number - 1] ?? 0}`,
  }));
  const etcds = await Promise.all(
    ["blue", "green"].map(async (clusterName, index) => {
      const name = `node-${index + 1}`;
      const plan = testPlan(join(directory, name), {
        name,
        clusterName,
        ports: ports.slice(2 * index, 2 * index + 2),
        start: { initialCluster, state: "new" },
      });
      return (await startTestEtcd(t, plan)).etcd;
    }),
  );
  const [first] = etcds;
  assert.ok(first !== undefined);
  const { phase, serving } = await waitForState(first, ({ reason }) => reason?.code === "foreign-data");
  assert.deepEqual({ phase, serving }, { phase: "running", serving: false });
  // The member never reaches a quorum, but it can still be stopped.
  const waiting = assert.rejects(first.whenServing());
  await first.stop();
  await waiting;
});

test("reports unusable certificates", async (t) => {
  const directory = await testDirectory(t);
  const ca = await TestCa.create(join(directory, "certificates"));
  const one = await ca.issue("one");
  const other = await ca.issue("other");
  const tls = { ...one, key_file: other.key_file };
  const plan = testPlan(join(directory, "data"), { ports: await freePorts(2), tls });
  await assert.rejects(failedStart(plan), { code: "etcd-certificates", message: /p2p\.tls/ });
});

test("can abort a startup that waits for other members", async (t) => {
  const [client = 0, peer = 0, unusedPort = 0] = await freePorts(3);
  const plan = testPlan(await testDirectory(t), {
    ports: [client, peer],
    start: {
      state: "existing",
      initialCluster: [
        { name: "node-1", peerUrl: `http://127.0.0.1:${peer}` },
        { name: "node-2", peerUrl: `http://127.0.0.1:${unusedPort}` },
      ],
    },
  });
  const giveUp = new AbortController();
  const write = (line: string): void => {
    if (line.includes('"etcd-peers-unreachable"')) giveUp.abort(new Error("enough"));
  };
  const log = pino({}, { write });
  await assert.rejects(startManagedEtcd({ plan, log, ...quick, signal: giveUp.signal }), /enough/);
});

test("reports a disk that is too small for the WAL, and starts once there is space", async (t) => {
  const directory = await mount(t, "size=24m");
  const plan = testPlan(directory, { ports: await freePorts(2) });
  await assert.rejects(failedStart(plan), { code: "etcd-disk-full", message: /Free some disk space/ });
  await run("mount", ["-o", "remount,size=200m", directory]);
  const { etcd } = await startTestEtcd(t, plan);
  await etcd.whenServing();
});

test("reports a full disk and recovers automatically with all acknowledged writes", async (t) => {
  const directory = await mount(t, "size=200m");
  const plan = testPlan(directory, { ports: await freePorts(2) });
  const { etcd } = await startTestEtcd(t, plan, quick);
  await etcd.whenServing();
  const client = new EtcdClient({ endpoints: [plan.localUrl], timeoutMilliseconds: 5_000 });
  addCleanup(t, () => {
    client.close();
  });
  const freeDisk = await fillDisk(directory);
  const full = waitForState(etcd, ({ reason }) => reason?.code === "etcd-disk-full");
  const acknowledged = await writeUntilRejected(client);
  const { reason } = await full;
  assert.match(reason?.message ?? "", /is full\. Free some disk space/);
  await freeDisk();
  await etcd.whenServing();
  const { kvs } = await client.range({ key: Buffer.from("kv/"), range_end: Buffer.from("kv0"), keys_only: true });
  const keys = kvs.map(({ key }) => key.toString());
  for (let number = 1; number <= acknowledged; number += 1) assert.ok(keys.includes(`kv/${number}`));
});
