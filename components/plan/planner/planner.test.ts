import assert from "node:assert/strict";
import { test } from "node:test";
import { readClusterSpec } from "@quorumkit/schema";
import { threeRegions } from "../../../schema/rules/region-examples.ts";
import { planLosses, getIntolerableZoneLosses } from "./planner.ts";
import { describeLosses } from "./table.ts";

type Values = Record<string, unknown>;

function plan(values: Values) {
  const consensus = { election_timeout: "2s", heartbeat_interval: "200ms" };
  const { value, errors } = readClusterSpec({ name: "orders", system: "coordinator", consensus, ...values });
  assert.ok(value, JSON.stringify(errors));
  return planLosses(value);
}

/** Returns the cells of the table's rows, without the header. */
const rows = (values: Values) =>
  describeLosses({ ...plan(values), notes: [] })
    .slice(1)
    .map((line) => line.split(/ {2,}/).join(" | "));

const kubernetes = { target: { kind: "kubernetes" } };
const zoned = (name: string) => ({ zones: ["a", "b", "c"].map((zone) => `${name}-${zone}`) });
const zones = ["west", "east", "eu"].map(zoned);

test("a single node tolerates no failure, and its backups determine the data loss", () => {
  assert.deepEqual(rows({}), [
    "a member | stop | stop | lost with the disk: no backups | none",
    "the machine | stop | stop | lost with the disk: no backups | none",
  ]);
  const backup = { enabled: true, storage: { type: "s3", bucket: "orders" } };
  assert.equal(rows({ backup })[0], "a member | stop | stop | last 1m lost | none");
});

test("treats the zones of nodes on one host as labels", () => {
  const planned = plan({ members: 3, target: { kind: "compose" }, placement: zoned("west") });
  assert.deepEqual(
    getIntolerableZoneLosses(planned).map(({ kind }) => kind),
    ["machine"],
  );
});

test("five members in two zones tolerate losing only the smaller zone", () => {
  assert.deepEqual(rows({ ...kubernetes, members: 5, gateways: 2, placement: { region: "west", zones: ["a", "b"] } }), [
    "a member | pause, up to 4 s | go on | kept | 1 member",
    "a gateway | go on | go on | kept | -",
    "zone a | stop | stale only | latest writes at risk | none",
    "zone b | pause, up to 4 s | go on | kept | none",
    "region west | stop | stop | lost with the disk: no backups | none",
  ]);
});

test("counts unnamed zones as one and adds a note", () => {
  const planned = plan({ ...kubernetes, members: 3 });
  assert.equal(getIntolerableZoneLosses(planned).length, 1);
  assert.deepEqual(planned.notes, ["Where placement.zones names no zones, members count as standing in one."]);
});

for (const [members, spares] of [
  [3, ["none", "none", "none"]],
  [5, ["none", "none", "1 member"]],
  [7, ["none", "1 member", "1 member"]],
] as const) {
  test(`${members} stretched members tolerate the loss of any region; spare: ${spares.join(", ")}`, () => {
    const regions = plan(threeRegions("stretched", [], { members })).losses.filter(({ kind }) => kind === "region");
    assert.deepEqual(
      regions.map(({ borne, data, spare }) => [borne, data, spare]),
      spares.map((spare) => [true, "kept", spare]),
    );
  });
}

test("stretched: a write reaches the leader and its nearest majority; an election takes twice ten round trips", () => {
  const trips = [{ round_trips: { east: "70ms", eu: "140ms" } }, { round_trips: { eu: "300ms" } }];
  assert.deepEqual(plan(threeRegions("stretched", trips, { members: 5 })).notes.slice(0, 3), [
    "Stretched: one quorum (west 2, east 2, eu 1). A write is answered when two regions have it, so no region takes one along.",
    "A write spends on the way between regions, from: west 70 ms, east 140 ms, eu 210 ms.",
    "Without the leader's region: election 6 s, and what clients need to find another (there is no regions.dns); rto_target is 15m.",
  ]);
  assert.match(plan(threeRegions("stretched")).notes[1] ?? "", /not known: measure regions\.list\[\]\.round_trips/);
});

test("standby: losing the primary region loses the lag and pauses writes for failover, DNS checks and TTL", () => {
  const spec = threeRegions("standby", zones, { regions: { dns: { host: "orders.example.com" } } });
  assert.deepEqual(rows(spec), [
    "a member | pause, up to 4 s | go on | kept | none",
    "a witness | go on | go on | kept | no witness",
    "any zone | pause, up to 4 s | go on | kept | none",
    "region west (primary) | pause, up to 80 s | stale meanwhile | the lag, up to 5m | no witness",
    "region east or eu | go on | go on | kept | no witness",
    "two witnesses | stop | stale only | kept | none",
  ]);
  assert.equal(
    plan(spec).notes.at(-1),
    "Without the primary's region: take-over 20 s + checks of DNS 30 s + TTL 30 s = 80 s; rto_target is 15m.",
  );
});

test("standby: a zone failure that takes down its region causes a failover and is not tolerated", () => {
  const spec = threeRegions("standby", [zoned("west"), { members: 1 }, { role: "witness" }], {
    regions: { disaster_recovery: { automated_failover: false } },
  });
  assert.deepEqual(
    rows(spec).filter((row) => row.includes("until")),
    ["a member of east", "a zone of east", "region west (primary)"].map(
      (lost, index) =>
        `${lost} | stop until fail-over | stale meanwhile | the lag | ${index === 2 ? "no witness" : "-"}`,
    ),
  );
  assert.equal(getIntolerableZoneLosses(plan(spec)).length, 1);
});
