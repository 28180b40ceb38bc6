import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterSpecSchema, readClusterArgs, readClusterSpec } from "../cluster-spec.ts";
import { generatedFiles } from "../emit/generated-files.ts";
import { nodeConfigSchema, readNodeConfig, restartChecksum } from "../node-config.ts";
import { listChanges } from "./changes.ts";
import { toWire } from "./naming.ts";
import { describeProblem } from "./problems.ts";

const spec = (overrides: object) => readClusterSpec({ name: "orders", system: "grape", ...overrides });
const node = (overrides: object) => readNodeConfig({ system: "grape", node: { id: "node-1" }, ...overrides });

test("a planned option that is set gets one warning, in a spec and in a node config", () => {
  for (const read of [spec, node]) {
    const { errors, warnings } = read({ storage: { database: { path: "/srv/a.db" } }, replication: { mode: "async" } });
    assert.deepEqual(errors, []);
    assert.deepEqual(warnings.map(describeProblem), [
      "storage.database.path is planned, and has no effect yet: the database is store.sqlite in storage.data_dir; want it removed",
      "replication.mode has no effect, and is superseded by the members' quorum within a region, and regions.mode between regions; want it removed",
    ]);
  }
});

test("a planned section gets one warning for all its options, including list items, without values", () => {
  const list = ["east", "west"].map((name) => ({
    name,
    role: name === "east" ? "primary" : "secondary",
    capacity: { cpu: 8 },
  }));
  const { warnings } = spec({ regions: { list } });
  assert.deepEqual(
    warnings.map(({ path, message, got }) => [path, message, got]),
    [["regions.list[0].capacity.cpu", "regions.list[1].capacity.cpu"]].map((paths) => [
      paths[0],
      `${paths.join(", ")} are planned, and have no effect yet`,
      undefined,
    ]),
  );
});

test("does not warn about explicit defaults", () => {
  assert.deepEqual(readClusterSpec(toWire(clusterSpecSchema, spec({ preset: "production" }).value)).warnings, []);
  assert.deepEqual(readNodeConfig(toWire(nodeConfigSchema, node({}).value)).warnings, []);
});

test("warns about a target-specific option on other targets", () => {
  const autoscaling = { enabled: true };
  assert.deepEqual(
    spec({ autoscaling, target: { kind: "compose" } }).warnings.map(({ message }) => message),
    ["autoscaling.enabled has no effect on target compose: only kubernetes uses it"],
  );
  assert.deepEqual(spec({ autoscaling, target: { kind: "kubernetes" } }).warnings, []);
  const args = { name: "orders", system: "grape", resources: { requests: { storage: "80Gi" } } };
  assert.deepEqual(readClusterArgs(args, "kubernetes").warnings, []);
});

test("warns about service options on targets without services, and still applies their rules", () => {
  const observability = { grafana: { port: 3333 } };
  assert.deepEqual(
    spec({ observability }).warnings.map(({ message }) => message),
    ["observability.grafana.port has no effect on target single-node: only compose or kubernetes uses it"],
  );
  assert.deepEqual(spec({ observability, target: { kind: "compose" } }).warnings, []);
  const open = { api: { host: "0.0.0.0", tls: { enabled: false } }, security: { auth: { enabled: false } } };
  assert.deepEqual(spec(open).warnings, spec({ ...open, observability }).warnings.slice(0, -1));
  assert.notDeepEqual(spec(open).warnings, []);
});

test("the default of an inactive option causes no error or warning", () => {
  const { errors, warnings } = spec({
    storage: { data_dir: "/tmp/quorumkit/data", max_size: "100GB" },
    resources: { requests: { memory: "128Mi" }, limits: { memory: "256Mi" } },
  });
  assert.deepEqual([...errors, ...warnings], []);
});

test("changing a planned option needs no restart or migration", () => {
  const before = node({}).value;
  const after = node({ vectors: { dimension: 768 }, storage: { temp_dir: "/var/tmp/a" } }).value;
  assert.ok(before && after);
  assert.deepEqual(
    listChanges(nodeConfigSchema, before, after).map(({ path, apply }) => `${path} ${apply}`),
    ["storage.temp_dir hot", "vectors.dimension hot"],
  );
  assert.equal(restartChecksum(after), restartChecksum(before));
});

test("the reference, the args and the JSON Schema mark the options of a planned section", () => {
  const files = generatedFiles();
  const text = "Fraction of requests that are traced.";
  assert.ok(files.get("docs/reference/options/monitoring.md")?.includes(`**Planned, no effect yet:** ${text}`));
  for (const file of ["components/generated/args.ts", "schema/generated/stack.schema.json"]) {
    assert.ok(files.get(file)?.includes(`Planned, no effect yet: ${text}`), file);
  }
});
