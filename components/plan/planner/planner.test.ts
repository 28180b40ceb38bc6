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
    "a member | stop | stop | lost with the disk (no backups) | none",
    "the host | stop | stop | lost with the disk (no backups) | none",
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
    "a member | pause, up to 4 s | continue | kept | 1 member",
    "a gateway | continue | continue | kept | -",
    "zone a | stop | stale only | latest writes at risk | none",
    "zone b | pause, up to 4 s | continue | kept | none",
    "region west | stop | stop | lost with the disk (no backups) | none",
  ]);
});

test("counts unnamed zones as one and adds a note", () => {
  const planned = plan({ ...kubernetes, members: 3 });
  assert.equal(getIntolerableZoneLosses(planned).length, 1);
  assert.deepEqual(planned.notes, ["If placement.zones lists no zones, all members are assumed to be in one zone."]);
});

for (const [members, spares] of [
  [3, ["none", "none", "none"]],
  [5, ["none", "none", "1 member"]],
  [7, ["none", "1 member", "1 member"]],
] as const) {
  test(`${members} stretched members tolerate the loss of any region; spare: ${spares.join(", ")}`, () => {
    const regions = plan(threeRegions("stretched", [], { members })).losses.filter(({ kind }) => kind === "region");
    assert.deepEqual(
      regions.map(({ tolerated, data, spare }) => [tolerated, data, spare]),
      spares.map((spare) => [true, "kept", spare]),
    );
  });
}

test("stretched: a write reaches the leader and its nearest majority; an election takes twice ten round trips", () => {
  const trips = [{ round_trips: { east: "70ms", eu: "140ms" } }, { round_trips: { eu: "300ms" } }];
  assert.deepEqual(plan(threeRegions("stretched", trips, { members: 5 })).notes.slice(0, 3), [
    "Stretched: one quorum (west 2, east 2, eu 1). A write is acknowledged once two regions have it, so losing one region loses no writes.",
    "Cross-region latency added to each write, by origin: west 70 ms, east 140 ms, eu 210 ms.",
    "Recovery time if the leader's region is lost: election 6 s, plus the time that clients need to find another region (regions.dns is not set); rto_target is 15m.",
  ]);
  assert.match(
    plan(threeRegions("stretched")).notes[1] ?? "",
    /unknown: measure the round-trip times and set regions\.list\[\]\.round_trips/,
  );
});

test("standby: losing the primary region loses the lag and pauses writes for failover, DNS checks and TTL", () => {
  const spec = threeRegions("standby", zones, { regions: { dns: { host: "orders.example.com" } } });
  assert.deepEqual(rows(spec), [
    "a member | pause, up to 4 s | continue | kept | none",
    "a witness | continue | continue | kept | no witness",
    "any zone | pause, up to 4 s | continue | kept | none",
    "region west (primary) | pause, up to 80 s | stale during failover | unreplicated writes lost, up to 5m | no witness",
    "region east or eu | continue | continue | kept | no witness",
    "two witnesses | stop | stale only | kept | none",
  ]);
  assert.equal(
    plan(spec).notes.at(-1),
    "Recovery time if the primary's region is lost: failover 20 s + DNS health checks 30 s + TTL 30 s = 80 s; rto_target is 15m.",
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
        `${lost} | stop until failover | stale during failover | unreplicated writes lost | ${index === 2 ? "no witness" : "-"}`,
    ),
  );
  assert.equal(getIntolerableZoneLosses(plan(spec)).length, 1);
});
