import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { test } from "node:test";
import { toolsDirectory } from "./cache.mjs";
import { ensureHostTool, hostTools } from "./host-programs.mjs";
import { ensureBuilt, ensureFromConda, ensureTool } from "./provide-tool.mjs";
import { sendProgressTo } from "./terminal.mjs";
import { pulumiTool } from "./tools.mjs";
import { temporaryFolder } from "../testing/temporary.mjs";
import { dockerCliTool, versitygwTool } from "../testing/tools.mjs";

/**
 * Returns an environment with a stub micromamba that records its arguments.
 * @param {import("node:test").TestContext} context
 * @param {string} script what the stub runs afterwards
 */
function withMicromamba(context, script) {
  const home = temporaryFolder(context);
  const program = join(home, "micromamba");
  writeFileSync(program, `#!/bin/sh\necho "$@" >> "${home}/calls"\n${script}\n`, { mode: 0o755 });
  const env = { PATH: `${home}:/usr/bin:/bin`, XDG_CACHE_HOME: home };
  return { env, calls: () => readFileSync(join(home, "calls"), "utf8").trim().split("\n") };
}

/**
 * @param {import("node:test").TestContext} context
 * @param {string} name
 * @param {string} value
 */
function setVariable(context, name, value) {
  const before = process.env[name];
  process.env[name] = value;
  context.after(() => {
    if (before === undefined) delete process.env[name];
    else process.env[name] = before;
  });
}

test("announces a build before it begins, with the command that avoids it, and only once", async (context) => {
  const home = temporaryFolder(context);
  writeFileSync(join(home, "go"), '#!/bin/sh\n[ "$1" != env ] || echo go1.26.0\n', { mode: 0o755 });
  setVariable(context, "PATH", home);
  setVariable(context, "XDG_CACHE_HOME", home);
  const lines = [];
  sendProgressTo({ write: (text) => lines.push(text.trimEnd()) });
  context.after(() => sendProgressTo(process.stderr));

  const folder = await ensureBuilt(pulumiTool, ["download: unreachable"]);
  assert.equal(lines[0], "download: unreachable");
  assert.match(lines[1], /^pulumi [\d.]+ must be compiled from source\. This takes about \d+ minutes on 2 idle cores/);
  assert.match(lines[2], /^To avoid it, .*: curl -fsSL https:\/\/get\.pulumi\.com \| sh/);
  assert.match(lines[3], /^building pulumi with Go/);

  lines.length = 0;
  assert.equal(await ensureBuilt(pulumiTool, ["download: unreachable"]), folder);
  assert.deepEqual(lines, []);
});

test("installs a conda-forge tool only once", async (context) => {
  const { env, calls } = withMicromamba(context, 'mkdir -p "$4/bin"; echo docker > "$4/bin/docker"');
  const { folder = "" } = await ensureFromConda(dockerCliTool, env);
  assert.equal(readFileSync(join(folder, "docker"), "utf8"), "docker\n");
  assert.deepEqual(await ensureFromConda(dockerCliTool, env), { folder });
  assert.equal(calls().length, 1);
  assert.match(calls()[0] ?? "", /^create --yes --prefix \S+ --override-channels --channel conda-forge docker-cli=28$/);
});

test("selects a host's packages for the oldest supported host, and never reuses those for this one", async (context) => {
  const script = 'mkdir -p "$4/bin"; echo "$CONDA_OVERRIDE_GLIBC $CONDA_OVERRIDE_ARCHSPEC" > "$4/bin/system"';
  const { env } = withMicromamba(context, script);
  await ensureFromConda(dockerCliTool, env);
  for (const [linuxArch, expected] of [
    ["x64", "2.28 x86_64\n"],
    ["arm64", "2.28 aarch64\n"],
  ]) {
    const { folder = "" } = await ensureFromConda(
      { ...dockerCliTool, linuxArch },
      { ...env, CONDA_OVERRIDE_GLIBC: "2.41" },
    );
    assert.equal(readFileSync(join(folder, "system"), "utf8"), expected);
  }
});

test("a failed download of a monitoring tool names the ways to continue without it", async (context) => {
  const home = temporaryFolder(context);
  setVariable(context, "XDG_CACHE_HOME", home);
  setVariable(context, "PATH", home);
  context.mock.method(globalThis, "fetch", () => Promise.resolve(new Response("", { status: 404 })));
  const grafana = hostTools.find(({ name }) => name === "grafana");
  await assert.rejects(ensureHostTool(grafana, "x64", false), (error) => {
    assert.match(error.describe(), /install it on the hosts: .*binaries.grafana[^]*remove the role monitoring/);
    return true;
  });
});

test("reuses an installed tool before trying a download", async (context) => {
  const { env } = withMicromamba(context, 'mkdir -p "$4/bin"');
  const { folder } = await ensureFromConda(dockerCliTool, env);
  setVariable(context, "XDG_CACHE_HOME", env.XDG_CACHE_HOME);
  let isAsked = false;
  const release = {
    archive: "docker-28.tgz",
    url: "",
    get checksumsUrl() {
      isAsked = true;
      return "";
    },
  };
  assert.equal(await ensureTool({ ...dockerCliTool, release: () => release }), folder);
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
