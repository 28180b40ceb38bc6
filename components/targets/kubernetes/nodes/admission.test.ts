import assert from "node:assert/strict";
import { test } from "node:test";
import { planAdmission, planNodes } from "./index.ts";
import { listChecks, optionPattern, sectionPattern } from "./admission.ts";
import { sharedHeading } from "./config.ts";
import { toLayout, getObject, getObjectSpec, createSpec } from "./testing/layouts.ts";

interface Policy {
  variables: { name: string; expression: string }[];
  validations: { expression: string; message: string; messageExpression?: string }[];
}

const layout = toLayout(createSpec());
const policy = getObjectSpec(planAdmission(layout), "admission-policy") as unknown as Policy;

/** Finds a value with the policy's patterns, which CEL and JavaScript interpret identically. */
function findValue(file: string, path: string): string | undefined {
  const shared = `\n${file.split(`\n${sharedHeading}\n`).at(-1) ?? ""}`;
  const [section = ""] = path.split(".");
  const lines = new RegExp(sectionPattern(section)).exec(shared)?.[0] ?? "";
  const found = new RegExp(optionPattern(path)).exec(lines)?.[0];
  return found?.slice(found.lastIndexOf(": ") + 2).trim();
}

function getFirstNodeFile(more: Readonly<Record<string, unknown>> = {}): string {
  const data = getObject(planNodes(toLayout(createSpec(more))), "config")["data"] as Record<string, string>;
  return data["orders-1.yaml"] ?? "";
}

test("the policy matches one ConfigMap and no other cluster", () => {
  const { matchConstraints, failurePolicy } = policy as unknown as Record<string, unknown>;
  const namespaceSelector = { matchLabels: { "kubernetes.io/metadata.name": "orders" } };
  assert.equal(failurePolicy, "Ignore");
  assert.deepEqual(matchConstraints, {
    namespaceSelector,
    resourceRules: [
      {
        apiGroups: [""],
        apiVersions: ["*"],
        operations: ["CREATE", "UPDATE"],
        resources: ["configmaps"],
        resourceNames: ["orders-config"],
      },
    ],
  });
  assert.deepEqual(getObjectSpec(planAdmission(layout), "admission-binding"), {
    policyName: "orders.orders.quorumkit.io",
    validationActions: ["Deny"],
    matchResources: { namespaceSelector },
  });
  assert.deepEqual(planAdmission(toLayout(createSpec({}, { admission_policy: false }))), []);
});

test("finds each checked option at the right position in a node's file", () => {
  const file = getFirstNodeFile();
  const missing = listChecks().filter(({ path }) => findValue(file, path) === undefined);
  // Options without a default or a value are not in the file.
  assert.deepEqual(
    missing.map(({ path }) => path),
    [
      "security.local_admin",
      "security.address_rate_limit.requests_per_second",
      "security.address_rate_limit.burst_size",
      "backup.keep.minimum",
      "backup.storage.checksums",
      "restore.round_down",
      "restore.revision",
      "restore.copied",
      "tasks.default_deadline",
      "tasks.retention.failed_tasks",
      "tasks.retention.max_failed_tasks",
      "tasks.retention.max_size",
      "inference.limits.max_output_tokens",
      "vectors.replication_factor",
      "vectors.cache.metadata",
      "vectors.cache.queries",
      "vectors.index.construction_threads",
      "vectors.search.threads",
      "artifacts.replication_factor",
      "artifacts.retention.keep_versions",
      "artifacts.retention.max_age",
      "artifacts.garbage_collection.undelete_window",
    ],
  );
  assert.equal(findValue(file, "monitoring.log_level"), "info");
  assert.equal(findValue(file, "fault_tolerance.enabled"), "true");
  assert.equal(findValue(file, "fault_tolerance.self_healing.enabled"), "true");
  assert.equal(findValue(file, "fault_tolerance.self_healing.healing_threshold"), "0.7");
  assert.equal(findValue(file, "tasks.max_claim"), "100");
  const other = getFirstNodeFile({
    fault_tolerance: { self_healing: { enabled: false } },
    monitoring: { log_level: "warn" },
  });
  assert.equal(findValue(other, "fault_tolerance.self_healing.enabled"), "false");
  assert.equal(findValue(other, "fault_tolerance.redundancy.enabled"), "true");
  assert.equal(findValue(other, "monitoring.log_level"), "warn");
});

test("checks values against the schema", () => {
  const accepts = Object.fromEntries(listChecks().map((check) => [check.path, check]));
  assert.deepEqual(accepts["monitoring.log_level"], {
    path: "monitoring.log_level",
    accepts: "v in ['debug', 'info', 'warn', 'error']",
    want: "one of debug, info, warn, error",
  });
  assert.deepEqual(accepts["tasks.max_claim"], {
    path: "tasks.max_claim",
    accepts: "v.matches(r'^-?[0-9]{1,15}$') && int(v) >= 1 && int(v) <= 1000",
    want: "a whole number from 1 to 1000",
  });
  assert.equal(
    accepts["fault_tolerance.health_check_interval"]?.accepts,
    "v.matches(r'^([0-9]{1,9}([.][0-9]{1,9})?(ms|s|m|h|d|w))+$') && (v.matches('[dw]') ? " +
      "(!v.matches('^[0-9]{1,6}d$') || int(v.replace('d', '')) >= 1 && int(v.replace('d', '')) <= 0) : " +
      "duration(v) >= duration('5000ms') && duration(v) <= duration('600000ms'))",
  );
  assert.equal(
    accepts["storage.max_size"]?.accepts.includes("double(v.find('^[0-9.]+')) * variables.units[v.find('[A-Za-z]+$')]"),
    true,
  );
});

test("each option has its own validation, which reports the expected and the actual value", () => {
  const found = policy.validations.find(({ message }) => message.startsWith("monitoring.log_level "));
  assert.deepEqual(found, {
    expression: "variables.value_monitoring_log_level.all(v, v in ['debug', 'info', 'warn', 'error'])",
    message: "monitoring.log_level must be one of debug, info, warn, error",
    messageExpression:
      "'monitoring.log_level must be one of debug, info, warn, error, got ' + variables.value_monitoring_log_level.join(', ')",
    reason: "Invalid",
  });
  const names = policy.variables.map(({ name }) => name);
  assert.equal(new Set(names).size, names.length);
  assert.ok(policy.validations.length < 200, String(policy.validations.length));
  // Far below the 1.5 MB object limit and the 256 KiB limit of the annotation that `kubectl apply` adds.
  assert.ok(JSON.stringify(policy).length < 150_000);
});
