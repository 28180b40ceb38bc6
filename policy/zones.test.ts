import assert from "node:assert/strict";
import { test } from "node:test";
import { threeRegions } from "../schema/rules/region-examples.ts";
import { evaluatePolicy } from "./policy.ts";
import { unknownValue } from "./resource.ts";
import { zonePolicies } from "./zones.ts";

/** Returns the severity and message of each finding. */
function getFindings(args: Record<string, unknown>, type = "quorumkit:kubernetes:KubernetesCluster"): string[] {
  const props = { name: "orders", system: "coordinator", preset: "production", discovered: {}, ...args };
  return zonePolicies.flatMap((policy) =>
    evaluatePolicy(policy, [{ type, name: "orders", urn: "urn", props }]).map(
      ({ message }) => `${policy.severity}: ${message}`,
    ),
  );
}

const three = { zones: ["a", "b", "c"] };
const lopsided = threeRegions("standby", [three, { zones: ["a", "b"] }, three]);

test("accepts regions with members in three zones, and a stretched cluster", () => {
  assert.deepEqual(getFindings(threeRegions("standby", [three, three, three])), []);
  assert.deepEqual(getFindings(threeRegions("stretched")), []);
});

test("rejects a region that fails with a single zone, and names the zone and the fix", () => {
  assert.deepEqual(getFindings(lopsided), [
    "error: this production cluster does not tolerate the loss of zone a of east (writes: pause, up to 20 s; data: unreplicated writes lost, up to 5m); " +
      "use at least three members, and three zones in regions.list[].zones of each region",
  ]);
});

test("ignores other presets", () => {
  assert.deepEqual(getFindings({ ...lopsided, preset: "staging" }), []);
});

test("is advisory without a mode", () => {
  assert.match(
    getFindings({}, "quorumkit:single-node:SingleNode").join(),
    /^warning: .* loss of the host .* on Kubernetes/,
  );
  assert.deepEqual(getFindings({ members: 3, placement: three }), []);
});

test("an unknown value suppresses a finding only if the planner reads it", () => {
  const regions = { ...(lopsided["regions"] as object), secret: unknownValue };
  assert.equal(getFindings({ ...lopsided, regions, api: { port: unknownValue } }).length, 1);
  assert.deepEqual(getFindings({ members: 3, placement: { zones: unknownValue } }), []);
});
