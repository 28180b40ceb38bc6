import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  getConfiguredBackend,
  ensurePassphrase,
  isServiceBackend,
  passphraseFile,
  prepareBackend,
} from "./backend.mjs";
import { Problem } from "./problem.mjs";
import { temporaryFolder, writeFile } from "../testing/temporary.mjs";

test("reads the backend from the environment or an earlier login", (context) => {
  const home = temporaryFolder(context);
  assert.equal(getConfiguredBackend({ PULUMI_HOME: home }), undefined);
  assert.equal(getConfiguredBackend({ PULUMI_HOME: home, PULUMI_ACCESS_TOKEN: "token" }), "https://api.pulumi.com");
  writeFile(join(home, "credentials.json"), JSON.stringify({ current: "s3://bucket" }));
  assert.equal(getConfiguredBackend({ PULUMI_HOME: home }), "s3://bucket");
  assert.equal(getConfiguredBackend({ PULUMI_HOME: home, PULUMI_BACKEND_URL: "file:///state" }), "file:///state");
  writeFile(join(home, "credentials.json"), "{");
  assert.throws(() => getConfiguredBackend({ PULUMI_HOME: home }), Problem);
});

test("only a Pulumi service manages the encryption keys", () => {
  assert.ok(isServiceBackend("https://api.pulumi.com"));
  for (const url of ["file://~", "s3://bucket", "gs://bucket", "azblob://container"]) assert.ok(!isServiceBackend(url));
});

test("the passphrase is random, readable only by its owner, and generated once", async (context) => {
  const file = join(temporaryFolder(context), "quorumkit", "passphrase");
  assert.equal(ensurePassphrase(file), true);
  assert.equal(statSync(file).mode & 0o777, 0o600);
  const passphrase = readFileSync(file, "utf8");
  assert.match(passphrase, /^[\w-]{43}\n$/);
  assert.equal(ensurePassphrase(file), false);
  assert.equal(readFileSync(file, "utf8"), passphrase);
  assert.deepEqual(readdirSync(join(file, "..")), ["passphrase"]);
});

/**
 * A CLI that records its arguments.
 * @param {import("node:test").TestContext} context
 */
function recordingCli(context) {
  const folder = temporaryFolder(context, { pulumi: '#!/bin/sh\necho "$@" >> "$(dirname "$0")/calls"\n', calls: "" });
  return { cli: join(folder, "pulumi"), calls: () => readFileSync(join(folder, "calls"), "utf8") };
}

test("defaults to a local backend and a passphrase file, and logs both", async (context) => {
  const { cli, calls } = recordingCli(context);
  const folder = temporaryFolder(context);
  const env = { PATH: process.env.PATH, PULUMI_HOME: join(folder, "pulumi"), XDG_CONFIG_HOME: folder };
  /** @type {string[]} */
  const messages = [];
  const added = await prepareBackend(cli, (message) => messages.push(message), env);
  assert.equal(calls(), "login --local\n");
  assert.deepEqual(added, { PULUMI_CONFIG_PASSPHRASE_FILE: passphraseFile(env) });
  assert.equal(messages.length, 2);
  assert.ok(
    !messages.join().includes(readFileSync(passphraseFile(env), "utf8").trim()),
    "the passphrase itself is never said",
  );
});

test("neither logs in nor generates a passphrase if the user has configured them", async (context) => {
  const { cli, calls } = recordingCli(context);
  const env = { PATH: process.env.PATH, PULUMI_HOME: "/nowhere", XDG_CONFIG_HOME: temporaryFolder(context) };
  const log = () => assert.fail("there is nothing to say");
  const choices = [
    { PULUMI_BACKEND_URL: "https://api.pulumi.com" },
    { PULUMI_ACCESS_TOKEN: "token" },
    { PULUMI_BACKEND_URL: "file:///state", PULUMI_CONFIG_PASSPHRASE: "" },
    { PULUMI_BACKEND_URL: "file:///state", PULUMI_CONFIG_PASSPHRASE_FILE: "/mine" },
  ];
  for (const choice of choices) assert.deepEqual(await prepareBackend(cli, log, { ...env, ...choice }), {});
  assert.equal(calls(), "");
  assert.deepEqual(readdirSync(env.XDG_CONFIG_HOME), []);
});
