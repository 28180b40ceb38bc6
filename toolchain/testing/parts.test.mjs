import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../installer/environment.mjs";
import { findPart, listParts, parts } from "./parts.mjs";
import { listSteps } from "./steps.mjs";
import { temporaryFolder } from "./temporary.mjs";
import { listTestFiles } from "./test-files.mjs";

test("tests under test/ and *.system.test files are system tests", (context) => {
  const root = temporaryFolder(context, {
    "schema/kit/a.test.ts": "",
    "schema/kit/a.ts": "",
    "schema/kit/b.system.test.ts": "",
    "toolchain/b.test.mjs": "",
    "schema/node_modules/c.test.ts": "",
    ".hidden/d.test.ts": "",
    "test/engine/deep/f.test.ts": "",
    "test/bench/run.ts": "",
  });
  assert.deepEqual(listTestFiles(root), {
    unit: ["schema/kit/a.test.ts", "toolchain/b.test.mjs"],
    system: ["schema/kit/b.system.test.ts", "test/engine/deep/f.test.ts"],
  });
});

test("every test file is run, either by `npm test` or by one part", () => {
  const { unit, system } = listTestFiles(root);
  assert.deepEqual(
    system.filter((file) => findPart(file) === undefined),
    [],
  );
  const engines = listParts(root).filter(({ name }) => name !== "properties");
  assert.deepEqual(engines.flatMap(({ files }) => files).sort(), system.toSorted());
  const [, [units] = []] = listSteps(root).parallel;
  assert.deepEqual(units?.files, unit);
  assert.ok(system.includes(listSteps(root).smoke.files?.[0] ?? ""));
});

test("every folder that a part lists exists", () => {
  const named = Object.values(parts).flatMap(({ folders = [] }) => folders);
  assert.deepEqual(
    named.filter((folder) => !existsSync(join(root, folder))),
    [],
  );
});

test("a test next to the code belongs to the part with the longest matching folder", () => {
  assert.equal(findPart("node-runtime/cluster/events/events.system.test.ts"), "cluster");
  assert.equal(findPart("node-runtime/store/etcd/resync.system.test.ts"), "store");
  assert.equal(findPart("test/nowhere/a.test.ts"), undefined);
});
