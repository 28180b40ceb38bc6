import assert from "node:assert/strict";
import { test } from "node:test";
import { readClusterSpec } from "@quorumkit/schema";
import { alertRules } from "./alert-rules.ts";
import { alertInputOf } from "./input.ts";
import { sampleInput } from "./testing/sample.ts";

test("generates rules for an input without backup and fault tolerance targets", () => {
  const { backups, faultTolerance, ...input } = sampleInput("coordinator");
  assert.ok(backups !== undefined && faultTolerance !== undefined);
  const alerts = JSON.stringify(alertRules(input));
  assert.match(alerts, /"BackupTooOld"/);
  assert.doesNotMatch(alerts, /"FaultToleranceOff"/);
});

test("accepts a spec without backup and fault tolerance sections", () => {
  const { value: spec } = readClusterSpec({ name: "orders", system: "coordinator" });
  assert.ok(spec);
  const { backup, faultTolerance, ...parts } = spec;
  assert.ok(backup.delta.enabled && faultTolerance.enabled);
  assert.equal(alertInputOf(parts).backups, undefined);
});

test("autoscaling changes the expected node count only on targets that scale", () => {
  const gatewaysOn = (kind: string) =>
    sampleInput("coordinator", { target: { kind }, autoscaling: { enabled: true, min_gateways: 4 } }).gateways;
  assert.deepEqual(["single-node", "local-cluster", "compose", "kubernetes"].map(gatewaysOn), [0, 0, 0, 4]);
});

test("regions affect the rules only if a mode is set", () => {
  const { value: spec } = readClusterSpec({ name: "orders", system: "coordinator", members: 3 });
  assert.ok(spec);
  const alertsOf = (regions: Partial<typeof spec.regions>, members = spec.members) =>
    alertRules(alertInputOf({ ...spec, members, regions: { ...spec.regions, ...regions } }))
      .flatMap(({ rules }) => rules)
      .filter((rule) => "alert" in rule);
  const usual = new Set(alertsOf({}).map(({ alert }) => alert));
  const standby = alertsOf({ mode: "standby", here: "west" });
  const stretched = alertsOf({ mode: "stretched", here: "eu" }, 1);
  const differing = (alerts: typeof standby) => {
    const names = new Set(alerts.map(({ alert }) => alert));
    return [...usual, ...names].filter((name) => usual.has(name) !== names.has(name));
  };

  assert.deepEqual(alertsOf({ here: "west" }), alertsOf({}));
  assert.deepEqual(differing(stretched), ["NoLeader", "LoadBalancerNoLeader"]);
  assert.deepEqual(differing(standby), [
    "RegionNoPrimary",
    "RegionFailoverNotArmed",
    "RegionWitnessesUnreachable",
    "RegionWitnessDown",
    "RegionMultiplePrimaries",
    "RegionLagging",
    "RegionLagUnknown",
    "RegionWritesSetAside",
    "RegionDrillFailed",
    "RegionDrillOverTarget",
  ]);
  assert.deepEqual([...new Set(standby.map(({ labels }) => labels["region"]))], ["west"]);
});

test("each threshold and SLO of the spec is in the expression of its alert", () => {
  const observability = {
    alerts: {
      thresholds: {
        request_latency: "711ms",
        search_latency: "712ms",
        queue_wait: "713s",
        clock_skew: "714ms",
        fsync: "15ms",
        commit: "16ms",
        leader_changes: 17,
        healing_success: 0.65,
        disk_usage: 0.61,
        memory_usage: 0.62,
        cpu_usage: 0.63,
        quota_usage: 0.64,
        certificate_expiry: "9000s",
        backup_age: "9100s",
        verification_age: "9200s",
      },
      objectives: { availability: 0.995, latency: "500ms", fast: 0.97 },
    },
  };
  const rules = (["coordinator", "grape"] as const).flatMap((system) =>
    alertRules(sampleInput(system, { observability })).flatMap((group) => group.rules),
  );
  const expected = {
    "HighLatency warning": "> 0.711",
    "HighSearchLatency warning": "> 0.712",
    "QueueTimeHigh warning": "> 713",
    "ClockSkew warning": "> 0.714",
    "SlowFsync warning": "> 0.015",
    "SlowCommit warning": "> 0.016",
    "LeaderFlapping warning": ">= 17",
    "FaultToleranceFailure critical": "< 0.65",
    "DiskSpace warning": "> 0.61",
    "MemoryUsage warning": "> 0.62",
    "HighCpuUsage warning": "> 0.63",
    "QuotaUsage warning": "> 0.64",
    "CertificateExpiry warning": "< 9000",
    "CertificateExpiry critical": "< 3000",
    "BackupTooOld warning": "> 9100",
    "BackupUnverified warning": "> 9200",
    // The error budget times the burn rate of 14.4.
    "AvailabilityBudgetBurn critical": "> 0.072",
    "LatencyBudgetBurn critical": "> 0.432",
    "cluster:quorumkit_slow_requests:ratio_rate5m": 'le="0.5"',
  };
  for (const [name, fragment] of Object.entries(expected)) {
    const rule = rules.find(
      (each) => name === ("alert" in each ? `${each.alert} ${each.labels["severity"]}` : each.record),
    );
    assert.ok(rule?.expression.includes(fragment), `${name}: ${rule?.expression} lacks ${fragment}`);
  }
});
