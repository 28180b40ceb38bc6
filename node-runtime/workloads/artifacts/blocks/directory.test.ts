import assert from "node:assert/strict";
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { createId } from "./block.ts";
import { BlockDirectory } from "./directory.ts";

test("the cleanup at startup deletes only partial files from before the first write", async (t) => {
  const root = await temporaryDirectory(t);
  const temporary = join(root, ".tmp");
  await mkdir(temporary);
  await writeFile(join(temporary, "crashed"), "x");
  const directory = new BlockDirectory(root);
  const block = { id: createId("public"), hash: "0".repeat(64), size: 1 };

  await directory.write(block, Buffer.from("a"), true);
  await writeFile(join(temporary, "in-progress"), "x");
  await directory.prepare();

  assert.deepEqual(await readdir(temporary), ["in-progress"]);
  assert.deepEqual(await directory.read(block), Buffer.from("a"));
});
