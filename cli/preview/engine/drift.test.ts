import assert from "node:assert/strict";
import { test } from "node:test";
import { findDifferences, findUnchecked } from "./drift.ts";
import { diagnostic, step, buildUrn } from "./testing/events.ts";

const types = "quorumkit:local-cluster:LocalCluster$quorumkit:host:NodeProcess";
const config = (level: string) => ({ config: { monitoring: { log_level: level } } });
const onChange = { onChange: { "monitoring.log_level": "hot, reloaded without a restart" } };
const update = step({
  op: "update",
  types,
  name: "a",
  old: config("debug"),
  new: { ...config("info"), ...onChange },
  diff: { "config.monitoring.log_level": true },
});
const refresh = (from: object, to: object) =>
  step({ op: "refresh", event: "resOutputsEvent", types, name: "a", old: { ...from }, new: { ...to } });

function attribute(
  ...[events, applied]: [Parameters<typeof findDifferences>[0], Parameters<typeof findDifferences>[2]?]
) {
  return findDifferences(events, "prod", applied ?? { before: true }).map(({ right, what }) => [right, what]);
}

const what = 'monitoring.log_level is "debug", expected "info"';

test("attributes a resource that differs from the state to a manual change", () => {
  assert.deepEqual(attribute([refresh(config("info"), config("debug")), update]), [["hand", what]]);
});

test("reports a resource that matches the state but not the program as not yet applied", () => {
  assert.deepEqual(attribute([refresh(config("debug"), config("debug")), update]), [["program", what]]);
});

test("treats the state as current if it was applied from a different branch", () => {
  const [difference] = findDifferences([update], "prod", { before: false, commit: "a".repeat(40) });
  assert.equal(difference?.right, "state");
  assert.match(difference.remedy, /Merge commit aaaaaaaaaa: .* not in this branch/);
});

test("ignores defaults that a refresh adds, and notes about the last update", () => {
  assert.deepEqual(
    attribute([refresh({ ...config("debug"), ...onChange }, { ...config("debug"), keepData: true }), update]),
    [["program", what]],
  );
});

test("does not separately report the supporting resources of a changed node", () => {
  const supporting = step({
    op: "update",
    types: "quorumkit:cluster:ClusterMembers",
    old: {},
    new: {},
    diff: { nodes: true },
  });
  assert.deepEqual(attribute([supporting, step({ op: "same", types, name: "b", old: {}, new: {} })]), []);
});

test("shows the provider's note once if no option differs", () => {
  const down = step({ op: "update", types, name: "a", old: {}, new: {}, diff: { status: false } });
  const note = diagnostic("info", "the node is not running: it will be started", buildUrn(types, "a"));
  assert.deepEqual(attribute([note, note, down], { before: false, commit: "b" }), [
    ["program", "the node is not running: it will be started"],
  ]);
});

test("lists the objects that could not be compared", () => {
  const urn = buildUrn("quorumkit:kubernetes:DriftRepair", "shop-drift");
  const note = "Secret shop-tls was not checked for drift: the user of context ci is not allowed to get it";
  assert.deepEqual(findUnchecked([diagnostic("warning", note, urn), diagnostic("warning", "other", urn)]), [note]);
});
