import assert from "node:assert/strict";
import { test } from "node:test";
import { readClusterSpec } from "../cluster-spec.ts";
import { layer } from "../kit/maps.ts";
import { readNodeConfig } from "../node-config.ts";
import { multiRegionRules } from "./multi-region.ts";
import { regionDataRules } from "./region-data.ts";
import { threeRegions } from "./region-examples.ts";
import { regionModeRules } from "./region-modes.ts";

type Values = Record<string, unknown>;

const getErrors = (spec: Values) => readClusterSpec({ name: "orders", system: "coordinator", ...spec }).errors;
const errorPaths = (spec: Values) => getErrors(spec).map(({ path }) => path);
const eu = { jurisdictions: ["EU"] };
const us = { jurisdictions: ["US"] };
const dns = { host: "orders.example.com" };

function twoRegions(mode: "standby" | "stretched"): Values {
  const spec = threeRegions(mode) as { regions: { list: unknown[] } };
  return layer(spec, { regions: { list: spec.regions.list.slice(0, 2) } });
}

const cases: [name: string, spec: Values, paths: string[]][] = [
  ["three regions in standby", threeRegions("standby"), []],
  ["seven members, stretched", threeRegions("stretched", [], { members: 7 }), []],
  ["one member, stretched", threeRegions("stretched", [], { members: 1 }), ["members"]],
  [
    "a backup copy in a region's own bucket",
    threeRegions("stretched", [{}, { backups: { bucket: "orders-east" } }], {
      backup: { storage: { type: "s3", bucket: "orders" }, copies: [{ name: "a", type: "s3", bucket: "orders-east" }] },
    }),
    ["backup.copies[0].bucket"],
  ],
  [
    "a backup copy in the primary directory, spelled differently",
    {
      backup: {
        storage: { path: "/mnt/a" },
        copies: [{ name: "a", type: "filesystem", path: "/mnt//", prefix: "a/orders" }],
      },
    },
    ["backup.copies[0].path"],
  ],
  ["two regions, stretched", twoRegions("stretched"), ["regions.list"]],
  ["a witness without an endpoint", threeRegions("standby", [{}, {}, { role: "witness", endpoint: undefined }]), []],
  ["a standby without one", threeRegions("standby", [{}, { endpoint: undefined }]), ["regions.list[1].endpoint"]],
  ["stretched without endpoint and DNS", threeRegions("stretched", [{ endpoint: undefined }]), []],
  [
    "stretched with DNS and no endpoint",
    threeRegions("stretched", [{ endpoint: undefined }], { regions: { dns } }),
    ["regions.list[0].endpoint"],
  ],
  [
    "the shared name as an endpoint",
    threeRegions("standby", [{ endpoint: "https://orders.example.com" }], { regions: { dns } }),
    ["regions.list[0].endpoint"],
  ],
  [
    "one endpoint twice",
    threeRegions("standby", [{}, { endpoint: "https://west.example.com" }]),
    ["regions.list[1].endpoint"],
  ],
  [
    "networks side by side",
    threeRegions("standby", [{ networks: ["10.0.0.0/16"] }, { networks: ["10.1.0.0/16"] }]),
    [],
  ],
  [
    "a network around an earlier one, in IPv6",
    threeRegions("standby", [{ networks: ["fd00:1::/64"] }, {}, { networks: ["10.0.0.0/8", "fd00::/16"] }]),
    ["regions.list[2].networks[1]"],
  ],
  [
    "backups copied to their own region",
    threeRegions("standby", [{ backups: { copy_to: "west" } }]),
    ["regions.list[0].backups.copy_to"],
  ],
  ["EU and US in standby", threeRegions("standby", [eu, eu, us]), ["regions.list[2].jurisdictions"]],
  ["a witness in the US", threeRegions("standby", [eu, eu, { ...us, role: "witness" }]), []],
  ["a law that one region alone names", threeRegions("standby", [{}, {}, eu]), ["regions.list[2].jurisdictions"]],
  [
    "further laws beside that of the data",
    threeRegions("standby", [{ jurisdictions: ["EU", "DE"] }, eu, eu], { regions: { jurisdiction: "EU" } }),
    [],
  ],
  [
    "a primary that lacks the law of the data",
    threeRegions("standby", [us, eu, eu], { regions: { jurisdiction: "EU" } }),
    ["regions.list[0].jurisdictions"],
  ],
  [
    "a law that no region has",
    threeRegions("standby", [us, us, us], { regions: { jurisdiction: "EU" } }),
    ["regions.jurisdiction"],
  ],
  [
    "witnesses too far apart for the lease",
    threeRegions("standby", [{ round_trips: { eu: "600ms" } }]),
    ["regions.disaster_recovery.lease"],
  ],
];

for (const [name, spec, paths] of cases) {
  test(`${name}: ${paths.length === 0 ? "valid" : "refused"}`, () => {
    assert.deepEqual(errorPaths(spec), paths);
  });
}

test("explains why two regions have no automatic failover and how to fix it", () => {
  const [error, ...others] = getErrors(twoRegions("standby"));
  assert.deepEqual(others, []);
  assert.match(error?.message ?? "", /automatic failover requires at least three regions: .* both would accept writes/);
  assert.match(error?.want ?? "", /role: witness/);
});

test("checks the sum of promotion, DNS checks and TTL against rto_target", () => {
  const errorsForRto = (rto_target: string) =>
    getErrors(threeRegions("standby", [], { regions: { dns, disaster_recovery: { rto_target } } }));
  assert.deepEqual(errorsForRto("80s"), []);
  assert.match(
    errorsForRto("79s")[0]?.message ?? "",
    /80 s to resume \(failover 20 s, DNS health checks 30 s, TTL 30 s\)/,
  );
});

test("none of these rules applies without a mode", () => {
  for (const { id, counterexample } of [...regionModeRules, ...regionDataRules]) {
    assert.deepEqual(errorPaths(layer(counterexample, { regions: { mode: undefined } })), [], id);
  }
});

for (const { id, counterexample } of multiRegionRules) {
  test(`the counterexample of ${id} violates only that rule`, () => {
    const { errors } = readNodeConfig({ system: "coordinator", node: { id: "node-1" }, ...counterexample });
    assert.deepEqual(
      errors.map(({ rule }) => rule),
      [id],
    );
  });
}
