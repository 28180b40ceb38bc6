import assert from "node:assert/strict";
import { test } from "node:test";
import { runbookBase } from "@quorumkit/alerts";
import { readClusterSpec } from "@quorumkit/schema";
import { grafanaPassword, planGrafana } from "./grafana.ts";
import { planAlertRules } from "./prometheus/service.ts";

/** Returns the distinct links to the runbook of NodeDown in the rule file and in Grafana's files. */
function findLinks(alerts: Record<string, unknown>): string[][] {
  const { value: spec } = readClusterSpec({
    name: "orders",
    system: "coordinator",
    members: 3,
    observability: { alerts },
  });
  assert.ok(spec);
  const grafana = planGrafana(spec, { prometheusUrl: "http://prometheus:9090" }, grafanaPassword(spec), {
    keepData: true,
  });
  return [planAlertRules(spec), grafana.files].map((files) => [
    ...new Set(JSON.stringify(files).match(/https:[^\s"]*NodeDown\.md/g)),
  ]);
}

test("alerts and dashboards link to the project's runbooks by default", () => {
  assert.deepEqual(findLinks({}), [[`${runbookBase}NodeDown.md`], [`${runbookBase}NodeDown.md`]]);
});

for (const url of ["https://docs.example.com/runbooks", "https://docs.example.com/runbooks/"]) {
  test(`alerts and dashboards link to runbook_base_url ${url}`, () => {
    const link = "https://docs.example.com/runbooks/NodeDown.md";
    assert.deepEqual(findLinks({ runbook_base_url: url }), [[link], [link]]);
  });
}
