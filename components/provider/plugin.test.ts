/** The script that the engine runs to start the provider. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdtemp, mkdir, cp, rm, symlink, writeFile } from "node:fs/promises";
import { createServer, type Http2Server } from "node:http2";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";

const script = join(import.meta.dirname, "pulumi-resource-quorumkit");
let directory: string;
/** A fake Pulumi engine, whose address is passed to the plugin. */
let engine: Http2Server;
let address: string;

before(async () => {
  directory = await mkdtemp(join(tmpdir(), "quorumkit-plugin-"));
  engine = createServer().listen(0, "127.0.0.1");
  await once(engine, "listening");
  address = `127.0.0.1:${(engine.address() as AddressInfo).port}`;
});

after(async () => {
  engine.close();
  await rm(directory, { recursive: true });
});

/** Starts a plugin and stops it after its first output. */
async function runUntilFirstOutput(
  command: string,
  path: string,
): Promise<{ stdout: string; stderr: string; code: number | null }> {
  const child = spawn(command, [address], { env: { PATH: path }, stdio: ["ignore", "pipe", "pipe"] });
  const closed = once(child, "close") as Promise<[number | null]>;
  let stdout = "";
  let stderr = "";
  child.stderr.on("data", (chunk: Buffer) => (stderr += chunk.toString()));
  child.stdout.on("data", (chunk: Buffer) => {
    stdout += chunk.toString();
    child.kill("SIGKILL");
  });
  const [code] = await closed;
  return { stdout, stderr, code };
}

/** Creates a directory of fake Node.js executables that only print their version. */
async function fakeNode(name: string, version: number): Promise<string> {
  const path = join(directory, name);
  await mkdir(path, { recursive: true });
  const text = `#!/bin/sh\nif [ "$1" = -e ]; then [ ${version} -ge 24 ]; exit $?; fi\nif [ "$1" = --version ]; then echo v${version}.0.0; exit; fi\necho fake "$@"\n`;
  await writeFile(join(path, "node"), text);
  await chmod(join(path, "node"), 0o755);
  return path;
}

test("starts with the project's Node.js, through symlinks, and prints its port", async () => {
  const link = join(directory, "pulumi-resource-quorumkit");
  await symlink(script, link);
  const { stdout } = await runUntilFirstOutput(link, "/usr/bin:/bin");
  assert.match(stdout, /^\d+\n$/);
});

test("falls back to a recent Node.js on PATH if the project has none", async () => {
  const alone = join(directory, "alone");
  await mkdir(alone);
  await cp(script, join(alone, "pulumi-resource-quorumkit"));
  const path = await fakeNode("recent", 24);
  const { stdout } = await runUntilFirstOutput(join(alone, "pulumi-resource-quorumkit"), `${path}:/usr/bin:/bin`);
  assert.equal(stdout, `fake ${alone}/main.mjs ${address}\n`);
});

test("rejects an old Node.js and explains the fix", async () => {
  const path = await fakeNode("old", 18);
  const { code, stderr } = await runUntilFirstOutput(
    join(directory, "alone", "pulumi-resource-quorumkit"),
    `${path}:/usr/bin:/bin`,
  );
  assert.equal(code, 1);
  assert.match(stderr, /needs Node\.js 24 or newer, found v18\.0\.0 on PATH/);
  assert.match(stderr, /npm install --save-dev node@24/);
});
