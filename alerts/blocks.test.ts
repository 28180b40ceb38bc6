import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { parseAlertKey, rulesYaml, writeAlerts } from "./rule.ts";
import { absentTarget, burnRateAlerts, burnThreshold, watchdog } from "./blocks.ts";

describe("burn-rate alerts", () => {
  const alerts = burnRateAlerts({
    name: "CheckoutBudgetBurn",
    objective: 0.999,
    errorRatio: (window) => `job:checkout_errors:ratio_rate${window}`,
    summary: "Checkouts fail",
    bad: "of the checkouts failed",
  });

  test("use the windows and factors of the SRE workbook", () => {
    assert.deepEqual(
      Object.entries(alerts).map(([key, { expression }]) => [key, expression]),
      [
        ["critical/1h", "1h", "5m", "0.0144"],
        ["critical/6h", "6h", "30m", "0.006"],
        ["warning/1d", "1d", "2h", "0.003"],
        ["warning/3d", "3d", "6h", "0.001"],
      ].map(([key, long, short, limit]) => [
        `CheckoutBudgetBurn/${key}`,
        `job:checkout_errors:ratio_rate${long} > ${limit} and job:checkout_errors:ratio_rate${short} > ${limit}`,
      ]),
    );
  });

  test("fire on a total outage even if the SLO is low", () => {
    assert.ok(burnThreshold(0.5, 14.4) < 1);
    assert.equal(burnThreshold(0.999, 1).toFixed(6), "0.001000");
  });
});

test("the building blocks produce a rule file for a custom service", () => {
  const rules = writeAlerts(
    {
      "CheckoutAbsent/critical": absentTarget("checkout", { cluster: "shop" }),
      "CheckoutQueue/warning": absentTarget("queue", {}, false),
      "Watchdog/none": watchdog(),
    },
    { labels: { team: "shop" }, runbooks: "https://wiki.example.com/", dashboard: "https://grafana.example.com/d/a" },
  );
  assert.equal(
    rulesYaml([{ name: "checkout", interval: "30s", rules }]),
    `groups:
  - name: checkout
    interval: 30s
    rules:
      - alert: CheckoutAbsent
        expr: absent(up{cluster="shop",job="checkout"})
        for: 5m
        labels:
          severity: critical
          team: shop
          job: checkout
        annotations:
          summary: Job checkout has no scrape targets
          description: Prometheus has no targets for job checkout, so its alerts cannot fire.
          runbook_url: https://wiki.example.com/CheckoutAbsent.md
          dashboard_url: https://grafana.example.com/d/a
      - alert: Watchdog
        expr: vector(1)
        labels:
          severity: none
          team: shop
        annotations:
          summary: The alerting pipeline is working
          description: This alert always fires. If it stops arriving, other alerts are not being delivered either.
          runbook_url: https://wiki.example.com/Watchdog.md
          dashboard_url: https://grafana.example.com/d/a
`,
  );
});

test("rejects a key without a severity", () => {
  assert.throws(
    () => parseAlertKey("NodeDown"),
    /invalid alert key: NodeDown; expected a name and a severity, such as NodeDown\/critical/,
  );
  assert.throws(() => parseAlertKey("NodeDown/urgent"), RangeError);
});
