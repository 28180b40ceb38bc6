import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { FrameReader, frameScript } from "./output-frame.ts";
import { requestOverSsh } from "./remote-http.ts";
import { runRemote, runRemoteOrThrow, UnreachableError } from "./ssh.ts";
import { fakeSsh } from "./testing/fake-ssh.ts";

const target = { host: "host.example", sshPort: 22, sshUser: "root" };

const noisyLogin = `printf 'Welcome <'; echo "$command"; echo no tty >&2
trap 'echo Goodbye; echo logout >&2' EXIT
sh -c "$command"`;

test("returns only the script's own output and exit code", async (t) => {
  fakeSsh(t, noisyLogin);
  const result = await runRemote(target, "cat; printf problem >&2; exit 3", "it's <ü");
  assert.deepEqual(result, { code: 3, stdout: "it's <ü", stderr: "problem" });
  assert.equal(await runRemoteOrThrow(target, "testing", "exec true"), "");
});

test("finds markers that are split between chunks", () => {
  const framed = execFileSync("sh", ["-c", frameScript("printf 'a<b<'")], { encoding: "utf8", stdio: "pipe" });
  let output = "";
  const reader = new FrameReader((text) => (output += text));
  for (const character of `before<${framed}after`) reader.push(character);
  assert.deepEqual([output, reader.outside, reader.isComplete], ["a<b<", "before<after", true]);
});

test("a login that does not run the script is an error, even with exit code 0", async (t) => {
  fakeSsh(t, "echo Please log in as admin");
  await assert.rejects(runRemote(target, "true"), /did not run the command.*\nPlease log in as admin\nFix: check/);
});

test("reports the errors of ssh", async (t) => {
  fakeSsh(t, "echo Connection refused >&2; exit 255");
  await assert.rejects(
    runRemoteOrThrow(target, "testing", "true"),
    (error) => error instanceof UnreachableError && error.message.includes("Connection refused\nFix: check"),
  );
});

test("the relay's first response survives a greeting without a line break", async (t) => {
  fakeSsh(t, 'printf Welcome; sh -c "$command"');
  const server = createServer((_request, response) => response.end("{}"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const access = { ...target, node: process.execPath };
  const { status, body } = await requestOverSsh(access, address, { path: "/", timeoutMilliseconds: 60_000 });
  assert.deepEqual([status, body], [200, {}]);
});
