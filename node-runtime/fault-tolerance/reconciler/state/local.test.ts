import assert from "node:assert/strict";
import { mkdir, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory, testConfig } from "../../../node/testing/in-process-node.ts";
import { checkEtcd, gatherLocal } from "./local.ts";

test("a file that cannot be read is unchecked, and only invalid content is corruption", async (t) => {
  const directory = await temporaryDirectory(t);
  const base = testConfig(directory);
  const config = { ...base, consensus: { ...base.consensus, engine: "etcd" as const } };
  const file = join(directory, "member.json");
  // Unlike a missing permission, this also fails for root.
  await mkdir(file);
  const unreadable = await gatherLocal(config, []);
  assert.deepEqual(
    [unreadable.corruption.database, unreadable.crashed, unreadable.unchecked?.length],
    [null, false, 1],
  );
  await rmdir(file);
  await writeFile(file, "{");
  assert.match((await gatherLocal(config, [])).corruption.database ?? "", /is corrupted/);
});

test("a database check that cannot run reports neither corruption nor success", async (t) => {
  const directory = await temporaryDirectory(t);
  const install = (name: string, script: string) =>
    writeFile(join(directory, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const check = async (script?: string) => {
    if (script !== undefined) await install("etcdutl", script);
    return Object.keys(await checkEtcd("db", join(directory, "etcd")));
  };
  await install("etcd", "echo 'etcd Version: 3.6.17'");
  assert.deepEqual(await check(), ["unchecked"]);
  assert.deepEqual(await check("kill -KILL $$"), ["unchecked"]);
  assert.deepEqual(await check("echo 'open db: permission denied' >&2; exit 1"), ["unchecked"]);
  assert.deepEqual(await check("echo 'invalid database' >&2; exit 1"), ["corruption"]);
  assert.deepEqual(await check("true"), []);
});
