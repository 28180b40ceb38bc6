import assert from "node:assert/strict";
import { test } from "node:test";
import type { BackupListing, BackupRecord, RestoreRequest, StoredCoverage } from "../types.ts";
import { chainEnd } from "./chain.ts";
import { findRestorePoint } from "./restore-point.ts";
import { deltaRecord, fullRecord, listing, testTimeline } from "./testing/fixtures.ts";

const now = new Date("2026-11-21T20:00:00Z");
const time = (text: string): string => `2026-11-21T${text}:00Z`;
const span = (from: string, to: string): [string, string] => [time(from), time(to)];

const early = fullRecord(time("02:00"), 100);
const late = fullRecord(time("12:00"), 200);
const first = deltaRecord(span("02:00", "06:00"), [101, 150]);
const second = deltaRecord(span("06:00", "12:01"), [151, 203]);
const third = deltaRecord(span("12:01", "13:00"), [204, 220]);
const all = listing(early, first, second, late, third);

const latest = { backupId: "latest" };
const at = (text: string): RestoreRequest => ({ ...latest, at: new Date(time(text)) });

/** Every delta has one write at its start and one at its end, with exact times. */
function find(backups: BackupListing, request: RestoreRequest, coverage?: StoredCoverage) {
  const write = (revision: number, at: number) => ({
    revision,
    at,
    earliest: at,
    changes: [{ key: "kv/a", value: "1" }],
  });
  return findRestorePoint(backups, request, {
    now,
    readCoverage: () => Promise.resolve(coverage),
    readChanges: ({ fromRevision, toRevision, fromTime, toTime }) =>
      ReadableStream.from([write(fromRevision, +fromTime + 1), write(toRevision, +toTime)]),
  });
}

async function assertChain(found: ReturnType<typeof find>, ...expected: readonly BackupRecord[]): Promise<void> {
  const { full, deltas } = await found;
  assert.deepEqual(
    [full, ...deltas].map(({ id }) => id),
    expected.map(({ id }) => id),
  );
}

test("latest selects the newest full backup and all later deltas; an id selects only that backup", async () => {
  await assertChain(find(all, latest), late, second, third);
  await assertChain(find(listing(early), latest), early);
  await assertChain(find(all, { backupId: early.id }), early);
});

test("a time selects the newest full backup before it and the deltas up to it", async () => {
  await assertChain(find(all, at("02:00")), early);
  await assertChain(find(all, at("05:00")), early, first);
  await assertChain(find(all, at("11:59")), early, first, second);
  await assertChain(find(all, at("12:30")), late, second, third);
  await assertChain(find(all, { ...at("12:30"), backupId: early.id }), early, first, second, third);
});

test("restores a revision exactly, or rejects it and reports the available range", async () => {
  const revision = (wanted: number) => find(all, { ...latest, revision: wanted });
  await assertChain(revision(160), early, first, second);
  assert.equal((await revision(160)).revision, 160);
  await assert.rejects(revision(99), /the earliest restorable revision is 100/);
  await assert.rejects(revision(221), /the latest restorable revision is 220/);
});

test("selects the furthest-reaching deltas if those of two leaders overlap", async () => {
  const longer = deltaRecord(span("02:00", "05:00"), [101, 180]);
  const within = deltaRecord(span("02:00", "03:00"), [105, 110]);
  const across = deltaRecord(span("03:00", "07:00"), [170, 190]);
  await assertChain(find(listing(early, first, longer, within, across), latest), early, longer, across);
});

test("a delta is only applied after its parent, even if another delta covers the same revisions", async () => {
  const parent = deltaRecord(span("02:00", "03:00"), [101, 120], { parent: early.id });
  const child = deltaRecord(span("03:00", "07:00"), [121, 190], { parent: parent.id });
  await assertChain(find(listing(early, first, parent, child), latest), early, parent, child);
  await assert.rejects(
    find(listing(early, first, child), latest),
    new RegExp(`${parent.id}, the parent of ${child.id}, is missing`),
  );
});

test("timelines and clusters are never mixed", async () => {
  const child = { timeline: "00000000000000b2", generation: 2, ancestors: [testTimeline.timeline] };
  const restored = fullRecord(time("14:00"), 203, child);
  const other = deltaRecord(span("14:00", "14:30"), [204, 210], { ...child, cluster: "payments" });
  const both = listing(...all.backups, restored, other);
  const owner = { cluster: "orders", system: "coordinator" };
  await assertChain(find(both, { ...latest, owner }), restored);
  await assertChain(find(both, { ...at("12:30"), owner }), late, second, third);
  await assertChain(find(both, { ...latest, timeline: testTimeline.timeline }), late, second, third);
  await assert.rejects(find(both, latest), { code: "backup-other-timeline" });
  await assert.rejects(
    find(both, { ...latest, timeline: "legacy" }),
    /this location has no timeline legacy, only 0+b2/,
  );
});

test("format 1: an empty cluster that wrote after a lost one is not mistaken for latest", async () => {
  const legacy = (record: BackupRecord) => ({ ...record, format: 1 as const, timeline: "legacy", generation: 0 });
  const mixed = listing(...[early, first, fullRecord(time("08:00"), 4)].map(legacy));
  await assert.rejects(find(mixed, latest), /unrelated timelines: legacy-1 .*legacy-2/);
  await assertChain(find(mixed, { ...latest, timeline: "legacy-1" }), early, first);
  await assertChain(find(mixed, at("05:00")), early, first);
});

test("reports missing changes and the state that can still be restored", async () => {
  await assert.rejects(find(listing(early, third), latest), {
    code: "backup-gap",
    message:
      /^revisions 101 to 203 are missing from the backups \(2026-11-21T02:00:00\.000Z to 2026-11-21T12:01.*restore to 2026-11-21T02:00:00\.000Z/,
  });
  await assert.rejects(find(listing(early, first, late), at("08:00")), {
    code: "backup-gap",
    message: /151 to 200 are missing/,
  });
});

test("rejects a time out of range and reports the range", async () => {
  const code = "backup-not-found";
  await assert.rejects(find(all, at("01:00")), {
    code,
    message: /earliest restorable time is 2026-11-21T02:00:00/,
  });
  await assert.rejects(find(all, at("14:00")), {
    code,
    message: /the latest restorable time is 2026-11-21T13:00:00\.000Z/,
  });
});

test("a delta that ends at a full backup's revision extends the time that the backup covers", async () => {
  const same = deltaRecord(span("06:00", "13:00"), [151, 200]);
  const further = deltaRecord(span("06:00", "13:00"), [151, 201]);
  await assertChain(find(listing(late, same), at("13:00")), late);
  await assert.rejects(find(listing(late, same), at("13:01")), { code: "backup-not-found" });
  await assert.rejects(find(listing(late), at("12:30")), { code: "backup-not-found" });
  await assertChain(find(listing(late, further), at("13:00")), late, further);
});

test("a time after the last change is covered if nothing has changed up to it", async () => {
  const { cluster, system, timeline } = late;
  const coverage = { cluster, system, timeline, storedRevision: 220, revision: 240, at: new Date(time("14:30")) };
  const covered = (changes: Partial<StoredCoverage>, backups = all, wanted = at("14:00")) =>
    find(backups, wanted, { ...coverage, ...changes });
  await assertChain(covered({}), late, second, third);
  const full = fullRecord(time("13:30"), 230);
  await assertChain(covered({}, listing(early, late, second, third, full)), full);

  const notReached = (until: string) => new RegExp(`the latest restorable time is 2026-11-21T${until}:00.000Z`);
  await assert.rejects(covered({}, all, at("15:00")), notReached("14:30"));
  await assert.rejects(covered({ cluster: "other" }), notReached("13:00"));
  await assert.rejects(covered({ at: new Date(time("12:30")) }), notReached("13:00"));
  await assert.rejects(covered({ revision: 219, storedRevision: 210 }), { code: "backup-uncertain-time" });
  await assert.rejects(covered({}, listing(early, first, second, late)), notReached("12:01"));
});

test("rejects ids that do not name a full backup", async () => {
  await assert.rejects(find(listing(), latest), /this location has no full backup/);
  await assert.rejects(find(all, { backupId: "full-x" }), new RegExp(`the newest ones are ${early.id}, ${late.id}`));
  await assert.rejects(find(all, { backupId: first.id }), {
    code: "backup-config",
    message: /is an incremental backup/,
  });
  await assert.rejects(find(all, { ...latest, at: new Date("soon") }), { code: "backup-config" });
  await assert.rejects(find(all, { ...at("03:00"), backupId: late.id }), { code: "backup-not-found" });
});

test("orders backups from a fast clock by revision, and rejects times in that period", async () => {
  const future = "2026-12-31T00:00:00Z";
  const jump = deltaRecord([time("06:00"), future], [151, 160]);
  const misdated = deltaRecord([future, "2026-12-31T01:00:00Z"], [161, 170]);
  const corrected = fullRecord(time("12:00"), 170);
  const backups = listing(early, first, jump, misdated, fullRecord(future, 165), corrected);
  await assertChain(find(backups, latest), corrected);
  await assertChain(find(backups, at("05:00")), early, first);
  await assert.rejects(find(backups, at("08:00")), { code: "backup-uncertain-time", message: /a clock was wrong/ });
  assert.match((await find(listing(early, first, jump), latest)).warnings.join(), /is dated in the future/);
});

test("does not use a backup from a slow clock for an earlier time", async () => {
  const misdated = fullRecord("2026-10-01T00:00:00Z", 300);
  await assertChain(find(listing(...all.backups, misdated), latest), misdated);
  await assert.rejects(find(listing(...all.backups, misdated), at("05:00")), /a clock was wrong/);
});

test("does not skip an unreadable backup that would extend the chain", async () => {
  const broken = (record: BackupRecord, ...backups: readonly BackupRecord[]): BackupListing => ({
    ...listing(...backups),
    problems: [{ id: record.id, code: "backup-damaged", reason: `backup ${record.id} is corrupted` }],
  });
  const corrupted = { code: "backup-damaged" };
  await assert.rejects(
    find(broken(late, early), latest),
    new RegExp(`backup ${late.id} is corrupted; the state as of .* can be restored without it`),
  );
  const { backups, problems } = broken(third, early, first, second);
  const unfinished = problems.map((problem) => ({ ...problem, code: "backup-unfinished" as const }));
  await assertChain(find({ backups, problems: unfinished }, latest), early, first, second);
  await assert.rejects(find(broken(early), latest), corrupted);
  await assert.rejects(find({ backups, problems }, latest), corrupted);
  await assert.rejects(find(broken(early, late), { backupId: early.id }), corrupted);
  await assertChain(find(broken(early, late), latest), late);
  await assert.rejects(find(broken(first, early, second, late), at("05:00")), corrupted);
  await assertChain(find(broken(late, early, first), at("05:00")), early, first);
});

test("a timeline continues from its newest full backup, up to the first gap", () => {
  assert.equal(chainEnd([]), undefined);
  const deltas = [
    deltaRecord(span("11:59", "12:10"), [90, 120]),
    deltaRecord(span("12:05", "12:12"), [110, 115]),
    deltaRecord(span("12:10", "12:20"), [121, 130]),
    deltaRecord(span("12:20", "12:30"), [132, 140]),
  ];
  assert.equal(chainEnd(listing(fullRecord(time("12:00"), 100), ...deltas).backups)?.toRevision, 130);
});
