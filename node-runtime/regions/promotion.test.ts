import assert from "node:assert/strict";
import { test } from "node:test";
import type { Position, RegionStatus } from "./schemas.ts";
import { nextRecord, findPromotionBlocker } from "./promotion.ts";

const record = { epoch: 3, region: "east", life: "e", shift: 5_000, revision: 90, beat: 100_000, lease_ms: 15_000 };
const position = (revision: number, more = {}): Position => ({
  epoch: 3,
  life: "e",
  revision,
  shift: 5_000,
  beat: 99_000,
  ...more,
});
const regions = ["east", "west", "eu"].map((name) => ({ name, url: "" }));
const other = (region: string, at: Position | null, witnessed = true) =>
  ({ region, position: at, witnessed }) as RegionStatus;
const blocker = (region: string, own: Position | null, ...others: RegionStatus[]) =>
  findPromotionBlocker(record, own, others, { region, regions, rpo: 60_000 });

test("promotes the newest replica, and the earlier region in a tie", () => {
  assert.match(blocker("west", position(80), other("eu", position(81))) ?? "", /^eu has a copy/);
  assert.equal(blocker("eu", position(81), other("west", position(80))), undefined);
  assert.equal(blocker("west", position(80), other("eu", position(80))), undefined);
  assert.match(blocker("eu", position(80), other("west", position(80))) ?? "", /^west has a copy/);
  assert.equal(blocker("eu", position(1), other("west", position(999, { epoch: 2 }))), undefined);
});

test("does not wait for a region that cannot be promoted", () => {
  assert.equal(blocker("west", position(80), other("eu", position(81), false)), undefined);
  assert.equal(blocker("eu", position(80), other("west", null)), undefined);
});

test("does not promote a replica whose lag is unknown or too high", () => {
  assert.equal(blocker("west", null), "west has no complete copy");
  assert.equal(
    blocker("west", position(1, { beat: 39_000 })),
    "the copy of west is 1m1s behind, more than rpo_target allows (1m0s)",
  );
  assert.match(findPromotionBlocker(null, position(1), [], { region: "west", regions, rpo: 1 }) ?? "", /no record/);
});

test("the next primary's epoch and revisions exceed all known ones", () => {
  const west = { region: "west", life: "w", position: position(95) };
  const next = { region: "west", life: "w", revision: 0, beat: 99_000, lease_ms: 9 };
  assert.deepEqual(nextRecord(record, west, { lease: 9 }), { ...next, epoch: 4, shift: 1_000_005_095 });
  const known = [null, position(1, { epoch: 7, shift: 9_000 })];
  assert.deepEqual(nextRecord(null, west, { lease: 9, known }), { ...next, epoch: 8, shift: 1_000_009_001 });
});
