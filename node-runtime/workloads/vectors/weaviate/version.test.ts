import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { readExecutableVersion, requireSupported } from "./version.ts";

test("the version is found across a chunk boundary, and a script has none", async (t) => {
  const file = join(await temporaryDirectory(t), "weaviate");
  await writeFile(file, `${"\0".repeat(2 ** 20 - 40)}"email": "hello@weaviate.io"\n    },\n    "version": "1.36.2"`);
  assert.deepEqual(await readExecutableVersion(file), { version: "1.36.2", minor: 36 });
  await writeFile(file, "#!/bin/sh\n");
  assert.equal(await readExecutableVersion(file), undefined);
});

test("the versions in between never run, and 1.33 only until the cluster is upgraded", () => {
  for (const minor of [undefined, 39, 40]) requireSupported(minor, true);
  requireSupported(33, false);
  for (const [minor, isUpgraded] of [
    [33, true],
    [34, false],
    [38, false],
  ] as const) {
    assert.throws(() => {
      requireSupported(minor, isUpgraded);
    }, /cannot run this cluster. Install Weaviate 1\.39/);
  }
});
