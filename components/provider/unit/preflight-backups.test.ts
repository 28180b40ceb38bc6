/** Each fake host has its own directory for `/mnt`. Its `/mnt/nas` may link to a directory that the hosts share. */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { hostPreflightInputs } from "../../resources/host/inputs/units.ts";
import { checkBackupDirectories } from "./preflight-backups.ts";
import { fakeSsh } from "./testing/fake-ssh.ts";

/** Hosts are written as one letter each. */
function toInputs(names: string, more: object) {
  const toHost = (name: string) => {
    const member = { id: name, dataDirectory: "/data" };
    return { name, host: name, member, units: [], ports: [], dataDirectories: [], requires: [] };
  };
  return hostPreflightInputs.parse({ cluster: "orders", hosts: names.split("").map(toHost), restores: false, ...more });
}

/** The hosts a and b have mounted the share, and c has not. */
function setUp(t: TestContext) {
  const root = folderFor(t);
  for (const path of ["bin", "share", "a", "b", "c/nas"]) mkdirSync(join(root, path), { recursive: true });
  for (const host of ["a", "b"]) symlinkSync(join(root, "share"), join(root, host, "nas"));
  const addCommand = (name: string, script: string): void => {
    writeFileSync(join(root, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  };
  addCommand("sleep", "");
  addCommand("runuser", "exit 1");
  fakeSsh(t, `PATH=${root}/bin:$PATH sh -c "$(printf %s "$command" | sed "s|/mnt/|${root}/$host/|g")"`);
  const check = async (inputs: ReturnType<typeof toInputs>, before?: typeof inputs) => {
    const warnings: string[] = [];
    const log = (_severity: string, message: string) => Promise.resolve(void warnings.push(message));
    const keepsData = before !== undefined && !inputs.restores;
    const problems = await checkBackupDirectories({ before, inputs, keepsData }, { log });
    return { problems: problems.join("\n"), warnings: warnings.join("\n") };
  };
  return { root, check, addCommand };
}

const storage = { backupDirectory: "/mnt/nas/backups", copyDirectories: [] };
const copy = { copyDirectories: ["/mnt/nas/copy"] };
const accepted = { problems: "", warnings: "" };

test("proves that a directory is shared before it exists, and leaves nothing behind", async (t) => {
  const { root, check } = setUp(t);
  assert.deepEqual(await check(toInputs("ab", { ...storage, ...copy })), accepted);
  assert.deepEqual(await check(toInputs("c", storage)), accepted);
  const { problems } = await check(toInputs("abc", { ...storage, ...copy }));
  assert.match(problems, /^backup.storage.path \S+ is not shared: host c \(c\) cannot read a file that host a/);
  assert.match(problems, /^the backup.copies path \/mnt\/nas\/copy is not shared/m);
  assert.deepEqual([readdirSync(join(root, "share")), readdirSync(join(root, "c/nas"))], [[], []]);
});

test("uses the service user if root has no access", async (t) => {
  const { root, check, addCommand } = setUp(t);
  addCommand("timeout", '[ -n "$AS_USER" ] && shift && "$@"');
  assert.match((await check(toInputs("ab", storage))).problems, /host a \(a\) cannot write.*create the user quorumkit/);
  addCommand("runuser", 'shift 3; AS_USER=yes "$@"');
  assert.deepEqual(await check(toInputs("ab", storage)), accepted);
  assert.deepEqual(readdirSync(join(root, "share")), []);
});

test("only warns about a fault that the running cluster already has", async (t) => {
  const { check } = setUp(t);
  const unshared = toInputs("abc", storage);
  const upgrades = [await check(unshared, unshared), await check(toInputs("abc", copy), toInputs("abc", {}))];
  for (const { problems, warnings } of upgrades) assert.deepEqual([problems, /not shared/.test(warnings)], ["", true]);
  assert.match((await check(toInputs("cab", storage), toInputs("ab", storage))).problems, /not shared: host c/);
  assert.match((await check(toInputs("abc", { ...storage, ...copy }), unshared)).problems, /^the backup.copies/);
  assert.match((await check({ ...unshared, restores: true }, unshared)).problems, /not shared/);
});

test("rejects a restore from a directory that lacks another host's newest backup", async (t) => {
  const { root, check } = setUp(t);
  const addBackup = (disk: string, id: string): void => {
    const folder = join(root, disk, "orders", id.split("-")[0] ?? "");
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, `${id}.json`), "");
  };
  const inputs = toInputs("abc", { restores: true, restoreDirectory: "/mnt/nas/orders" });
  addBackup("share", "full-20270101T020000Z-9-aaaa");
  assert.deepEqual(await check(inputs), accepted);
  addBackup("c/nas", "full-20270101T010000Z-5-bbbb");
  addBackup("c/nas", "delta-20270101T020000Z-10-cccc");
  assert.match(
    (await check(inputs)).problems,
    /host c \(c\) has the newest backup, delta-\S+-10-cccc, which is missing on host a \(a\), host b/,
  );
});
