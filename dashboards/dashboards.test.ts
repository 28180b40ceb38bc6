import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { metricsOf, systemNames, systems, type SystemName } from "@quorumkit/schema";
import { getUntimedRoutes } from "@quorumkit/schema/internal/workloads.ts";
import type { Panel, RowPanel } from "@grafana/grafana-foundation-sdk/dashboard";
import { alertSeries, dashboardsFor, datasourceUid, listQueries, type Dashboard } from "./index.ts";
import { knownMetrics, resultLabels } from "../alerts/testing/expression.ts";
import { createOptions } from "./testing/options.ts";
import { workloadDashboards } from "./workloads/index.ts";

for (const system of systemNames) {
  const options = { ...createOptions(system), standbys: true };
  const dashboards = dashboardsFor(options);

  describe(`dashboards of ${system}`, () => {
    it("have stable uids", () => {
      const common = ["load-balancer", "fault-tolerance", "backups", "regions", "slo"];
      const names = ["cluster", "consensus", "node", ...workloadDashboardNames(system), ...common];
      assert.deepEqual(
        dashboards.map(({ uid }) => uid),
        names.map((name) => `quorumkit-${system}-${name}`),
      );
    });

    it("use only registered metrics and their labels", () => {
      const known = getKnownSeries(system);
      for (const { dashboard, title, expression } of getQueries(dashboards)) {
        const location = `${dashboard}, ${title}: ${expression}`;
        assert.doesNotThrow(() => resultLabels(expression, known), location);
        const elsewhere = expression.replaceAll(/\w+\{[^}]*\bcluster=[^}]*\}/g, "").match(/\w+/g) ?? [];
        assert.ok(title === "cluster" || !elsewhere.some((word) => known.has(word)), `of which cluster? ${location}`);
      }
    });

    it("use only result labels in legends", () => {
      const known = getKnownSeries(system);
      for (const { title, targets = [] } of getPanels(dashboards)) {
        for (const target of targets as unknown as { expr: string; legendFormat?: string }[]) {
          const labels = resultLabels(target.expr.replaceAll("$__rate_interval", "1m"), known);
          for (const [, label = ""] of (target.legendFormat ?? "").matchAll(/\{\{(\w+)\}\}/g)) {
            assert.ok(labels?.has(label), `${title ?? ""}: {{${label}}} of ${target.expr}`);
          }
        }
      }
    });

    it("exclude long polls from the cluster's request latency, as the alert does", () => {
      const queries = getQueries(dashboards.slice(0, 1)).filter(({ title }) => title === "Request latency");
      assert.equal(queries.length, 3);
      const matcher = `route!~${JSON.stringify(getUntimedRoutes(system))}`;
      for (const { expression } of queries) assert.ok(expression.includes(matcher), expression);
    });

    it("give every panel a description and a unit", () => {
      for (const panel of getPanels(dashboards)) {
        const { title = "", description = "", fieldConfig, targets = [], gridPos, links = [] } = panel;
        assert.match(title, /^\S/);
        assert.match(description, /\.$/, title);
        assert.notEqual(fieldConfig?.defaults.unit ?? "", "", title);
        assert.ok((fieldConfig?.defaults.thresholds?.steps.length ?? 0) > 0, title);
        assert.equal(fieldConfig?.defaults.thresholds?.steps[0]?.value, null, title);
        assert.ok(targets.length > 0, title);
        assert.ok(gridPos !== undefined, title);
        for (const { url = "" } of links) assert.match(url, /^https:\/\/runbooks\.example\.com\/alerts\/[A-Z]\w+\.md$/);
      }
    });

    it("have non-overlapping panels with unique IDs", () => {
      for (const { uid, panels = [] } of dashboards) {
        const ids = panels.map(({ id }) => id);
        assert.equal(new Set(ids).size, ids.length, uid);
        const cells = new Set<string>();
        for (const { gridPos, title } of panels) {
          assert.ok(gridPos !== undefined);
          const { x, y, w, h } = gridPos;
          assert.ok(x >= 0 && w > 0 && h > 0 && x + w <= 24, `${uid ?? ""}: ${title ?? ""}`);
          for (let column = x; column < x + w; column += 1) {
            for (let line = y; line < y + h; line += 1) {
              const cell = `${column}/${line}`;
              assert.ok(!cells.has(cell), `${uid ?? ""}: ${title ?? ""} lies upon another panel at ${cell}`);
              cells.add(cell);
            }
          }
        }
      }
    });

    it("have variables for the data source, cluster and nodes", () => {
      for (const { templating, annotations, tags, links = [] } of dashboards) {
        const [source, cluster, node] = templating.list ?? [];
        assert.deepEqual(
          [source?.name, source?.type, source?.current?.value],
          ["datasource", "datasource", datasourceUid],
        );
        assert.deepEqual([cluster?.name, cluster?.multi ?? false], ["cluster", false]);
        assert.deepEqual([node?.name, node?.multi, node?.includeAll, node?.allValue], ["node", true, true, ".+"]);
        assert.deepEqual(
          annotations.list?.map(({ name }) => name),
          ["Node starts", "Config reloads", "Elections", "Alerts"],
        );
        assert.deepEqual(tags, ["quorumkit", `quorumkit-${system}`]);
        assert.deepEqual(links[0]?.tags, [`quorumkit-${system}`]);
      }
    });

    it("show every workload, fault tolerance, backup and region metric", () => {
      const shown = getQueries(dashboards).flatMap(({ expression }) =>
        metricsIn(expression).map((metric) => metric.replace(/_(?:bucket|count|sum)$/, "")),
      );
      const { workload } = systems[system];
      const own = workload in workloadDashboards ? Object.values(metricsOf(system)[workload]) : [];
      const shared = Object.values(metricsOf(system).node).filter((name) =>
        /^[a-z]+_(?:backup|fault_tolerance|recovery|region)_/.test(name),
      );
      assert.ok(shared.length > 30, `${shared.length}`);
      const names = [...own, ...shared];
      assert.deepEqual(
        names.filter((name) => !shown.includes(name)),
        [],
      );
    });

    it("are deterministic", () => {
      assert.equal(JSON.stringify(dashboardsFor(options)), JSON.stringify(dashboards));
    });
  });
}

describe("dashboard options", () => {
  const text = (options: ReturnType<typeof createOptions>): string => JSON.stringify(dashboardsFor(options));

  it("omit panels for services that are disabled", () => {
    const parts = { loadBalancer: false, nginxExporter: false, nodeExporter: false };
    const without = dashboardsFor({ ...createOptions("coordinator"), parts });
    const named = without
      .flatMap((dashboard) => getQueries([dashboard]))
      .flatMap(({ expression }) => metricsIn(expression));
    assert.deepEqual(
      named.filter((metric) => /^(load_balancer|nginx|node)_/.test(metric)),
      [],
    );
    assert.ok(!without.some(({ uid }) => uid?.endsWith("load-balancer") === true || uid?.endsWith("regions")));
  });

  it("move threshold lines to match the alerts", () => {
    const moved = createOptions("coordinator", { alerts: { thresholds: { fsync: "37ms" } } });
    assert.ok(!text(createOptions("coordinator")).includes('"value":0.037'));
    assert.ok(text(moved).includes('"value":0.037'));
  });

  it("set the SLOs", () => {
    const fast = text(createOptions("coordinator", { alerts: { objectives: { latency: "1s", availability: 0.99 } } }));
    assert.ok(fast.includes(String.raw`le=~\"1(\\\\.0)?\"`));
    assert.ok(fast.includes("99% of requests"));
    assert.ok(text(createOptions("coordinator")).includes(String.raw`le=\"0.25\"`));
  });

  it("throw for a query with an unknown variable", () => {
    const [dashboard] = dashboardsFor(createOptions("coordinator"));
    assert.ok(dashboard !== undefined);
    const [panel] = getPanels([dashboard]);
    assert.ok(panel !== undefined);
    panel.targets = [{ expr: 'up{job="$other"}', refId: "A" } as unknown as NonNullable<Panel["targets"]>[number]];
    assert.throws(() => listQueries(dashboard, { cluster: "test" }), /unknown variable \$other/);
  });
});

function workloadDashboardNames(system: SystemName): string[] {
  const { workload } = systems[system];
  return workload in workloadDashboards ? [workload] : [];
}

function getQueries(dashboards: readonly Dashboard[]) {
  return dashboards.flatMap((dashboard) => listQueries(dashboard, { cluster: "test" }));
}

function getPanels(dashboards: readonly Dashboard[]): Panel[] {
  const isPanel = (panel: Panel | RowPanel): panel is Panel => panel.type !== "row";
  return dashboards.flatMap(({ panels = [] }) => panels.filter(isPanel));
}

/** Returns the labels of every series of a system. */
function getKnownSeries(system: SystemName): Map<string, ReadonlySet<string>> {
  return knownMetrics(system).set(alertSeries.name, new Set(["cluster", "job", "instance", ...alertSeries.labels]));
}

function metricsIn(expression: string): string[] {
  return [...expression.matchAll(/(\w+)\{/g)].map(([, metric = ""]) => metric);
}
