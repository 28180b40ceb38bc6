import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { checkPassword } from "../node-runtime/config/password-hash.ts";
import { readPassword } from "./hash-password.ts";

function call(args: readonly string[], input: string) {
  const program = join(import.meta.dirname, "quorumkit.mjs");
  return spawnSync(process.execPath, [program, "hash-password", ...args], { encoding: "utf8", input });
}

/** Returns the problems of a config with these users or keys. */
function validateSecurity(security: object): string[] {
  const providers = [{ type: "jwt", secret: "a-secret-of-the-tests-with-more-than-32-bytes" }];
  const read = readNodeConfig({
    system: "coordinator",
    node: { id: "node-1" },
    security: { auth: { providers }, ...security },
  });
  return [...read.errors, ...read.warnings].map(({ message }) => message);
}

test("hashes a piped password into a form that a node accepts", () => {
  const { stdout, stderr, status } = call([], "pass wörd\n");
  assert.deepEqual([stderr, status], ["", 0]);
  const hash = stdout.trimEnd();
  assert.ok(checkPassword("pass wörd", hash));
  assert.deepEqual(validateSecurity({ users: [{ username: "ada", password_hash: hash, roles: [] }] }), []);
});

test("rejects an empty password and multi-line input", () => {
  const rejections = ["", "\n", "one\ntwo\n"].map((input) => {
    const { stdout, stderr, status } = call([], input);
    return [stdout, status, stderr];
  });
  const none = "hash-password: the password is empty: type one, or pass it on standard input\n";
  assert.deepEqual(rejections, [
    ["", 1, none],
    ["", 1, none],
    ["", 1, "hash-password: standard input has more than one line: pass only the password\n"],
  ]);
});

test("prints a new API key with its hash", () => {
  const { key, key_hash } = JSON.parse(call(["--api-key", "--json"], "").stdout) as Record<string, string>;
  assert.equal(createHash("sha256").update(String(key)).digest("hex"), key_hash);
  for (const given of [{ key }, { key_hash }]) {
    assert.deepEqual(validateSecurity({ api_keys: [{ ...given, name: "Service", permissions: ["worker"] }] }), []);
  }
});

test("does not echo input on a terminal, and rejects passwords that differ", async () => {
  const type = async (...keys: string[]) => {
    const raw: boolean[] = [];
    const terminal = Object.assign(new PassThrough(), { isTTY: true, setRawMode: (mode: boolean) => raw.push(mode) });
    let seen = "";
    const password = readPassword(terminal, (text) => (seen += text));
    for (const key of keys) terminal.write(key);
    terminal.end();
    const outcome = await password.catch((error: unknown) => (error as Error).message);
    return { outcome, seen, raw };
  };
  // The terminal itself echoes nothing in raw mode.
  assert.deepEqual(await type("secrex", "\u007f", "t\r", "secret\r"), {
    outcome: "secret",
    seen: "Password: \nRepeat password: \n",
    raw: [true, false],
  });
  assert.equal((await type("one\r", "two\r")).outcome, "the passwords do not match; try again");
  assert.equal((await type("one", "\u0003")).outcome, "no password was entered");
});
