import assert from "node:assert/strict";
import { chmod, mkdir, readdir, readFile, stat, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { EtcdError } from "../../etcd/errors.ts";
import {
  type FormationRecord,
  memberPath,
  type MemberRecord,
  getLastMembershipTime,
  readLocalData,
  assertNoOtherEngineData,
  writeFormation,
  writeMember,
} from "./records.ts";
import { ForeignDataError } from "../data-ownership.ts";
import { createTestConfig, createFakeWal, createTestDirectory } from "./testing/forming-node.ts";

const names = { cluster: "test", nodeId: "node-1", system: "coordinator" };
const at = "2026-01-01T00:00:00.000Z";
const start = { initialCluster: [{ name: "node-1", peerUrl: "http://127.0.0.1:2380" }], state: "new" } as const;
const formation: FormationRecord = { ...names, formationId: "f", start, at };
const member: MemberRecord = { ...names, clusterId: "7", memberId: "1", origin: "founded", at, removedAt: null };

test("derives the state from the files on disk", async (t) => {
  const dataDir = await createTestDirectory(t);
  const kind = async () => (await readLocalData({ dataDir, walDir: undefined })).kind;
  assert.equal(await kind(), "fresh");
  await writeFormation(dataDir, formation);
  assert.deepEqual(await readLocalData({ dataDir }), { kind: "prepared", formation });
  await writeFormation(dataDir, { ...formation, formationId: null, start: { ...start, state: "existing" } });
  assert.equal(await kind(), "joining");
  await writeMember(dataDir, member);
  assert.deepEqual(await readLocalData({ dataDir }), { kind: "lost", member });
  await mkdir(join(dataDir, "etcd", "member", "wal.tmp"), { recursive: true });
  assert.equal(await kind(), "lost");
  await createFakeWal(dataDir);
  assert.equal(await kind(), "member");
  await writeMember(dataDir, { ...member, removedAt: at });
  assert.equal(await kind(), "removed");
});

test("falls back to formation.json without member.json, and fails if both are missing", async (t) => {
  const dataDir = await createTestDirectory(t);
  await createFakeWal(dataDir);
  await assert.rejects(readLocalData({ dataDir }), (error) => {
    assert.ok(error instanceof ForeignDataError);
    assert.equal(error.code, "foreign-data");
    assert.match(error.message, /neither .*member\.json nor .*formation\.json identifies its owner/);
    return true;
  });
  await writeFormation(dataDir, formation);
  assert.deepEqual(await readLocalData({ dataDir }), { kind: "started", formation });
});

test("detects a WAL in a separate directory", async (t) => {
  const dataDir = await createTestDirectory(t);
  const walDir = await createTestDirectory(t);
  await writeFormation(dataDir, formation);
  assert.equal((await readLocalData({ dataDir, walDir })).kind, "prepared");
  await mkdir(join(walDir, "etcd"));
  await writeFile(join(walDir, "etcd", "0.wal"), "");
  assert.equal((await readLocalData({ dataDir, walDir })).kind, "started");
});

test("the last membership time is the last WAL write or the admission that the node ran with", async (t) => {
  const dataDir = await createTestDirectory(t);
  assert.equal(await getLastMembershipTime({ dataDir }), undefined);
  await createFakeWal(dataDir);
  const log = join(dataDir, "etcd", "member", "wal");
  for (const name of await readdir(log)) await utimes(join(log, name), 1_800_000_000, 1_800_000_000);
  assert.equal(await getLastMembershipTime({ dataDir }), 1_800_000_000_000);
  await writeMember(dataDir, { ...member, admittedAt: new Date(1_700_000_000_000).toISOString() });
  assert.equal(await getLastMembershipTime({ dataDir }), 1_800_000_000_000);
  await writeMember(dataDir, { ...member, admittedAt: new Date(1_900_000_000_000).toISOString() });
  assert.equal(await getLastMembershipTime({ dataDir }), 1_900_000_000_000);
});

test("writes records atomically, readable only by their owner, and leaves no temporary files", async (t) => {
  const dataDir = join(await createTestDirectory(t), "new");
  await writeMember(dataDir, member);
  assert.equal((await stat(memberPath(dataDir))).mode & 0o777, 0o600);
  assert.deepEqual(await readdir(dataDir), ["member.json"]);
  assert.deepEqual(JSON.parse(await readFile(memberPath(dataDir), "utf8")), {
    cluster: "test",
    node_id: "node-1",
    system: "coordinator",
    cluster_id: "7",
    member_id: "1",
    origin: "founded",
    at,
    removed_at: null,
  });
});

test("rejects a corrupted record and an unwritable directory with instructions", async (t) => {
  const dataDir = await createTestDirectory(t);
  for (const text of ["", "{", "[]", '{"cluster":"test"}']) {
    await writeFile(memberPath(dataDir), text);
    await assert.rejects(readLocalData({ dataDir }), (error) => {
      assert.ok(error instanceof ForeignDataError);
      assert.match(error.message, /member\.json is corrupted.*remove-node.*empty storage\.data_dir/s);
      return true;
    });
  }
  if (process.getuid?.() === 0) return;
  await chmod(dataDir, 0o500);
  await assert.rejects(writeMember(dataDir, member), (error) => {
    assert.ok(error instanceof EtcdError);
    assert.equal(error.code, "etcd-permission");
    return true;
  });
  await chmod(dataDir, 0o700);
});

test("does not ignore state that belongs to the other engine", async (t) => {
  const endpoint = { id: "node-1", apiPort: 8080, peerPort: 2380 };
  const embedded = (dataDir: string) => {
    const { value } = readNodeConfig({ system: "coordinator", node: { id: "node-1" }, storage: { data_dir: dataDir } });
    assert.ok(value !== undefined);
    return value;
  };
  const first = await createTestDirectory(t);
  await mkdir(join(first, "store"));
  await writeFile(join(first, "store", "lock.sqlite"), "");
  await assertNoOtherEngineData(createTestConfig(endpoint, [], first));
  await writeFile(join(first, "store", "store.sqlite"), "");
  await assertNoOtherEngineData(embedded(first));
  await assert.rejects(assertNoOtherEngineData(createTestConfig(endpoint, [], first)), (error) => {
    assert.ok(error instanceof ForeignDataError);
    assert.match(error.message, /embedded store .*Set consensus\.engine to embedded.*a different storage\.data_dir/);
    return true;
  });
  const second = await createTestDirectory(t);
  await assertNoOtherEngineData(embedded(second));
  await createFakeWal(second);
  await writeMember(second, member);
  await assertNoOtherEngineData(createTestConfig(endpoint, [], second));
  await assert.rejects(
    assertNoOtherEngineData(embedded(second)),
    /member of cluster test.*Set consensus\.engine to etcd/,
  );
});
