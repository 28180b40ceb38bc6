import assert from "node:assert/strict";
import { it } from "node:test";
import { planStep, startProgress, type Timing } from "./slots.ts";

/** Returns the slots that fire if the clock shows these times, the first of which creates the schedule. */
function simulate(timing: Partial<Timing>, times: readonly string[]): string[] {
  const [created = 0, ...checks] = times.map((time) => Date.parse(`${time}Z`));
  const full: Timing = { cron: "0 * * * *", timeZone: "UTC", missedSlots: "latest", ...timing };
  const fired: string[] = [];
  let progress = startProgress(created);
  let since = created;
  for (const now of checks) {
    since = Math.min(since, now);
    for (let step; (step = planStep(full, progress, since, now)); since = now) {
      ({ progress } = step);
      if (step.slot !== undefined) fired.push(new Date(step.slot).toISOString().slice(0, 16));
    }
  }
  return fired;
}

const every10Minutes = (from: string, hours: number) =>
  Array.from({ length: hours * 6 }, (_, n) =>
    new Date(Date.parse(`${from}Z`) + n * 600_000).toISOString().slice(0, -1),
  );

it("a daily slot fires once on the days when daylight saving time starts and ends", () => {
  const timing = { cron: "30 2 * * *", timeZone: "Europe/Berlin" };
  assert.deepEqual(simulate(timing, every10Minutes("2027-03-27T23:00", 5)), ["2027-03-28T01:00"]);
  assert.deepEqual(simulate(timing, every10Minutes("2027-10-30T23:00", 5)), ["2027-10-31T00:30"]);
  assert.deepEqual(simulate(timing, ["2027-10-20T00:00", "2027-10-31T01:45"]), ["2027-10-31T00:30"]);
  assert.equal(simulate({ ...timing, cron: "0 * * * *" }, every10Minutes("2027-10-30T23:00", 5)).length, 4);
});

it("so does each slot of an expression with several hours, also where the change is not one hour at night", () => {
  for (const [cron, timeZone, from, slots] of [
    ["30 2,14 * * *", "Europe/Berlin", "2027-03-27T23:00", ["01:00"]],
    ["0,30 2,3 * * *", "Europe/Berlin", "2027-03-27T23:00", ["01:00", "01:30"]],
    ["30 1-3 * * *", "Europe/Berlin", "2027-10-30T23:00", ["23:30", "00:30", "02:30"]],
    ["30 */2 * * *", "Europe/Berlin", "2027-10-30T23:00", ["00:30", "03:30"]],
    ["@daily", "America/Santiago", "2027-09-05T02:00", ["04:00"]],
    ["45 1 * * *", "Australia/Lord_Howe", "2027-04-03T13:00", ["14:45"]],
    ["15 * * * *", "Australia/Lord_Howe", "2027-04-03T13:00", ["13:15", "14:15", "15:45", "16:45", "17:45"]],
    ["0 0 * * * *", "America/New_York", "2027-03-14T05:00", ["06:00", "07:00", "08:00", "09:00"]],
  ] as const) {
    const fired = simulate({ cron, timeZone }, every10Minutes(from, 5));
    assert.deepEqual(
      fired.map((slot) => slot.slice(11)),
      slots,
      `${cron} ${timeZone}`,
    );
  }
});

it("missed slots follow the policy", () => {
  const times = ["2027-01-01T00:30", "2027-01-01T03:30", "2027-01-01T04:00:59"];
  const hours = (missedSlots: Timing["missedSlots"]) =>
    simulate({ missedSlots }, times).map((slot) => slot.slice(11, 13));
  assert.deepEqual([hours("latest"), hours("skip"), hours("all")], [["03", "04"], ["04"], ["01", "02", "03", "04"]]);
  const caughtUp = simulate({ cron: "* * * * *", missedSlots: "all" }, ["2020-01-01T00:00", "2027-01-01T01:39:30"]);
  assert.deepEqual([caughtUp.length, caughtUp[0], caughtUp.at(-1)], [100, "2027-01-01T00:00", "2027-01-01T01:39"]);
});

it("no slot fires twice if the clock is set back, and none before the schedule was created", () => {
  const times = ["2027-01-01T00:30", "2027-01-01T01:00", "2027-01-01T02:00", "1970-01-02T00:00", "1970-01-02T01:00"];
  const fired = simulate({}, [...times, "2027-01-01T01:00", "2027-01-01T02:00", "2027-01-01T03:00"]);
  assert.deepEqual(fired, ["2027-01-01T01:00", "2027-01-01T02:00", "2027-01-01T03:00"]);
});

it("a schedule continues after a clock that was a year ahead is corrected", () => {
  const times = ["2027-01-01T00:30", "2028-01-01T00:10", "2027-01-01T00:40", "2027-01-01T01:00"];
  const fired = simulate({}, [...times, "2027-12-31T23:00", "2028-01-01T00:00", "2028-01-01T01:00"]);
  assert.deepEqual(fired, ["2028-01-01T00:00", "2027-01-01T01:00", "2027-12-31T23:00", "2028-01-01T01:00"]);
});
