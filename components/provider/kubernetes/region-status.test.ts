import assert from "node:assert/strict";
import { test } from "node:test";
import { describeRegion, waitForRegion } from "./region-status.ts";

const armed = {
  region: "east",
  reason: null,
  witnessed: true,
  primary: { region: "west", epoch: 1 },
  failover_armed: true,
};
const unwitnessed = { ...armed, witnessed: false, failover_armed: false };

test("only a region with a primary and an armed failover has no warning", () => {
  assert.equal(describeRegion(armed), undefined);
  assert.match(describeRegion(unwitnessed) ?? "", /^west accepts writes, but there is no regional failover yet/);
  assert.match(
    describeRegion({ ...unwitnessed, primary: null, reason: "why" }) ?? "",
    /^east rejects all reads and writes.*: why$/,
  );
  assert.match(describeRegion({ ...armed, reason: "why" }) ?? "", /^east reports a problem: why/);
  assert.match(describeRegion("status 502") ?? "", /^it is unknown whether this region serves requests: status 502/);
});

test("waits for a primary, and for the failover only if the witnesses respond", async () => {
  const wait = (...statuses: Parameters<typeof describeRegion>[0][]) =>
    waitForRegion(() => Promise.resolve(statuses.shift() ?? "no more"), 60_000, new AbortController().signal);
  assert.equal(await wait({ ...unwitnessed, primary: null }, unwitnessed, armed), unwitnessed);
  assert.equal(await wait({ ...unwitnessed, witnessed: true }, armed), armed);
});
