import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { readNodeConfig } from "@quorumkit/schema";
import type { BackupRecord } from "../types.ts";
import { chainUpTo, longestChain } from "./chain.ts";
import { expiredBackups, retentionPolicy, type RetentionPolicy, uncountedUntil } from "./retention.ts";
import { deltaRecord, fullRecord, listing } from "./testing/fixtures.ts";

const hour = 3_600_000;
const day = 24 * hour;
const now = new Date("2026-11-21T20:00:00Z");
const ago = (milliseconds: number): Date => new Date(Number(now) - milliseconds);

// With a yearly schedule, no interval in these tests skips a run.
const base = { schedule: "@yearly", minimum: 1 };
const policy: RetentionPolicy = {
  ...base,
  retention: 30 * day,
  daily: 7,
  weekly: 4,
  monthly: 1,
  deltaRetention: 2 * day,
};

function backupsToRemove(backups: readonly BackupRecord[], options: Parameters<typeof expiredBackups>[1]) {
  return expiredBackups(listing(...backups), options).map((id) => ({ id }));
}

/** Returns a full backup for every night at 02:00, up to today. */
function nightly(days: number): BackupRecord[] {
  const today = new Date("2026-11-21T02:00:00Z");
  return Array.from({ length: days }, (_, index) => {
    const age = days - 1 - index;
    return fullRecord(new Date(Number(today) - age * day), 1_000 - age * 10);
  });
}

function daysKept(
  backups: readonly BackupRecord[],
  changes: Partial<RetentionPolicy>,
  verified: string | null,
): string[] {
  const gone = new Set(
    backupsToRemove(backups, { policy: { ...policy, ...changes }, now, verified }).map(({ id }) => id),
  );
  return backups.filter(({ id }) => !gone.has(id)).map(({ toTime }) => toTime.toISOString().slice(5, 10));
}

test("keeps the newest backup of each day, week and month", () => {
  const week = ["11-15", "11-16", "11-17", "11-18", "11-19", "11-20", "11-21"];
  // The Sundays of the two weeks before those seven days. The seven days include the backups for this week and last week.
  assert.deepEqual(daysKept(nightly(60), {}, null), ["11-01", "11-08", ...week]);
  assert.deepEqual(daysKept(nightly(60), { monthly: 2 }, null)[0], "10-31");
  assert.deepEqual(daysKept(nightly(60), { daily: 1, weekly: 0, monthly: 0, deltaRetention: hour }, null), ["11-21"]);
});

test("removes everything older than the retention, except the newest and the newest verified backup", () => {
  const backups = nightly(60);
  const verified = backups[0]?.id ?? "";
  const wide = { weekly: 100, monthly: 100, retention: 5 * day };
  assert.deepEqual(daysKept(backups, wide, verified), ["09-23", "11-17", "11-18", "11-19", "11-20", "11-21"]);
  const old = fullRecord(ago(300 * day), 5);
  assert.deepEqual(backupsToRemove([old], { policy, now, verified: null }), []);
});

test("keeps all full backups in the PITR window and the last one before it", () => {
  const backups = [60, 50, 40, 30, 20, 10].map((hours) => fullRecord(ago(hours * hour), 1_000 - hours));
  const removed = backupsToRemove(backups, {
    policy: { ...policy, daily: 1, weekly: 0, monthly: 0 },
    now,
    verified: null,
  });
  assert.deepEqual(removed, [{ id: backups[0]?.id }]);
});

test("removes deltas with their full backup, or when they are too old", () => {
  const lost = deltaRecord([ago(101 * hour), ago(100 * hour)], [1, 10]);
  const older = fullRecord(ago(90 * hour), 20);
  const tooOld = deltaRecord([ago(90 * hour), ago(80 * hour)], [21, 30]);
  const last = fullRecord(ago(60 * hour), 40);
  const across = deltaRecord([ago(61 * hour), ago(59 * hour)], [35, 45]);
  const used = deltaRecord([ago(59 * hour), ago(1 * hour)], [46, 60]);
  const backups = [lost, older, tooOld, last, across, used];
  assert.deepEqual(backupsToRemove(backups, { policy, now, verified: null }), [{ id: lost.id }, { id: tooOld.id }]);
});

test("keeps the minimum number of backups regardless of their age", () => {
  const changes = { retention: hour, daily: 1, weekly: 0, monthly: 0, deltaRetention: hour, minimum: 3 };
  assert.deepEqual(daysKept(nightly(10), changes, null), ["11-19", "11-20", "11-21"]);
});

test("a clock jump does not count as age, even if the clock stays wrong", () => {
  const schedule = "0 2 * * *";
  const backups = nightly(20);
  const wide = { ...policy, schedule, daily: 100 };
  const expiredAt = (days: number) => {
    const time = new Date(Date.parse("2026-11-21T02:00:00Z") + days * day);
    const uncountedMilliseconds = uncountedUntil(time, backups.at(-1), schedule);
    backups.push(fullRecord(time, 2_000 + backups.length, { uncountedMilliseconds }));
    return expiredBackups(listing(...backups), { policy: wide, now: time, verified: null });
  };
  // The oldest backup is 19 days old, and expires after 11 more days on schedule.
  for (let days = 40; days <= 51; days += 1) assert.deepEqual(expiredAt(days), []);
  assert.deepEqual(expiredAt(52), [backups[0]?.id]);
});

test("keeps the deltas of a full backup that is temporarily unreadable", () => {
  const archived = fullRecord(ago(3 * hour), 10);
  const delta = deltaRecord([ago(3 * hour), ago(2 * hour)], [11, 20]);
  const problems = [{ id: archived.id, code: "backup-archived" as const, reason: "" }];
  const backups = [delta, fullRecord(ago(hour), 30)];
  assert.deepEqual(expiredBackups({ backups, problems }, { policy, now, verified: null }), []);
});

/** Full backups at arbitrary times, and gapless deltas from the first one on. */
const history = fc
  .record({
    fullHours: fc.uniqueArray(fc.integer({ min: 0, max: 24 * 45 }), { minLength: 1, maxLength: 40 }),
    deltaHours: fc.integer({ min: 1, max: 30 }),
    cutOff: fc.integer({ min: 0, max: 24 * 45 }),
  })
  .map(({ fullHours, deltaHours, cutOff }) => {
    const revisionAt = (age: number): number => 10_000 - age;
    const fulls = fullHours.map((age) => fullRecord(ago(age * hour), revisionAt(age)));
    const oldest = Math.max(...fullHours);
    const deltas: BackupRecord[] = [];
    for (let age = oldest; age > 0; age -= deltaHours) {
      const end = Math.max(0, age - deltaHours);
      // Earlier deltas have already been removed.
      if (age > cutOff && age !== oldest) continue;
      deltas.push(deltaRecord([ago(age * hour), ago(end * hour)], [revisionAt(age) + 1, revisionAt(end)]));
    }
    return { fulls, backups: [...fulls, ...deltas] };
  });

const policies = fc.record({
  schedule: fc.constant(base.schedule),
  minimum: fc.constant(base.minimum),
  retention: fc.integer({ min: 1, max: 40 }).map((days) => days * day),
  daily: fc.integer({ min: 1, max: 10 }),
  weekly: fc.integer({ min: 0, max: 5 }),
  monthly: fc.integer({ min: 0, max: 3 }),
  deltaRetention: fc.integer({ min: 1, max: 24 * 10 }).map((hours) => hours * hour),
});

test("property: keeps all protected backups, and every minute of the PITR window restores as before", () => {
  const property = fc.property(history, policies, fc.nat(), (past, anyPolicy, pick) => {
    const { backups, fulls } = past;
    const verified = pick % 3 === 0 ? null : (fulls[pick % fulls.length]?.id ?? null);
    const options = { policy: anyPolicy, now, verified };
    const gone = new Set(backupsToRemove(backups, options).map(({ id }) => id));
    const left = backups.filter(({ id }) => !gone.has(id));
    const newest = fulls.reduce((one, other) => (one.toTime > other.toTime ? one : other));
    assert.ok(!gone.has(newest.id), "the newest one is removed");
    if (verified !== null) assert.ok(!gone.has(verified), "the verified one is removed");
    for (const full of left.filter(({ kind }) => kind === "full")) {
      const old = Number(full.toTime) < Number(now) - anyPolicy.retention;
      assert.ok(!old || full === newest || full.id === verified, "one that is too old stays");
    }
    assert.deepEqual(backupsToRemove(left, options), [], "a second run removes more");
    for (let age = 0; age * hour <= anyPolicy.deltaRetention; age += 1) {
      const at = new Date(Number(ago(age * hour)) - 1_000 * (pick % 3_600));
      if (Number(now) - Number(at) > anyPolicy.deltaRetention) continue;
      const before = chainAt(backups, at);
      if (before === undefined) continue;
      const first = fulls
        .filter(({ toTime }) => toTime <= at)
        .reduce((one, other) => (one.toTime > other.toTime ? one : other));
      if (Number(first.toTime) < Number(now) - anyPolicy.retention) continue;
      assert.deepEqual(chainAt(left, at), before, `${at.toISOString()} can't be restored as before`);
    }
  });
  fc.assert(property, { numRuns: 300 });
});

/** Returns the backups needed to restore a time, or undefined if it cannot be restored. */
function chainAt(backups: readonly BackupRecord[], at: Date): string[] | undefined {
  const ordered = listing(...backups).backups;
  const full = ordered.findLast(({ kind, toTime }) => kind === "full" && toTime <= at);
  if (full === undefined) return undefined;
  const longest = longestChain(full, ordered);
  const last = longest.deltas.find(({ toTime }) => toTime >= at);
  return last && [full, ...chainUpTo(longest, last.toRevision).deltas].map(({ id }) => id);
}

test("removes an unfinished backup once it can no longer be in progress", () => {
  const problem = (id: string, code: "backup-unfinished" | "backup-damaged") => ({ id, code, reason: "" });
  const old = "delta-20261120T120000Z-7-00ff";
  const young = "delta-20261121T120000Z-9-00ff";
  const problems = [
    problem(old, "backup-unfinished"),
    problem(young, "backup-unfinished"),
    problem(old, "backup-damaged"),
  ];
  assert.deepEqual(
    expiredBackups({ backups: [], problems }, { policy, now: new Date("2026-11-21T13:00:00Z"), verified: null }),
    [old],
  );
});

test("reads the policy from the config", () => {
  const keep = { minimum: 2, daily: 9, weekly: 6, monthly: 5 };
  const backup = { schedule: "0 5 * * *", retention: "200d", keep, delta: { retention: "11d" } };
  const { value } = readNodeConfig({ system: "coordinator", node: { id: "node-1" }, backup });
  assert.deepEqual(retentionPolicy(value?.backup ?? assert.fail()), {
    ...keep,
    schedule: "0 5 * * *",
    retention: 200 * day,
    deltaRetention: 11 * day,
  });
});
