// Runs the scripts as users do, each in its own process.
import assert from "node:assert/strict";
import { join } from "node:path";
import process from "node:process";
import { test } from "node:test";
import { root } from "../installer/environment.mjs";
import { capture } from "../installer/process.mjs";
import { temporaryFolder } from "../testing/temporary.mjs";

/**
 * @param {string} name
 * @param {string[]} args
 * @param {NodeJS.ProcessEnv} [env]
 */
function run(name, args, env = process.env) {
  return capture(process.execPath, [join(root, "toolchain", "bin", name), ...args], { env, timeout: 60_000 });
}

for (const [script, command] of [
  ["start.mjs", "npm start"],
  ["stop.mjs", "npm run stop"],
  ["test.mjs", "npm test"],
  ["test-system.mjs", "npm run test:system"],
  ["images.mjs", "npm run images"],
]) {
  test(`${command}: prints help for --help, and rejects an unknown option by name`, async () => {
    const help = await run(script, ["--help"]);
    assert.equal(help.code, 0);
    assert.ok(help.stdout.startsWith(command));
    const wrong = await run(script, ["--bogus"]);
    assert.equal(wrong.code, 1);
    assert.match(wrong.stderr, /Unknown option '--bogus'/);
    assert.ok(wrong.stderr.includes(`${command} -- --help`));
    assert.doesNotMatch(wrong.stderr, /\n\s+at /, "no stack trace");
  });
}

test("npm start: rejects an invalid stack name or a missing stack file, with a remedy", async () => {
  const malformed = await run("start.mjs", ["--stack", "../etc"]);
  assert.equal(malformed.code, 1);
  assert.match(malformed.stderr, /"..\/etc" is not a valid stack name/);
  const missing = await run("start.mjs", ["--stack", "no-such-stack"]);
  assert.equal(missing.code, 1);
  assert.match(missing.stderr, /Pulumi\.no-such-stack\.yaml does not exist/);
});

test("npm run images: rejects an unknown image and lists the valid ones", async () => {
  const result = await run("images.mjs", ["--target", "nginx"]);
  assert.equal(result.code, 1);
  assert.match(result.stderr, /unknown image nginx\n.*\n.*choose from: node, load-balancer/);
});

test("npm run images: prints a remedy and builds nothing if Docker is unavailable", async (context) => {
  const nowhere = { ...process.env, DOCKER_HOST: `unix://${temporaryFolder(context)}/none.sock` };
  const stopped = await run("images.mjs", [], {
    ...nowhere,
    PATH: `${temporaryFolder(context, { docker: "#!/bin/sh\necho Cannot connect to the Docker daemon >&2\nexit 1\n" })}:${process.env.PATH}`,
  });
  assert.equal(stopped.code, 1);
  assert.match(stopped.stderr, /Building the images failed\n {2}Cannot connect to the Docker daemon/);
  assert.match(stopped.stderr, /- start Docker: systemctl start docker/);
  const missing = await run("images.mjs", [], { ...nowhere, PATH: temporaryFolder(context) });
  assert.equal(missing.code, 1);
  assert.match(missing.stderr, /the docker command is not on PATH/);
  assert.match(missing.stderr, /- install Docker: https:/);
});

test("npm test and npm run test:system: reject an unknown name and list the valid ones", async () => {
  const step = await run("test.mjs", ["no-such-step"]);
  assert.equal(step.code, 1);
  assert.match(step.stderr, /unknown step: no-such-step/);
  assert.match(step.stderr, /choose from: types, format, lint, knip, unit, smoke/);
  const part = await run("test-system.mjs", ["store", "no-such-part"]);
  assert.equal(part.code, 1);
  assert.match(part.stderr, /unknown part or test file: no-such-part\n/);
  assert.match(part.stderr, /choose from: properties, store, cluster/);
});

/**
 * Simulates a host without Pulumi, Go or network.
 * @param {import("node:test").TestContext} context
 */
function createBareHost(context) {
  const folder = temporaryFolder(context, {
    "offline.mjs":
      'globalThis.fetch = async () => { throw new TypeError("fetch failed", { cause: new Error("no route to host") }); };',
  });
  const env = {
    PATH: join(folder, "empty"),
    HOME: folder,
    PULUMI_HOME: join(folder, "pulumi"),
    XDG_CACHE_HOME: join(folder, "cache"),
    XDG_CONFIG_HOME: join(folder, "config"),
    NODE_OPTIONS: `--import=${join(folder, "offline.mjs")}`,
  };
  return { folder, env };
}

test("reports both causes and both remedies if the download fails and Go is missing", async (context) => {
  const result = await run("pulumi.mjs", ["version"], createBareHost(context).env);
  assert.equal(result.code, 1);
  assert.match(result.stderr, /Installing pulumi 3\.259\.0 failed/);
  assert.match(result.stderr, /download: https:\/\/get\.pulumi\.com\/\S+: fetch failed: no route to host/);
  assert.match(result.stderr, /build: Go is not installed/);
  assert.match(result.stderr, /- install it yourself: curl -fsSL https:\/\/get\.pulumi\.com \| sh/);
  assert.match(result.stderr, /- install Go 1\.26\.0 or later/);
  assert.doesNotMatch(result.stderr, /\n\s+at /, "no stack trace");
});

test("the wrapper forwards arguments, the exit code and signals", async (context) => {
  const { env } = createBareHost(context);
  const cli = join(temporaryFolder(context, { pulumi: '#!/bin/sh\necho "$# $2"\nexit 7\n' }), "pulumi");
  const result = await run("pulumi.mjs", ["stack", "two words"], { ...env, QUORUMKIT_PULUMI: cli });
  assert.deepEqual([result.code, result.stdout], [7, "2 two words\n"]);
  const killed = join(
    temporaryFolder(context, { pulumi: "#!/bin/sh\nkill -TERM $PPID\nexec /bin/sleep 60\n" }),
    "pulumi",
  );
  assert.equal((await run("pulumi.mjs", ["up"], { ...env, QUORUMKIT_PULUMI: killed })).code, 128 + 15);
});
