import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir, userInfo } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { version } from "@quorumkit/schema/internal/version.ts";
import { installProvider, pulumiHomes, writeLauncher } from "./provider-plugin.ts";

const folder = mkdtempSync(join(tmpdir(), "quorumkit-plugin-"));
const program = "pulumi-resource-quorumkit";

after(() => {
  rmSync(folder, { recursive: true });
});

function writeProgram(file: string, output: string): string {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `#!/bin/sh\necho ${output} "$@"\n`, { mode: 0o755 });
  return file;
}

test("finds the Pulumi homes of the program and of its child processes", () => {
  const started = () => ["A=1\0PULUMI_HOME=/given\0B=2\0", "PULUMI_HOME=\0", "OTHER_PULUMI_HOME=/no\0"];
  assert.deepEqual([...pulumiHomes({ PULUMI_HOME: "/own" }, started)], ["/own", "/given"]);
  assert.deepEqual([...pulumiHomes({}, () => [])], [join(userInfo().homedir, ".pulumi")]);
});

test("the launcher starts the current project's provider, or else that of the last program", () => {
  const last = writeProgram(join(folder, "it's elsewhere", program), "last");
  const project = join(folder, "project");
  const kit = join(project, "node_modules/quorumkit/dist/kit/components/provider");
  writeProgram(join(kit, program), "own");
  mkdirSync(join(project, "infra"));

  writeLauncher(folder, last);
  const launcher = join(folder, "plugins", `resource-quorumkit-v${version}`, program);
  const start = (cwd: string) => execFileSync(launcher, ["127.0.0.1:1"], { cwd, encoding: "utf8" });
  assert.equal(start(join(project, "infra")), "own 127.0.0.1:1\n");
  assert.equal(start(folder), "last 127.0.0.1:1\n");

  const { ino } = statSync(launcher);
  writeLauncher(folder, last);
  assert.equal(statSync(launcher).ino, ino);
  assert.deepEqual(readdirSync(dirname(launcher)), [program]);
});

test("installs the provider in a new Pulumi home", () => {
  const home = join(folder, "new");
  assert.equal(installProvider(home), undefined);
  assert.deepEqual(readdirSync(join(home, "plugins")), [`resource-quorumkit-v${version}`]);
});
