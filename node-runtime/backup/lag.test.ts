import assert from "node:assert/strict";
import { test } from "node:test";
import { testConfig } from "../node/testing/in-process-node.ts";
import { describeBackupLag } from "./lag.ts";

const start = "2026-03-01T02:00:01.000Z";

for (const [delta, coveredUntil, allowedMinutes, reason] of [
  [{ interval: "10s" }, start, 2, "the newest restore point is 3 min old"],
  [{ interval: "1m" }, start, 5, "the newest restore point is 6 min old"],
  [{ enabled: false }, start, 2_879, "the newest restore point is 2880 min old"],
  [{ enabled: false }, null, 2, "there is no restore point yet"],
] as const) {
  test(`with ${JSON.stringify(delta)}, backups are behind if ${reason}`, () => {
    const { backup } = testConfig("/data", { backup: { delta } });
    const enabledAt = Date.parse(start);
    const after = (minutes: number) =>
      describeBackupLag(backup, coveredUntil, { enabledAt, now: enabledAt + minutes * 60_000 });
    assert.deepEqual([after(allowedMinutes), after(allowedMinutes + 1)], [undefined, `backups are behind: ${reason}`]);
  });
}
