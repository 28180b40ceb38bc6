import assert from "node:assert/strict";
import { readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { ForeignDataError } from "../data-ownership.ts";
import { readmit } from "./readmission.ts";
import { memberPath, readMember, writeFormation, writeMember } from "./records.ts";
import { formCluster } from "./form-cluster.ts";
import { Formation } from "./formation.ts";
import { createTestConfig, createTestDirectory } from "./testing/forming-node.ts";

const names = { cluster: "test", nodeId: "node-1", system: "coordinator" };
const bootstrapped = "2026-01-01T00:00:00.000Z";
const removed = "2026-02-01T00:00:00.000Z";
const before = "2026-01-31T23:59:59.999Z";
const later = "2026-02-01T00:00:00.001Z";

/** Creates the directory of a current or removed member, with an admission file next to it. */
async function createMemberDirectory(
  t: TestContext,
  { removedAt, admission }: { removedAt: string | null; admission?: string },
): Promise<{ data: string; file: string }> {
  const data = await createTestDirectory(t);
  const config = await createTestDirectory(t);
  const start = { initialCluster: [], state: "new" } as const;
  await writeFormation(data, { ...names, formationId: "f", start, at: bootstrapped });
  await writeMember(data, { ...names, clusterId: "7", memberId: "17", origin: "founded", at: bootstrapped, removedAt });
  const file = join(config, "admission");
  if (admission !== undefined) await writeFile(file, admission);
  return { data, file };
}

function admittedAt(time: string): string {
  return JSON.stringify({ admitted_at: time });
}

async function assertUnchanged(data: string): Promise<void> {
  assert.deepEqual((await readdir(data)).sort(), ["formation.json", "member.json"]);
}

test("clears the removal marker of a node that was admitted after its removal", async (t) => {
  const { data, file } = await createMemberDirectory(t, { removedAt: removed, admission: admittedAt(later) });
  assert.equal(await readmit(data, file), true);
  assert.deepEqual((await readdir(data)).sort(), ["formation-removed-17.json", "member-removed-17.json"]);
  assert.equal(await readMember(data), undefined);
  assert.equal(await readmit(data, file), false);
});

test("repeats the steps after a crash between them", async (t) => {
  const { data, file } = await createMemberDirectory(t, { removedAt: removed, admission: admittedAt(later) });
  await readmit(data, file);
  await writeMember(data, {
    ...names,
    clusterId: "7",
    memberId: "17",
    origin: "founded",
    at: bootstrapped,
    removedAt: removed,
  });
  assert.equal(await readmit(data, file), true);
  assert.deepEqual((await readdir(data)).sort(), ["formation-removed-17.json", "member-removed-17.json"]);
});

test("changes nothing if the admission is missing or not newer than the removal", async (t) => {
  for (const time of [before, removed]) {
    const { data, file } = await createMemberDirectory(t, { removedAt: removed, admission: admittedAt(time) });
    assert.equal(await readmit(data, file), false);
    await assertUnchanged(data);
  }
  const { data, file } = await createMemberDirectory(t, { removedAt: removed });
  for (const none of [file, undefined, ""]) assert.equal(await readmit(data, none), false);
  await assertUnchanged(data);
});

test("leaves a current member and an empty directory unchanged, whatever the file contains", async (t) => {
  const { data, file } = await createMemberDirectory(t, { removedAt: null, admission: "{" });
  assert.equal(await readmit(data, file), false);
  await assertUnchanged(data);
  assert.equal(await readmit(await createTestDirectory(t), file), false);
});

test("does not readmit if the admission file is invalid", async (t) => {
  const texts = ["", "{", "[]", "{}", '{"admitted_at":1}', '{"admitted_at":"tomorrow"}', '{"admitted_at":"2027"}'];
  for (const text of texts) {
    const { data, file } = await createMemberDirectory(t, { removedAt: removed, admission: text });
    await assert.rejects(readmit(data, file), (error) => {
      assert.ok(error instanceof ForeignDataError);
      assert.match(error.message, /QUORUMKIT_ADMISSION_FILE.*is corrupted.*pulumi up writes it/s);
      return true;
    });
    await assertUnchanged(data);
  }
});

test("does not readmit if the removal marker is invalid", async (t) => {
  const { data, file } = await createMemberDirectory(t, { removedAt: "some day", admission: admittedAt(later) });
  await assert.rejects(readmit(data, file), /removed_at is not a valid time: "some day"/);
  await assertUnchanged(data);
  await writeFile(memberPath(data), "{");
  await assert.rejects(readmit(data, file), /member\.json is corrupted/);
  await assertUnchanged(data);
});

test("does not readmit if the admission path is a directory", async (t) => {
  const { data } = await createMemberDirectory(t, { removedAt: removed });
  await assert.rejects(readmit(data, await createTestDirectory(t)), /EISDIR/);
  await assertUnchanged(data);
});

test("a removed node waits until it is admitted, then forms its cluster as a fresh node", async (t) => {
  const { data, file } = await createMemberDirectory(t, { removedAt: removed });
  const config = createTestConfig({ id: "node-1", apiPort: 8080, peerPort: 2380 }, [], data);
  const formation = new Formation();
  const form = (signal: AbortSignal, onWaiting: (reasons: readonly string[]) => void) =>
    formCluster({
      config: () => config,
      peers: undefined,
      formation,
      version: "0.0.0-test",
      signal,
      onWaiting,
      admissionFile: file,
    });
  const stop = new AbortController();
  const output: string[] = [];
  await assert.rejects(
    form(stop.signal, (reasons) => {
      output.push(...reasons);
      stop.abort(new Error("seen"));
    }),
  );
  assert.match(output.join(), /was removed from its cluster at 2026-02-01/);
  await writeFile(file, admittedAt(later));
  const start = await form(new AbortController().signal, () => undefined);
  assert.equal(start.state, "new");
});
