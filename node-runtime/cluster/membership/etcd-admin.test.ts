import assert from "node:assert/strict";
import { test } from "node:test";
import type { AlarmMember } from "../../store/etcd/generated/messages.ts";
import { disarmOrphanedAlarms } from "./etcd-admin.ts";

test("disarms the alarm of a removed member, and leaves one that names no member to the operator", async () => {
  const up = (...ids: string[]): AlarmMember[] => ids.map((memberID) => ({ memberID, alarm: "CORRUPT" }));
  const runDisarm = async (includeUnattributed?: boolean) => {
    const disarmed: string[] = [];
    const client = {
      alarms: () => Promise.resolve({ alarms: up("0", "1", "9") }),
      disarmAlarm: (id: string) => Promise.resolve(disarmed.push(id)),
    };
    const left = await disarmOrphanedAlarms(client as never, [{ id: "1" }, { id: "2" }], includeUnattributed);
    return { taken: disarmed, left: left.map(({ memberID }) => memberID) };
  };
  assert.deepEqual(await runDisarm(), { taken: ["9"], left: ["0", "1"] });
  assert.deepEqual(
    await runDisarm(true),
    { taken: ["0", "9"], left: ["1"] },
    "somebody has removed the one that was wrong",
  );
});
