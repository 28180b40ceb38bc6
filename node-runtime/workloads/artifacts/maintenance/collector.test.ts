import assert from "node:assert/strict";
import { test } from "node:test";
import { startClockedNode } from "../../../../test/artifacts/clocked-node.ts";
import { until } from "../../../../test/support/until.ts";
import { DeletionPause, deletionPausePath } from "../../../cluster/deletion-pause.ts";

test("scheduled garbage collection waits for the end of the deletion pause", async (t) => {
  const { client, skipHours, listTags } = await startClockedNode(t, {
    retention: { tags: [{ repositories: ["*"], tags: ["old"], keep_pushed_within: "1h" }] },
    garbage_collection: { interval: "1s" },
    failure_detection: { interval: "100ms" },
  });
  await client.expect(200, "POST", `${deletionPausePath}/extend?duration=7d`);
  for (const tag of ["kept", "old"]) await client.pushImage("app", tag);
  skipHours(48);
  const { mock } = t.mock.method(DeletionPause.prototype, "isActive");
  await until("the due collection has been postponed repeatedly", 30_000, () =>
    Promise.resolve(mock.callCount() >= 5 || undefined),
  );
  assert.deepEqual(await listTags("app"), ["kept", "old"]);
  await until("no alert asks for a collection", 30_000, async () => {
    const overdue = await client.metric("garbage_collection_overdue_seconds");
    return (overdue ?? Infinity) < 3_600 || undefined;
  });

  await client.resumeDeletion();
  await until("the tag has expired", 30_000, async () => String(await listTags("app")) === "kept" || undefined);
});
