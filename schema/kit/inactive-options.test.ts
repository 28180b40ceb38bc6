import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterSpecSchema, readClusterArgs, readClusterSpec } from "../cluster-spec.ts";
import { generatedFiles } from "../emit/generated-files.ts";
import { nodeConfigSchema, readNodeConfig, restartChecksum } from "../node-config.ts";
import { listChanges } from "./changes.ts";
import { toWire } from "./naming.ts";
import { describeProblem, valueAt } from "./problems.ts";

const spec = (overrides: object) => readClusterSpec({ name: "orders", system: "grape", ...overrides });
const node = (overrides: object) => readNodeConfig({ system: "grape", node: { id: "node-1" }, ...overrides });

test("a retired option that is set gets one warning with the reason and the replacement, even at its default", () => {
  for (const read of [spec, node]) {
    const { errors, warnings } = read({ vectors: { shards: { compression: false } }, replication: { mode: "sync" } });
    assert.deepEqual(errors, []);
    assert.deepEqual(warnings.map(describeProblem).sort(), [
      "replication.mode is retired, and has no effect: a quorum of the members stores every write, and only one region accepts writes (replacement: members, and regions.mode between regions); want it removed",
      "vectors.shards.compression is retired, and has no effect: Weaviate moves shards uncompressed, and backups are always compressed; want it removed",
    ]);
  }
});

test("a retired option gets one warning for all list items, without values", () => {
  const list = ["east", "west"].map((name) => ({
    name,
    role: name === "east" ? "primary" : "secondary",
    capacity: { cpu: 8 },
  }));
  const [warning, ...others] = spec({ regions: { list } }).warnings.filter(({ rule }) => rule !== "no-effect");
  assert.match(warning?.message ?? "", /^regions.list\[0].capacity.cpu, regions.list\[1].capacity.cpu are retired/);
  assert.deepEqual([warning?.path, warning?.got, others], ["regions.list[0].capacity.cpu", undefined, []]);
});

test("no rule rejects a valid value of a retired option", () => {
  const { errors } = spec({
    replication: { min_replicas: 7, cross_region: { enabled: true, regions: ["nowhere"] } },
    vectors: { cache: { vectors: "1Ti" }, index: { quantization: "product", pq_segments: 7 } },
    regions: { list: [{ name: "east", role: "primary" }] },
  });
  assert.deepEqual(errors, []);
});

test("does not warn about the defaults in a parsed spec or a generated node config", () => {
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
    ["observability.grafana.port has no effect on target single-node: only compose, kubernetes or hosts uses it"],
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

test("changing a retired option needs no restart or migration", () => {
  const before = node({}).value;
  const after = node({ vectors: { index: { pq_segments: 16 } }, gc: { target_percentage: 50 } }).value;
  assert.ok(before && after);
  assert.deepEqual(
    listChanges(nodeConfigSchema, before, after).map(({ path, apply }) => `${path} ${apply}`),
    ["gc.target_percentage hot", "vectors.index.pq_segments hot"],
  );
  assert.equal(restartChecksum(after), restartChecksum(before));
});

test("removing a section that has only hot options needs no restart", () => {
  const before = node({ restore: { from: "s3://backups/orders" } }).value;
  const after = node({}).value;
  assert.ok(before && after);
  assert.equal(restartChecksum(after), restartChecksum(before));
});

test("retired options leave the reference and the editor's completion, and are deprecated in the args", () => {
  const files = generatedFiles();
  assert.equal(files.has("docs/reference/options/gc.md"), false);
  assert.doesNotMatch(files.get("docs/reference/options/vectors.md") ?? "pq_segments", /pq_segments/);
  assert.match(files.get("components/generated/args.ts") ?? "", /@deprecated Retired, .*\n {2}gc\?:/);
  const root: unknown = JSON.parse(files.get("schema/generated/cluster-spec.schema.json") ?? "");
  const keyword = (path: string, name: string) =>
    valueAt(root, [...path.split(".").flatMap((key) => ["properties", key]), name]);
  for (const path of ["gc", "vectors.index.pq_segments"]) {
    assert.equal(keyword(path, "doNotSuggest"), true);
    assert.match(String(keyword(path, "deprecationMessage")), /^Retired, and has no effect: .*\. Replacement: /);
  }
  assert.equal(keyword("vectors", "doNotSuggest"), undefined);
});
