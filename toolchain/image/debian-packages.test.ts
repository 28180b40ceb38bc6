import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { readDatabase, readStatusFolder, statusFolder } from "./debian-packages.ts";

let folder: string;

before(() => {
  folder = mkdtempSync(join(tmpdir(), "quorumkit-debian-packages-"));
});

after(() => {
  rmSync(folder, { recursive: true, force: true });
});

function stanza(name: string, state = "install ok installed"): string {
  return `Package: ${name}\nStatus: ${state}\nArchitecture: amd64\nVersion: 1.0-1\n`;
}

test("lists the paths of a package and finds the owner of a path", () => {
  const database = join(folder, "dpkg");
  mkdirSync(join(database, "info"), { recursive: true });
  writeFileSync(
    join(database, "status"),
    [stanza("dash"), stanza("libc6"), stanza("gone", "deinstall ok config-files")].join("\n"),
  );
  writeFileSync(join(database, "info", "dash.list"), "/.\n/usr\n/nowhere/bin/dash\n");
  writeFileSync(join(database, "info", "libc6:amd64.list"), "/.\n/nowhere/libc.so.6\n");
  const { packages, listPaths, findOwner } = readDatabase(database);
  assert.deepEqual([...packages.keys()], ["dash", "libc6"]);
  assert.deepEqual(listPaths("dash"), ["/usr", "/nowhere/bin/dash"]);
  assert.equal(findOwner("/nowhere/libc.so.6"), "libc6");
  assert.equal(findOwner("/nowhere/else"), undefined);
});

test("reads one status file per package in an image without a package manager", () => {
  const statusDirectory = join(folder, statusFolder);
  mkdirSync(statusDirectory, { recursive: true });
  for (const name of ["zlib1g", "dash"]) writeFileSync(join(statusDirectory, name), stanza(name));
  assert.deepEqual(
    readStatusFolder(folder).map(({ name, version }) => `${name} ${version}`),
    ["dash 1.0-1", "zlib1g 1.0-1"],
  );
});

test("rejects a package without a version, and names it", () => {
  writeFileSync(join(folder, statusFolder, "broken"), "Package: broken\nStatus: install ok installed\n");
  assert.throws(() => readStatusFolder(folder), /broken/);
});
