/** Dashboards and alerts must agree on alert names, runbooks, and which requests count towards the SLOs. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { alertInputOf, alertRules, runbookBase, select } from "@quorumkit/alerts";
import { dashboardsFor } from "@quorumkit/dashboards";
import { readClusterSpec, systemNames, type ClusterSpec } from "@quorumkit/schema";
import { getBucketBound } from "@quorumkit/schema/internal/slo.ts";
import { bucketMatcher, clientRequests, serverErrorStatus, timedRequests } from "../../alerts/requests.ts";
import { select as ownSelect, type Matchers } from "../../dashboards/kit/query.ts";
import * as own from "../../dashboards/kit/requests.ts";

const pages = join(import.meta.dirname, "../../docs/runbooks");

for (const system of systemNames) {
  const { value: spec } = readClusterSpec({ name: "test", system, members: 3 });
  assert.ok(spec !== undefined);

  describe(`dashboards and alerts of ${system}`, () => {
    it("link only to existing alerts and runbooks", () => {
      const alerts = getAlertNames(spec);
      for (const name of getLinkedAlerts(spec)) {
        assert.ok(alerts.has(name), `there is no alert ${name}`);
        assert.ok(existsSync(join(pages, `${name}.md`)), `there is no page of ${name}`);
      }
    });

    it("count the same requests", () => {
      assert.equal(toAlertSelector(own.clientRequests), select("requests", clientRequests));
      assert.equal(toAlertSelector(own.timedRequests(system)), select("requests", timedRequests(system)));
      assert.equal(
        toAlertSelector({ status: own.serverErrorStatus }),
        select("requests", { status: serverErrorStatus }),
      );
      for (const latency of ["1ms", "30ms", spec.observability.alerts.objectives.latency, "1s", "10s"]) {
        const le = bucketMatcher(getBucketBound(latency));
        assert.equal(toAlertSelector({ le: own.bucketMatcher(latency) }), select("requests", { le }), latency);
      }
    });
  });
}

/** Returns the alert names of a cluster with standbys and volume growth. */
function getAlertNames(spec: ClusterSpec): Set<string> {
  const volumeGrowth = spec.autoscaling.vertical.storage;
  const groups = alertRules({ ...alertInputOf(spec), regions: { mode: "standby" }, volumeGrowth });
  const rules = groups.flatMap((group) => group.rules);
  return new Set(rules.flatMap((rule) => ("alert" in rule ? [rule.alert] : [])));
}

/** Returns the alerts whose runbooks a cluster's dashboards link to. */
function getLinkedAlerts({ system, observability }: ClusterSpec): Set<string> {
  const text = JSON.stringify(
    dashboardsFor({ system, alerts: observability.alerts, runbooks: runbookBase, standbys: true }),
  );
  return new Set([...text.matchAll(/\/docs\/runbooks\/(\w+)\.md"/g)].map(([, name]) => name ?? ""));
}

/** Formats a dashboard selector the way the alerts do. */
function toAlertSelector(matchers: Matchers): string {
  return ownSelect("requests", matchers).replaceAll(", ", ",");
}
