import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { evaluateEvents } from "./planned-changes.ts";
import { step } from "./testing/events.ts";

test("a rule covers the deletion of every resource in the kit's clusters", () => {
  const list = readFileSync(
    join(import.meta.dirname, "../../../toolchain/testing/resource-list/resources.txt"),
    "utf8",
  );
  const clusters = list.split(/\n\n/).map((block) => [...block.matchAll(/^\s*orders(-\S+)\s+(\S+)$/gm)]);
  assert.ok(clusters.flat().length > 100);
  for (const resources of clusters) {
    const events = resources.map(([, suffix, types = ""]) =>
      step({ op: "delete", types, name: `shop${suffix}`, old: {} }),
    );
    const { verdict, reason } = evaluateEvents(events, false);
    assert.notEqual(verdict, "unknown", reason);
  }
});

test("setting an override of the data's identity can be blocked, and removing it is harmless", () => {
  const evaluate = (name: string, old: Record<string, unknown>, now: Record<string, unknown>) => {
    const types = "quorumkit:single-node:SingleNode$quorumkit:cluster:ClusterIdentity";
    const update = step({ op: "update", types, name: "shop-identity", old, new: now, diff: { [name]: true } });
    return evaluateEvents([update], false).verdict;
  };
  assert.equal(evaluate("acceptDataLoss", {}, { acceptDataLoss: "data-01" }), "deletes-data");
  assert.equal(evaluate("takeOver", {}, { takeOver: "owner-01" }), "revokes-access");
  assert.equal(evaluate("acceptDataLoss", { acceptDataLoss: "data-01" }, {}), "hot");
});
