import assert from "node:assert/strict";
import { test } from "node:test";
import { parseDate } from "./dates.ts";

test("all notations of an instant have the same value", () => {
  const notations = ["", "T00:00", " 00:00:00", "t00:00:00.000z", "T05:30+05:30", "T05:30:00+0530", "T02:00:00,0+02"];
  notations.push(" 00:00:00 UTC", " 02:00:00 +02:00");
  for (const time of notations) assert.equal(parseDate(`2024-02-29${time}`), 1_000 * Date.UTC(2024, 1, 29), time);
  assert.equal(parseDate("2024-02-28T23:30:00-00:30"), parseDate("2024-02-29"));
  assert.equal(parseDate("1969-12-31T23:59:59.999999999Z"), -1);
  assert.equal(parseDate("0001-01-01"), 1_000 * Date.parse("0001-01-01"));
});

test("impossible and incomplete dates are not dates", () => {
  const days = [
    "2023-02-29",
    "2024-04-31",
    "2024-13-01",
    "2024-00-10",
    "2024-01-00",
    "2024-01",
    "20240101",
    "2024-1-1",
  ];
  const times = ["T", "T10", "T24:00", "T10:60", "T10:00:00.", "T10:00+24:00", "Z", "\n"];
  for (const text of [...days, ...times.map((time) => `2024-01-01${time}`)])
    assert.equal(parseDate(text), undefined, text);
});
