import assert from "node:assert/strict";
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { checkLocation } from "./check.ts";
import { folderSettings } from "./testing/fixtures.ts";

test("leaves the checked directory unchanged, whether or not it existed", async (t) => {
  const path = folderFor(t);
  const settings = folderSettings(join(path, "new", "backups"));
  assert.deepEqual(await checkLocation(settings), { place: join(path, "new/backups/orders"), warnings: [] });
  assert.deepEqual(await readdir(path), []);

  const location = join(path, "new", "backups", "orders");
  await mkdir(location, { recursive: true });
  await writeFile(join(location, "key"), "theirs");
  await checkLocation(settings);
  assert.deepEqual(await readdir(location), ["key"]);
});

test("reports a path that cannot be a directory, and creates nothing", async (t) => {
  const path = folderFor(t);
  await writeFile(join(path, "file"), "");
  await assert.rejects(checkLocation(folderSettings(join(path, "file"))), {
    code: "backup-config",
    message: /is not a directory: set a different backup\.storage\.path/,
  });
  assert.deepEqual(await readdir(path), ["file"]);
});
