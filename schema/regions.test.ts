import assert from "node:assert/strict";
import { test } from "node:test";
import { readClusterSpec } from "./cluster-spec.ts";
import { timingOf } from "./regions.ts";
import { threeRegions } from "./rules/region-examples.ts";

function timing(mode: "standby" | "stretched", east: string) {
  const consensus = { heartbeat_interval: "100ms", election_timeout: "3s" };
  const { value, errors } = readClusterSpec(
    threeRegions(mode, [{ round_trips: { east, eu: "20ms" } }], { name: "orders", system: "coordinator", consensus }),
  );
  assert.ok(value, JSON.stringify(errors));
  return timingOf(value);
}

test("raises the heartbeat to one round trip and the election timeout to ten, and never lowers them", () => {
  assert.deepEqual(timing("stretched", "70ms"), { roundTrip: 70, heartbeat: 100, election: 3_000 });
  assert.deepEqual(timing("stretched", "400ms"), { roundTrip: 400, heartbeat: 400, election: 4_000 });
});

test("witnesses have their own base timing", () => {
  assert.deepEqual(timing("standby", "70ms"), { roundTrip: 70, heartbeat: 200, election: 2_000 });
});
