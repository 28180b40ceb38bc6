import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { test } from "node:test";
import { toolsDirectory } from "./cache.mjs";
import { ensureFromConda } from "./provide-tool.mjs";
import { ensureTool } from "./provide-tool.mjs";
import { temporaryFolder } from "../testing/temporary.mjs";
import { dockerCliTool, versitygwTool } from "../testing/tools.mjs";

/**
 * Returns an environment with a stub micromamba that records its arguments.
 * @param {import("node:test").TestContext} context @param {string} script what the stub runs afterwards
 */
function withMicromamba(context, script) {
  const home = temporaryFolder(context);
  const program = join(home, "micromamba");
  writeFileSync(program, `#!/bin/sh\necho "$@" >> "${home}/calls"\n${script}\n`, { mode: 0o755 });
  const env = { PATH: `${home}:/usr/bin:/bin`, XDG_CACHE_HOME: home };
  return { env, calls: () => readFileSync(join(home, "calls"), "utf8").trim().split("\n") };
}

test("installs a conda-forge tool only once", async (context) => {
  const { env, calls } = withMicromamba(context, 'mkdir -p "$4/bin"; echo docker > "$4/bin/docker"');
  const { folder = "" } = await ensureFromConda(dockerCliTool, env);
  assert.equal(readFileSync(join(folder, "docker"), "utf8"), "docker\n");
  assert.deepEqual(await ensureFromConda(dockerCliTool, env), { folder });
  assert.equal(calls().length, 1);
  assert.match(calls()[0] ?? "", /^create --yes --prefix \S+ --override-channels --channel conda-forge docker-cli=28$/);
});

test("reuses an installed tool before trying a download", async (context) => {
  const { env } = withMicromamba(context, 'mkdir -p "$4/bin"');
  const { folder } = await ensureFromConda(dockerCliTool, env);
  const before = process.env["XDG_CACHE_HOME"];
  process.env["XDG_CACHE_HOME"] = env.XDG_CACHE_HOME;
  context.after(() => {
    if (before === undefined) delete process.env["XDG_CACHE_HOME"];
    else process.env["XDG_CACHE_HOME"] = before;
  });
  let isAsked = false;
  const release = {
    archive: "docker-28.tgz",
    url: "",
    get checksumsUrl() {
      isAsked = true;
      return "";
    },
  };
  assert.equal(await ensureTool(dockerCliTool, release), folder);
  assert.ok(!isAsked);
});

test("a failed installation returns a reason and leaves no files behind", async (context) => {
  const { env } = withMicromamba(context, "echo 'no such package' >&2; exit 1");
  assert.deepEqual(await ensureFromConda(dockerCliTool, env), { reason: "conda-forge: no such package" });
  const none = { ...env, PATH: dirname(process.execPath) };
  assert.match((await ensureFromConda(dockerCliTool, none)).reason ?? "", /micromamba is not on PATH/);
  assert.deepEqual(readdirSync(toolsDirectory(env)), []);
  assert.deepEqual(await ensureFromConda(versitygwTool, env), {});
});
