import assert from "node:assert/strict";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory, testConfig } from "../../node/testing/in-process-node.ts";
import { discardIfEmpty, willDiscard } from "./empty-store.ts";

for (const [marked, restores] of [
  [true, true],
  [true, false],
  [false, true],
] as const) {
  const discards = marked && restores;
  test(`a store is ${discards ? "moved aside" : "kept"}: marked as empty ${marked}, restore set ${restores}`, async (t) => {
    const directory = await temporaryDirectory(t);
    const config = testConfig(directory, restores ? { restore: { from: "/backups" } } : {});
    mkdirSync(join(directory, "etcd"));
    if (marked) writeFileSync(join(directory, "empty.json"), "{}");

    assert.equal(await willDiscard(config), discards);
    const movedTo = await discardIfEmpty(config, 0);
    assert.equal(movedTo !== null && existsSync(join(movedTo, "etcd")), discards);
    assert.equal(existsSync(join(directory, "etcd")), !discards);
    assert.ok(!existsSync(join(directory, "empty.json")), "the marker applies to one start only");
  });
}
