import assert from "node:assert/strict";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { folderFor } from "../../../test/support/temporary.ts";
import { finishSwitch, scheduleSwitch } from "./switch.ts";

test("completes a switch that was interrupted after it removed the files that it had moved", async (t) => {
  const data = folderFor(t);
  const discarded = join(data, "index", ".replaced");
  const moves = [{ from: join(data, "index", "a"), to: join(discarded, "a") }];
  await scheduleSwitch(data, { at: new Date(0).toISOString(), moves, remove: [discarded] });
  await rm(discarded, { recursive: true });
  assert.equal(await finishSwitch(data), true);
  assert.deepEqual(await readdir(data), ["index"]);
});
