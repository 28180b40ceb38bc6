/** The nightly checks of the download path, on a host without Go, against the files that the projects publish. */
import assert from "node:assert/strict";
import { cpSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { publish, publishedFiles } from "../../toolchain/testing/published-files.mjs";
import { tryRun } from "../support/command.ts";
import { folderFor } from "../support/temporary.ts";
import { root } from "../support/toolchain.ts";
import { startUserHost } from "../support/user-host.ts";

test("every tool installs from its release, and a missing release or a build fails the checks", async (t) => {
  const host = await startUserHost(t);
  const cwd = folderFor(t);
  cpSync(join(root, "toolchain"), join(cwd, "toolchain"), { recursive: true });
  for (const file of Object.values(publishedFiles).flat()) publish(host.site, file, () => "/usr/bin/true");
  const shell = (script: string, cache = "cache") => {
    const [command, ...args] = [...host.prefix, "sh", "-c", script];
    return tryRun(command, args, { cwd, env: { ...host.env, XDG_CACHE_HOME: join(cwd, cache) } });
  };
  const check = (name: string, cache?: string) => shell(`node toolchain/bin/check.mjs ${name}`, cache);
  assert.notEqual((await shell("command -v go")).code, 0);
  assert.match((await check("downloads")).stderr, /failed\n +ollama: .*apt-get install zstd\nWhat to do/);
  assert.equal((await shell("export PATH=$PATH:/usr/sbin; apt-get -qq update && apt-get -qq install zstd")).code, 0);
  for (const name of ["downloads", "compiled"]) assert.partialDeepStrictEqual(await check(name), { code: 0 });

  rmSync(join(host.site, "github.com/etcd-io"), { recursive: true });
  const missing = await check("downloads", "other");
  assert.equal(missing.code, 1);
  assert.match(missing.stderr, /etcd: download: .*SHA256SUMS: the server returned 404/);
  writeFileSync(join(host.root, "usr/bin/go"), '#!/bin/sh\n[ "$1" != env ] || echo go1.26.0\n', { mode: 0o755 });
  await shell(`node -e 'import("./toolchain/installer/provide.mjs").then((m) => m.ensureEtcd())'`, "other");
  const compiled = await check("compiled", "other");
  assert.equal(compiled.code, 1);
  assert.match(compiled.stderr, /etcd \S+ has an official release, but was compiled/);
});
