import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { FrameReader, frameScript, inputPreamble } from "./output-frame.ts";
import { requestOverSsh } from "./remote-http.ts";
import { NoResponseError } from "./ssh-errors.ts";
import { runRemote, runRemoteOrThrow, UnreachableError } from "./ssh.ts";
import { fakeSsh } from "./testing/fake-ssh.ts";

const target = { host: "host.example", sshPort: 22, sshUser: "root" };

const noisyLogin = `printf 'Welcome <'; echo "$command"; echo no tty >&2
trap 'echo Goodbye; echo logout >&2' EXIT
sh -c "$command"`;

test("returns only the script's own output and exit code", async (t) => {
  fakeSsh(t, noisyLogin);
  const result = await runRemote(target, `printf "it's <ü"; printf problem >&2; exit 3`);
  assert.deepEqual(result, { code: 3, stdout: "it's <ü", stderr: "problem" });
  assert.equal(await runRemoteOrThrow(target, "testing", "exec true"), "");
});

test("a profile changes neither the script's input, nor its environment, nor its exit code", async (t) => {
  fakeSsh(t, `read -r answer; export LC_ALL=de_DE CDPATH=/usr; umask 777; trap 'exit 0' EXIT; sh -c "$command"`);
  const script = `echo "$LC_ALL \${CDPATH-none} $(umask)"\nprintf '%s\\n' 'a\\\\b!'; cat`;
  assert.equal(await runRemoteOrThrow(target, "testing", script, "\nfirst\n"), "C none 0022\na\\\\b!\n\nfirst\n");
  await assert.rejects(
    runRemoteOrThrow(target, "testing", "exit 255"),
    (error) => !(error instanceof UnreachableError),
  );
});

test("a profile that consumes all input is an error, and the script does not run without it", async (t) => {
  fakeSsh(t, 'cat >/dev/null; sh -c "$command"');
  await assert.rejects(runRemoteOrThrow(target, "testing", "sh -s", "false"), /Fix: .* only in interactive shells/);
});

test("does not wait for what a profile leaves running", async (t) => {
  fakeSsh(t, 'sh -c "$command"; while echo tick; do sleep 0.1; done');
  assert.equal(await runRemoteOrThrow(target, "testing", "echo done"), "done\n");
});

for (const [output, fix] of [
  ["sudo: sorry, you must have a tty to run sudo", /Fix: add "Defaults:deploy !requiretty"/],
  ["sudo: a password is required", /Fix: connect as root, or give deploy passwordless sudo/],
  ["bash: line 1: sudo: command not found", /Fix: connect as root, or install sudo/],
] as const) {
  test(`explains "${output}"`, async (t) => {
    fakeSsh(t, `echo '${output}' >&2; exit 1`);
    await assert.rejects(runRemoteOrThrow({ ...target, sshUser: "deploy" }, "testing", "true"), fix);
  });
}

for (const [output, jumpHost, isSilent] of [
  ["ssh: connect to host a port 22: Connection timed out", undefined, true],
  ["ssh: connect to host a port 22: Connection refused", undefined, false],
  ["root@a: Permission denied (publickey).", undefined, false],
  ["ssh: connect to host bastion port 22: No route to host", "bastion", false],
  ["channel 0: open failed: connect failed: No route to host", "bastion", true],
] as const) {
  test(`a host ${isSilent ? "may be" : "is not"} lost after "${output}"`, async (t) => {
    fakeSsh(t, `echo '${output}' >&2; exit 255`);
    const running = runRemoteOrThrow({ ...target, jumpHost }, "testing", "true");
    await assert.rejects(running, (error) => error instanceof NoResponseError === isSilent);
  });
}

test("finds markers that are split between chunks", () => {
  const framed = execFileSync("sh", ["-c", frameScript("printf 'a<b<'")], {
    encoding: "utf8",
    stdio: "pipe",
    input: inputPreamble,
  });
  let output = "";
  const reader = new FrameReader((text) => (output += text));
  for (const character of `before<${framed}after`) reader.push(character);
  assert.deepEqual([output, reader.outside, reader.exitCode], ["a<b<", "before<after", 0]);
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
