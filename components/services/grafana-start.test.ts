import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { startScript } from "./grafana.ts";

const password = "correct horse battery";

/** Runs the script with a fake `grafana` that records its arguments and standard input. */
async function start(t: TestContext, hasDatabase: boolean, code = 0) {
  const directory = await mkdtemp(join(tmpdir(), "quorumkit-grafana-"));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const file = (name: string) => join(directory, name);
  assert.ok("text" in startScript.content);
  await mkdir(file("bin"));
  await writeFile(file("start.sh"), startScript.content.text);
  await writeFile(file("password"), password);
  await writeFile(
    file("bin/grafana"),
    `#!/bin/sh\necho "$@" >"${file("called")}"\ncat >"${file("read")}"\nexit ${code}\n`,
  );
  await chmod(file("bin/grafana"), 0o755);
  if (hasDatabase) await writeFile(file("grafana.db"), "a database");
  const env = {
    PATH: `${file("bin")}:/usr/bin:/bin`,
    GF_PATHS_DATA: directory,
    GF_SECURITY_ADMIN_PASSWORD__FILE: file("password"),
  };
  const { stdout, stderr } = await promisify(execFile)("/bin/sh", [file("start.sh"), "echo", "serves"], { env });
  const text = (name: string) => readFile(file(name), "utf8").catch(() => undefined);
  return { stdout, stderr, called: await text("called"), read: await text("read") };
}

test("sets the current password on an existing database without passing it as an argument", async (t) => {
  const { stdout, called, read } = await start(t, true);
  assert.equal(called, "cli admin reset-admin-password --password-from-stdin\n");
  assert.equal(read, password);
  assert.equal(stdout, "serves\n");
});

test("skips the reset for a new database, and starts even if the reset fails", async (t) => {
  assert.equal((await start(t, false)).called, undefined);
  const { stdout, stderr } = await start(t, true, 1);
  assert.match(stderr, /could not be set/);
  assert.equal(stdout, "serves\n");
});
