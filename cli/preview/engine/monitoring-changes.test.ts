import assert from "node:assert/strict";
import { test } from "node:test";
import { stringify } from "yaml";
import { findMonitoringChanges } from "./monitoring-changes.ts";

const rules = (...names: string[]) => ({ groups: [{ rules: names.map((alert) => ({ alert, expr: "up == 0" })) }] });
const nothing = { added: [], changed: [], removed: [] };

test("finds alerts in files, ConfigMaps and Prometheus Operator objects", () => {
  const sources = [
    (...names: string[]) => ({ files: { "rules/alerts.yml": stringify(rules(...names)) } }),
    (...names: string[]) => ({ data: { "alerts.yaml": stringify(rules(...names)) } }),
    (...names: string[]) => ({ spec: rules(...names) }),
  ];
  for (const source of sources) {
    const { alerts } = findMonitoringChanges([
      { action: "update", old: source("NodeDown", "DiskFull"), new: source("NodeDown", "QuorumLost") },
    ]);
    assert.deepEqual(alerts, { added: ["QuorumLost"], changed: [], removed: ["DiskFull"] });
  }
});

test("identifies dashboards by title", () => {
  const files = (title: string, panels: number) => ({
    files: { "shop.json": JSON.stringify({ title, panels: Array(panels).fill({}) }) },
  });
  const changed = (before: object, after: object) =>
    findMonitoringChanges([{ action: "update", old: { ...before }, new: { ...after } }]).dashboards;
  assert.deepEqual(changed(files("Shop", 1), files("Shop", 2)), { ...nothing, changed: ["Shop"] });
  assert.deepEqual(changed({}, files("Shop", 2)), { ...nothing, added: ["Shop"] });
});

test("ignores malformed files", () => {
  const files = { "alerts.yml": "alert: [", "shop.json": '{"panels"' };
  assert.deepEqual(findMonitoringChanges([{ action: "create", old: {}, new: { files } }]), {
    alerts: nothing,
    dashboards: nothing,
  });
});
