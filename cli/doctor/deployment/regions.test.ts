import assert from "node:assert/strict";
import { test } from "node:test";
import { overviewSchema } from "@quorumkit/schema/internal/node-api/regions.ts";
import { defaultsOf } from "@quorumkit/schema";
import { checkFailover, checkLinks, checkPrimary, checkReplication, type Overview } from "./regions.ts";

type Status = NonNullable<Overview["regions"][number]["status"]>;

/** Returns the findings that are not ok. */
function evaluate(standby: Partial<Status>, changes: object = {}, clockOffset = 0): string[] {
  const spec = defaultsOf({ name: "orders", system: "coordinator" })?.spec;
  assert.ok(spec);
  const unread = { region: "", life: "", position: null, primary: null, time: 0 };
  const common = { ...unread, reason: null, lag_seconds: 0, witnessed: true, set_aside: 0, alone: false };
  const link = { url: "https://127.0.0.1", error: null, round_trip_ms: 70, clock_lead_ms: 0 };
  const regions = [
    { ...link, name: "east", status: { ...common, role: "primary", writable: true } },
    {
      ...link,
      name: "west",
      clock_lead_ms: clockOffset,
      status: { ...common, role: "standby", writable: false, ...standby },
    },
  ];
  const overview = overviewSchema.parse({
    first_primary: "east",
    drill: null,
    rto_target_seconds: 60,
    rpo_target_seconds: 60,
    automated_failover: true,
    failover_armed: true,
    regions,
    ...changes,
  });
  return [
    checkPrimary(overview),
    checkLinks(overview, "west", false),
    ...checkReplication(overview, spec),
    checkFailover(overview),
  ]
    .filter(({ state }) => state !== "ok")
    .map(({ state, name }) => `${state} ${name}`);
}

test("healthy regions pass, also if their release does not report whether failover is armed", () => {
  assert.deepEqual(evaluate({ lag_seconds: 30 }), []);
  assert.deepEqual(evaluate({}, { failover_armed: undefined }), []);
});

test("reports two primaries, lag, clock skew and unreplicated writes", () => {
  assert.deepEqual(evaluate({ role: "primary", writable: true }), ["failed Primary", "failed Regional failover"]);
  assert.deepEqual(evaluate({ lag_seconds: 31 }), ["failed Replication"]);
  assert.deepEqual(evaluate({}, {}, -6_000), ["failed Replication"]);
  assert.deepEqual(evaluate({ set_aside: 2 }), ["warning Replication"]);
});

test("failover is armed only if a standby could be promoted automatically", () => {
  assert.deepEqual(evaluate({ witnessed: false }), ["failed Region links", "failed Regional failover"]);
  assert.deepEqual(evaluate({ lag_seconds: null }), ["failed Replication", "failed Regional failover"]);
  assert.deepEqual(evaluate({ lag_seconds: 20 }, { rpo_target_seconds: 10 }), ["failed Regional failover"]);
  assert.deepEqual(evaluate({}, { failover_armed: false }), ["failed Regional failover"]);
  assert.deepEqual(evaluate({}, { automated_failover: false }), ["warning Regional failover"]);
});
