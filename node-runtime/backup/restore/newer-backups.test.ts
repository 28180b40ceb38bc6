import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { openRepository } from "../repository/open.ts";
import { createDelta, createImage, folderSettings, testWriter } from "../repository/testing/fixtures.ts";
import type { BackupWriter, RestorePoint } from "../types.ts";
import { planBootstrap } from "./bootstrap.ts";
import { revisionGap } from "./restore-data.ts";

const restored = { ...testWriter, timeline: "00000000000000a2", generation: 2, ancestors: [testWriter.timeline] };
const day = (number: number): Date => new Date(Date.UTC(2026, 0, number));
let directory: string;

/** Writes a full backup and an incremental one, and returns the ID of the latter. */
async function backUp(
  location: string,
  revision: number,
  at: Date,
  writer: BackupWriter = testWriter,
): Promise<string> {
  const repository = await openRepository(
    folderSettings(join(directory, location), { storage: { encryption: false } }),
  );
  await repository.writeFull(createImage(new Map(), revision, at), writer);
  const { id } = await repository.writeDelta(createDelta(revision + 1, at, [[["kv/a", "1"]]]), writer);
  await repository.close();
  return id;
}

function plan(restore: object = {}): Promise<RestorePoint> {
  const copies = ["offsite", "nas"].map((name) => ({ name, type: "filesystem", path: join(directory, name) }));
  const { value, errors } = readNodeConfig({
    system: "coordinator",
    node: { id: "orders-1" },
    cluster: { name: "orders" },
    backup: { enabled: true, storage: { path: join(directory, "primary"), encryption: false }, copies },
    restore: { from: "offsite", ...restore },
  });
  assert.ok(value?.restore, JSON.stringify(errors));
  return planBootstrap(value, value.restore);
}

describe("a leftover restore", () => {
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "quorumkit-newer-"));
    await backUp("offsite", 10, day(1));
  });
  afterEach(() => rm(directory, { recursive: true }));

  test("reads a copy only while it is up to date, except for PITR", async () => {
    assert.equal((await plan()).revision, 11);
    await backUp("primary", 10, day(1));
    assert.equal((await plan()).revision, 11);
    await backUp("primary", 20, day(2));
    await assert.rejects(plan(), /newer backups in \S+primary\/orders/);
    await assert.rejects(plan({ copied: true }), /newer backups/);
    assert.equal((await plan({ revision: 10 })).revision, 10);
  });

  test("is rejected if another copy is newer", async () => {
    await backUp("nas", 20, day(2));
    await assert.rejects(plan(), /set restore\.from to nas,/);
  });

  test("does not return to a time, revision or timeline that the cluster has continued from", async () => {
    await backUp("primary", 11 + revisionGap, day(2), restored);
    for (const target of [{ at: day(1).toISOString() }, { revision: 10 }, { timeline: testWriter.timeline }]) {
      await assert.rejects(plan(target), /newer backups/);
    }
  });

  test("is rejected if the cluster has kept running with the same target in its config", async () => {
    await backUp("primary", 20, day(2), { ...testWriter, getRestoreTarget: () => '{"at":"latest","revision":10}' });
    await assert.rejects(plan({ revision: 10 }), /newer backups/);
    assert.equal((await plan({ revision: 11 })).revision, 11);
  });

  test("is rejected if the newer backups are unreadable", async () => {
    const id = await backUp("primary", 11, day(1));
    await writeFile(join(directory, "primary", "orders", "delta", `${id}.json`), "corrupted");
    await assert.rejects(plan(), new RegExp(`ignore_backups_up_to to ${id}`));
  });

  test("has an override that expires with the next backup", async () => {
    const override = { ignore_backups_up_to: await backUp("primary", 20, day(2)) };
    assert.equal((await plan(override)).revision, 11);
    await backUp("primary", 11 + revisionGap, day(3), restored);
    await assert.rejects(plan(override), /newer backups/);
  });

  test("ignores the backups of other clusters", async () => {
    await backUp("primary", 20, day(2), { ...restored, cluster: "billing" });
    assert.equal((await plan()).revision, 11);
  });

  test("warns if a copy cannot be listed, and fails if backup.storage cannot", async () => {
    await writeFile(join(directory, "nas"), "");
    assert.match((await plan()).warnings.join(), /cannot check whether nas has newer backups/);
    await writeFile(join(directory, "primary"), "");
    await assert.rejects(plan(), /cannot check whether backup\.storage has newer backups/);
  });
});
