import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { inhibitions } from "@quorumkit/alerts";
import {
  invalidExpressions,
  invalidTemplates,
  validExpressions,
  validTemplates,
} from "@quorumkit/alerts/internal/custom/testing/samples.ts";
import { parseDuration, readClusterSpec, type ClusterSpec } from "@quorumkit/schema";
import { parse } from "yaml";
import { alertmanagerConfig, alertmanagerService, builtInReceivers, planAlertmanager } from "../alertmanager.ts";
import { planAlertRules } from "./service.ts";

function createSpec(wire: Record<string, unknown>): ClusterSpec {
  const { value, errors } = readClusterSpec({ name: "orders", system: "coordinator", members: 3, ...wire });
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

function alertmanager(wire: Record<string, unknown> = {}): ReturnType<typeof alertmanagerConfig> {
  return alertmanagerConfig(createSpec({ observability: { alertmanager: wire } }));
}

describe("planAlertRules", () => {
  interface RuleFile {
    groups: { name: string; rules: { alert?: string; record?: string; expr: string }[] }[];
  }
  const planRules = (wire: Record<string, unknown>) => {
    const [file, ...others] = planAlertRules(createSpec(wire));
    assert.deepEqual(others, []);
    assert.ok(file !== undefined && "text" in file.content);
    return { name: file.name, rules: (parse(file.content.text) as RuleFile).groups.flatMap(({ rules }) => rules) };
  };

  test("returns one file named after the cluster", () => {
    const { name, rules } = planRules({});
    assert.equal(name, "rules/orders.yaml");
    assert.ok(rules.some(({ alert }) => alert === "QuorumLost"));
    assert.ok(rules.every(({ alert, expr }) => alert === "Watchdog" || expr.includes('cluster="orders"')));
  });

  test("adds custom rules with the cluster's labels", () => {
    const rule = {
      alert: "Backlog",
      expr: "up > 5",
      for: "1.5m",
      keep_firing_for: "10m",
      severity: "info",
      labels: { team_name: "on" },
      annotations: { summary: "{{ $value }}" },
      runbook_url: "https://example.com/a",
    };
    assert.deepEqual(planRules({ observability: { alerts: { rules: [rule] } } }).rules.at(-1), {
      alert: "Backlog",
      expr: "up > 5",
      for: "1m30s",
      keep_firing_for: "10m",
      labels: { severity: "info", system: "coordinator", cluster: "orders", team_name: "on" },
      annotations: { summary: "{{ $value }}", runbook_url: "https://example.com/a" },
    });
  });

  test("rejects invalid custom rules, which would keep Prometheus from starting", () => {
    const { observability, ...spec } = createSpec({
      observability: { alerts: { rules: [{ alert: "A", expr: "up" }] } },
    });
    const plan = (change: object) => () => {
      const rules = observability.alerts.rules.map((rule) => ({ ...rule, ...change }));
      return planAlertRules({
        ...spec,
        observability: { ...observability, alerts: { ...observability.alerts, rules } },
      });
    };
    for (const expr of validExpressions) assert.doesNotThrow(plan({ expr }));
    for (const summary of validTemplates) assert.doesNotThrow(plan({ annotations: { summary } }));
    for (const [expr, reason] of invalidExpressions) assert.throws(plan({ expr }), reason, expr);
    for (const [team, reason] of invalidTemplates) assert.throws(plan({ labels: { team } }), reason, team);
    assert.throws(plan({ annotations: { summary: "{{" } }), /annotations\.summary of the alert A must be/);
    for (const alert of ["Watchdog", "HighSearchLatency"])
      assert.throws(plan({ alert }), /a built-in alert has this name/);
    assert.throws(plan({ labels: { severity: "page" } }), /use the rule's severity field/);
  });

  test("keeps the recording rules if alerting is off", () => {
    const { rules } = planRules({ monitoring: { alerting_enabled: false } });
    assert.ok(rules.length > 20);
    assert.deepEqual(
      rules.filter(({ alert }) => alert !== undefined),
      [],
    );
  });

  test("uses the spec's thresholds, member count and services", () => {
    const { rules } = planRules({
      members: 5,
      gateways: 2,
      observability: { alerts: { thresholds: { disk_usage: 0.7 } }, node_exporter: { enabled: false } },
      load_balancer: { enabled: false },
    });
    const find = (name: string) => rules.find(({ alert }) => alert === name)?.expr;
    assert.equal(find("ClusterSizeReduced")?.endsWith("< 7"), true);
    assert.equal(find("DiskSpace"), 'instance:quorumkit_disk_used:ratio{cluster="orders"} > 0.7');
    for (const absent of ["HighCpuUsage", "LoadBalancerDown", "NginxDown", "BalancerLatencyBudgetBurn"]) {
      assert.equal(find(absent), undefined, absent);
    }
  });
});

describe("alertmanagerConfig", () => {
  test("sends nothing and is not secret if there are no receivers", () => {
    const { text, secret } = alertmanager();
    assert.equal(secret, false);
    const config = parse(text) as { receivers: unknown[]; route: { receiver: string; routes: unknown[] } };
    assert.deepEqual(config.receivers, [{ name: builtInReceivers.discard }]);
    assert.equal(config.route.receiver, builtInReceivers.discard);
    assert.equal(config.route.routes.length, 1);
  });

  test("is secret if it has a URL, a key or a dead man's switch", () => {
    for (const wire of [
      { receivers: [{ name: "a", url: "https://example.com/a" }] },
      { receivers: [{ name: "a", type: "pagerduty", key: "k" }] },
      { watchdog_url: "https://example.com/ping" },
    ]) {
      assert.equal(alertmanager(wire).secret, true);
    }
  });

  test("writes durations in Alertmanager syntax and deduplicates labels", () => {
    const { text } = alertmanager({ group_wait: "1.5s", repeat_interval: "1.5h", group_by: ["cluster", "cluster"] });
    const { route } = parse(text) as { route: Record<string, unknown> };
    assert.deepEqual(
      [route.group_wait, route.group_interval, route.repeat_interval, route.group_by],
      ["1s500ms", "5m", "1h30m", ["cluster", "severity"]],
    );
  });

  test("sets the Watchdog's repeat interval below its group interval so that no notification is skipped", () => {
    const { route } = parse(alertmanager().text) as { route: { routes: Record<string, string>[] } };
    const { group_interval: groupInterval = "", repeat_interval: repeat = "" } = route.routes[0] ?? {};
    assert.equal(groupInterval, "1m");
    assert.ok(parseDuration(repeat) < parseDuration(groupInterval));
  });

  test("has no inhibition rules if inhibition is off", () => {
    const getInhibitions = (text: string) => (parse(text) as { inhibit_rules: unknown[] }).inhibit_rules;
    assert.deepEqual(getInhibitions(alertmanager({ inhibition: false }).text), []);
    assert.equal(getInhibitions(alertmanager().text).length, inhibitions.length);
  });

  test("names the receiver and its missing field if the spec was not validated", () => {
    const spec = createSpec({});
    spec.observability.alertmanager.receivers = [
      { name: "on-call", type: "pagerduty", severities: ["critical"], sendResolved: true },
    ];
    assert.throws(() => alertmanagerConfig(spec), /receiver on-call is of type pagerduty and needs a key/);
  });
});

describe("the Alertmanager service", () => {
  const image = { name: "prom/alertmanager", option: "image" };
  const config = { text: "", secret: false };
  const getFlags = ({ command }: { command: readonly string[] }, flag: string) =>
    command.filter((word) => word.startsWith(`--${flag}`));

  test("serves the same paths regardless of its external URL", () => {
    const flags = (externalUrl: string) => {
      return getFlags(alertmanagerService({ image, config, keepData: false, externalUrl }), "web.route-prefix");
    };
    assert.deepEqual(flags("https://ops.example.com"), []);
    assert.deepEqual(flags("https://ops.example.com/alerts/"), ["--web.route-prefix=/"]);
  });

  test("keeps the notification log for longer than the repeat interval", () => {
    const flags = (interval: string) => {
      const spec = createSpec({ observability: { alertmanager: { repeat_interval: interval } } });
      return getFlags(planAlertmanager(spec, config, { keepData: false }), "data.retention");
    };
    assert.deepEqual([flags("4h"), flags("30d")], [[], ["--data.retention=1440h"]]);
  });
});
