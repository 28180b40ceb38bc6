import assert from "node:assert/strict";
import { test } from "node:test";
import { isDue, getLastRunTime, getNextRunTime, validateSchedule } from "./schedule.ts";

const at = (text: string): Date => new Date(`2026-11-${text}Z`);

test("evaluates schedules in UTC and counts the current instant as reached", () => {
  const daily = "0 2 * * *";
  assert.deepEqual(getLastRunTime(daily, at("21T02:00:00")), at("21T02:00:00"));
  assert.deepEqual(getLastRunTime(daily, at("21T01:59:59.999")), at("20T02:00:00"));
  assert.deepEqual(getNextRunTime(daily, at("21T02:00:00")), at("22T02:00:00"));
  assert.deepEqual(getNextRunTime("@hourly", at("21T02:10:00")), at("21T03:00:00"));
});

test("is due only once even if several runs were missed", () => {
  const daily = "0 2 * * *";
  assert.equal(isDue(daily, null, at("21T01:00:00")), true, "never made: at once");
  assert.equal(isDue(daily, at("20T02:00:05"), at("21T01:59:59")), false);
  assert.equal(isDue(daily, at("20T02:00:05"), at("21T02:00:00")), true);
  assert.equal(isDue(daily, at("21T02:00:00"), at("21T02:00:01")), false);
  assert.equal(isDue(daily, at("15T02:00:05"), at("21T13:00:00")), true, "the node was down for days");
  assert.equal(isDue(daily, at("21T13:00:00"), at("21T13:00:01")), false, "that was made up for");
});

test("runs once a day across daylight saving time changes", (t) => {
  const { TZ } = process.env;
  t.after(() => {
    if (TZ === undefined) delete process.env["TZ"];
    else process.env["TZ"] = TZ;
  });
  process.env["TZ"] = "America/New_York";
  for (const change of ["2027-03-14", "2027-11-07"]) {
    const slots = [-1, 0, 1].map((days) =>
      getNextRunTime("30 2 * * *", new Date(Date.parse(change) + days * 86_400_000)),
    );
    const apart = slots.map((slot, index) => Number(slot) - Number(slots[index - 1] ?? 0)).slice(1);
    assert.deepEqual(apart, [86_400_000, 86_400_000]);
  }
});

test("an invalid schedule has no run times", () => {
  assert.equal(getNextRunTime("99 2 * * *", at("21T02:00:00")), null);
  assert.equal(isDue("99 2 * * *", null, at("21T02:00:00")), true, "the first one is made in any case");
  assert.equal(isDue("99 2 * * *", at("20T02:00:00"), at("21T02:00:00")), false);
});

test("explains why a schedule is invalid", () => {
  assert.equal(validateSchedule("0 2 * * *"), undefined);
  assert.equal(validateSchedule("0 4 30 2 *"), "it never matches a date");
  assert.match(validateSchedule("99 2 * * *") ?? "", /99|range|invalid/i);
});
