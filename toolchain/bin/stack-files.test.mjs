import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { folderFor } from "../../test/support/temporary.ts";
import { trackSalts } from "./stack-files.mjs";

const salt = "encryptionsalt: v1:a\n";
const config = "# Development.\nconfig:\n  a: 1\n";
const secret = "  b:\n    secure: v1:b\n";

for (const [name, before, after, expected] of [
  ["removes a salt that Pulumi added", config, config + salt, config],
  [
    "undoes the formatting of Pulumi",
    "a: { b: 1 }\nc: true\n",
    `a: {b: 1}\nc: "true"\n${salt}`,
    "a: { b: 1 }\nc: true\n",
  ],
  ["keeps an edit that was made meanwhile", config, `${salt + config}  b: 2\n`, `${config}  b: 2\n`],
  ["keeps a salt that a new secret needs", config, config + secret + salt, config + secret + salt],
  ["keeps a salt that was there before", config + salt, config + salt, config + salt],
]) {
  test(name, (t) => {
    const directory = folderFor(t);
    const [file, removed] = ["dev", "removed"].map((stack) => join(directory, `Pulumi.${stack}.yaml`));
    writeFileSync(file, before);
    writeFileSync(removed, before);
    const removeSalts = trackSalts(directory);
    writeFileSync(file, after);
    rmSync(removed);
    removeSalts();
    assert.equal(readFileSync(file, "utf8"), expected);
  });
}
