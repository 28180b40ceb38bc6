import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../node/testing/in-process-node.ts";
import { formatChownHint } from "./files.ts";

test("the chown hint names the path, or its parent directory if the path is missing", async (t) => {
  const directory = await temporaryDirectory(t);
  const account = `${process.getuid?.() ?? ""}:${process.getgid?.() ?? ""}`;
  const wanted = `Make the node's user the owner of ${directory} (chown -R ${account} ${directory})`;
  assert.equal(formatChownHint(directory), wanted);
  assert.equal(formatChownHint(join(directory, "new")), wanted);
});
