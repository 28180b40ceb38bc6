import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterSpecSchema } from "./cluster-spec.ts";
import { listDataDeletions } from "./data-deletions.ts";
import { wirePath } from "./kit/naming.ts";
import { listOptions, rangeOf, schemaAt, typeOf } from "./kit/walk.ts";
import { nodeConfigSchema, readNodeConfigLeniently } from "./node-config.ts";
import { workloads } from "./workloads/index.ts";

const options = [...listOptions(clusterSpecSchema), ...listOptions(nodeConfigSchema)].filter(
  ({ details }) => details.retired === undefined,
);

/** Changes one option of a three-member cluster. */
function change(system: string, option: string, from: unknown, to: unknown): string[] {
  const cluster = { peers: ["b", "c"].map((id) => ({ id, host: `${id}.test` })) };
  const [before, after] = [from, to].map((value) => {
    const setting = option.split(".").reduceRight((inner, key) => ({ [key]: inner }), value) as object;
    return readNodeConfigLeniently({ system, node: { id: "a" }, cluster, ...setting });
  });
  assert.ok(before && after);
  return listDataDeletions(before, after);
}

test("every declared option deletes data in one direction only", () => {
  for (const { path, schema, details } of listOptions(clusterSpecSchema)) {
    if (details.deletesData === undefined) continue;
    const { when, what } = details.deletesData;
    const option = wirePath(path);
    assert.ok(schemaAt(nodeConfigSchema, path), `previews compare node configs, which lack ${option}`);
    const system = workloads.find(({ name }) => name === path[0])?.system.name ?? "coordinator";
    const { min, max } = rangeOf(schema) ?? {};
    const bounds = typeOf(schema) === "duration" ? [max, min] : [max, min].map(Number);
    const [keeping, deleting] = {
      enabled: [false, true],
      lowered: bounds,
      changed: [undefined, details.example],
      reduced: [details.example, undefined],
    }[when];
    assert.deepEqual(change(system, option, keeping, deleting), [`${option} is ${when}, which deletes ${what}.`]);
    assert.deepEqual(change(system, option, deleting, keeping), [], option);
  }
});

test("compares the effective values", () => {
  const rule = (keep_last: number) => ({ repositories: ["*"], tags: ["*"], keep_last });
  const cases: [string, string, unknown, unknown, number][] = [
    ["maif", "artifacts.retention.keep_versions", undefined, 1_000, 1],
    ["maif", "artifacts.retention.keep_versions", 1, undefined, 0],
    ["maif", "artifacts.retention.tags", [rule(1), rule(5)], [rule(1)], 1],
    ["maif", "artifacts.retention.tags", [rule(1), rule(5)], [rule(5), rule(1)], 0],
    ["grape", "artifacts.retention.keep_versions", undefined, 1, 0],
    ["grape", "vectors.replication_factor", undefined, 3, 0],
    ["grape", "vectors.replication_factor", undefined, 2, 1],
    ["ollamamax", "backup.keep.minimum", 5, undefined, 1],
    ["ollamamax", "backup.retention", "7d", "168h", 0],
    ["ollamamax", "backup.retention", "2w", "13d", 1],
  ];
  for (const [system, option, from, to, count] of cases) {
    assert.equal(change(system, option, from, to).length, count, JSON.stringify([system, option, from, to]));
  }
});

/** Words in the name or description of an option that may limit what is stored. */
const retentionWords =
  /\b(?:retention|retain\w*|keeps?(?!.alive)|kept|delet\w+|discard\w*|evict\w*|expir\w+|prun\w+|purg\w+|ttl|max age|copies|replicas)\b/i;

/** The options that use those words but delete no stored data, by reason. */
const exemptions: Readonly<Record<string, readonly string[]>> = {
  "they limit a cache of another registry": [
    "artifacts.upstreams.[].tag_ttl",
    "artifacts.upstreams.[].keep_pulled_within",
  ],
  "Previews report the deletion of the resource itself": [
    "target.single_node.keep_data",
    "target.local_cluster.keep_data",
    "target.compose.keep_data",
    "target.kubernetes.keep_data",
    "target.hosts.keep_data",
    "model_servers.keep_models",
    "regions.list.[].eks.deletion_protection",
  ],
  "Caches, temporary files and internal history": [
    "consensus.max_log_size",
    "fault_tolerance.performance_tracking.window_size",
    "storage.cleanup_interval",
    "storage.retention_period",
    "inference.keep_alive",
    "vectors.cache.query_ttl",
    "vectors.index.rebuild_threshold",
    "vectors.weaviate.offload_after",
    "artifacts.cache_size",
    "regions.dns.ttl",
    "load_balancer.cache.enabled",
    "load_balancer.cache.ttl",
    "load_balancer.cache.inactive",
  ],
  "Existing copies of models and existing checkpoints stay": [
    "fault_tolerance.replication_factor",
    "fault_tolerance.redundancy.default_factor",
    "fault_tolerance.redundancy.max_factor",
    "recovery.enabled",
    "recovery.backup_before_recovery",
  ],
  "Rejects new data at the limit": ["consensus.quota"],
  "Not a limit on what is stored": [
    "fault_tolerance.circuit_breaker_enabled",
    "fault_tolerance.redundancy.update_interval",
    "network.connection_timeout",
    "monitoring.tracing.sample_rate",
    "backup.copies.[].checksums",
    "tasks.heartbeat_timeout",
    "tasks.sweep_interval",
    "inference.pulls.enabled",
    "vectors.dimension",
    "vectors.shards.count",
    "autoscaling.policies.[].threshold",
    "observability.alerts.thresholds.certificate_expiry",
    "observability.alerts.rules.[].keep_firing_for",
  ],
};

test("every option that reads like a retention limit declares deletesData, or is exempt", () => {
  const undeclared = options
    .filter(
      ({ schema, details }) =>
        details.deletesData === undefined && /^(?:integer|number|duration|size|boolean)/.test(typeOf(schema)),
    )
    .filter(({ path, details }) => retentionWords.test(`${wirePath(path).replaceAll("_", " ")} ${details.description}`))
    .map(({ path }) => wirePath(path));
  const exempt = Object.values(exemptions).flat();
  const lists = options.flatMap(({ path, details }) => (details.deletesData ? [`${wirePath(path)}.[]`] : []));
  assert.deepEqual(
    [...new Set(undeclared)].filter(
      (option) => !exempt.includes(option) && !lists.some((list) => option.startsWith(list)),
    ),
    [],
  );
});
