import assert from "node:assert/strict";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { recoverPendingRestore } from "../../../backup/restore/switch.ts";
import { exists } from "../../../common/files.ts";
import { temporaryDirectory, testConfig } from "../../../node/testing/in-process-node.ts";
import { lockDirectory } from "../../../store/embedded/lock.ts";
import { inspectMemberData, scheduleReset } from "./member-data.ts";

test("a reset leaves a running member alone, and its next start moves everything aside", async (t) => {
  const directory = await temporaryDirectory(t);
  const config = testConfig(directory);
  for (const name of ["etcd", "restoring-1"]) await mkdir(join(directory, name));
  await writeFile(join(directory, "member.json"), "unreadable");
  assert.equal((await inspectMemberData(config)).state, "corrupted");

  const lock = lockDirectory(directory);
  const movedTo = await scheduleReset(config, 0);
  await inspectMemberData(config);
  assert.ok(await exists(join(directory, "etcd")));
  lock.release();

  await recoverPendingRestore(config);
  assert.deepEqual(await inspectMemberData(config), { state: "empty" });
  assert.equal(await readFile(join(movedTo ?? "", "member.json"), "utf8"), "unreadable");
  assert.ok(await exists(join(movedTo ?? "", "restoring-1")));
  assert.equal(await scheduleReset(config, 1_000), null);
});
