import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultsOf } from "@quorumkit/schema";
import { type BackupStatus, evaluateBackups } from "./backups.ts";

const at = (time: string) => Date.parse(`2027-01-${time}:00Z`);

/** By default, a full backup is due daily at 02:00, and a drill on Sundays, such as January 3, at 04:00. */
function evaluate(now: string, changes: Partial<BackupStatus> = {}, backup: object = {}) {
  const target = { kind: "kubernetes" };
  const spec = defaultsOf({
    name: "orders",
    system: "coordinator",
    target,
    backup: { enabled: true, ...backup },
  })?.spec;
  assert.ok(spec);
  const status: BackupStatus = {
    place: "s3://backups/orders",
    problems: [],
    running: null,
    failure: null,
    backups: [{ to_time: at("04T02:00"), took_ms: 1_000 }],
    latest: { covered_until: at(now), drill: { at: at("03T04:00"), succeeded: true, reason: null } },
    ...changes,
  };
  const findings = evaluateBackups(status, spec, at(now));
  return { findings, states: findings.map(({ state }) => state).join(" ") };
}

test("a full backup is stale once its schedule has been missed, however young it is", () => {
  assert.equal(evaluate("05T02:09").states, "ok ok ok");
  assert.equal(evaluate("05T02:11").states, "failed ok ok");
  assert.equal(evaluate("04T03:30", {}, { schedule: "0 * * * *" }).states, "failed ok ok");
  assert.equal(evaluate("09T02:00", {}, { schedule: "0 2 * * 1" }).states, "ok ok ok");
  assert.equal(evaluate("05T03:30", { backups: [{ to_time: at("04T02:00"), took_ms: 3_600_000 }] }).states, "ok ok ok");
});

test("a backup that is missing, still running or dated in the future does not pass", () => {
  assert.equal(evaluate("04T03:00", { backups: [] }).states, "failed");
  assert.equal(evaluate("04T03:00", { backups: [], running: { since: at("04T02:59") } }).states, "unknown");
  assert.equal(evaluate("04T01:00").states, "unknown ok ok");
});

test("failing backups to a bucket point to the pod identity", () => {
  const [full] = evaluate("04T03:00", { failure: "no credentials" }, { storage: { type: "s3" } }).findings;
  assert.equal(full?.state, "failed");
  assert.match(full.fix ?? "", /pod identity association/);
});

test("evaluates the recovery point and the restore drill", () => {
  const drill = { at: at("03T04:00"), succeeded: false, reason: "checksum mismatch" };
  assert.equal(evaluate("04T03:00", { latest: { covered_until: at("04T02:49"), drill } }).states, "ok failed failed");
  assert.equal(evaluate("04T03:00", { latest: { covered_until: null, drill: null } }).states, "ok unknown warning");
  assert.equal(evaluate("04T05:00", {}, { drill: { schedule: "0 4 * * *" } }).states, "ok ok warning");
});
