/** All series of a three-node cluster, either healthy or with one node down, for testing the rules together. */
import { jobs, listMetrics, type MetricDefinition } from "@quorumkit/schema";
import { recordingRules } from "../alert-rules.ts";
import type { Sample, SeriesValues } from "./sample.ts";

const nodes = ["orders-1", "orders-2", "orders-3"];

/** Generates the values of a metric in a healthy cluster for `minutes`. Metrics without a generator stay at 0. */
type ValueGenerator = (at: { instance: string; minutes: number }) => string;

const always =
  (value: number): ValueGenerator =>
  ({ minutes }) =>
    `${value}x${minutes}`;
const rising =
  (step: number): ValueGenerator =>
  ({ minutes }) =>
    `0+${step}x${minutes}`;
const onlyOn =
  (leader: string): ValueGenerator =>
  ({ instance, minutes }) =>
    `${instance === leader ? 1 : 0}x${minutes}`;

/** Keyed by metric name without prefix, followed by label values if they matter. */
const healthy: Readonly<Record<string, ValueGenerator>> = {
  up: always(1),
  node_status: always(1),
  cluster_size: always(nodes.length),
  cluster_nodes_connected: always(nodes.length - 1),
  cluster_leader_status: onlyOn("orders-1"),
  "cluster_members voter": always(nodes.length),
  cluster_quorum_ok: always(1),
  cluster_integrity_ok: always(1),
  store_healthy: always(1),
  store_used_ratio: always(0.1),
  db_disk_free_bytes: always(700),
  db_disk_total_bytes: always(1_000),
  db_memory_usage_bytes: always(300),
  db_memory_limit_bytes: always(1_000),
  tls_certificate_expiry_timestamp_seconds: always(31_536_000),
  load_balancer_certificate_expiry_timestamp_seconds: always(31_536_000),
  backup_enabled: always(1),
  // One backup per minute, each verified immediately.
  backup_last_success_timestamp_seconds: rising(60),
  backup_last_verified_timestamp_seconds: rising(60),
  build_info: always(1),
  request_total: rising(600),
  backup_covered_until_timestamp_seconds: rising(60),
  backup_copy_covered_until_timestamp_seconds: rising(60),
  backup_drill_last_run_timestamp_seconds: rising(60),
  backup_drill_succeeded: always(1),
  "backup_size_bytes full": always(5_000_000),
  // Three times an hour.
  fault_tolerance_healing_attempts_total: rising(0.05),
  fault_tolerance_healing_successes_total: rising(0.05),
  fault_tolerance_enabled: always(1),
  fault_tolerance_health_score: always(1),
  fault_tolerance_redundancy_copies: always(nodes.length),
  fault_tolerance_redundancy_wanted: always(2),
  tasks: always(3),
  tasks_queue_limit: always(1_000),
  tasks_claimed_total: rising(60),
  tasks_completed_total: rising(60),
  inference_requests_total: rising(600),
  inference_queue_limit: always(256),
  inference_backend_healthy: always(1),
  index_up: always(1),
  artifact_replicas_wanted: always(nodes.length),
  artifact_replicas_available: always(nodes.length),
  artifact_disk_free_bytes: always(650),
  artifact_disk_size_bytes: always(1_000),
  inference_model_loaded: always(1),
  inference_model_copies: always(2),
  inference_model_copies_wanted: always(2),
  process_open_fds: always(60),
  process_max_fds: always(1_000),
  etcd_up: always(1),
  etcd_server_has_leader: always(1),
  etcd_server_is_leader: onlyOn("orders-1"),
  etcd_server_quota_backend_bytes: always(1_000),
  etcd_mvcc_db_total_size_in_bytes: always(100),
  node_cpu_seconds_total: rising(50),
  node_memory_MemTotal_bytes: always(1_000),
  node_memory_MemAvailable_bytes: always(500),
  node_filesystem_size_bytes: always(1_000),
  node_filesystem_avail_bytes: always(500),
  nginx_up: always(1),
  nginx_connections_accepted: rising(60),
  nginx_connections_handled: rising(60),
  prometheus_config_last_reload_successful: always(1),
  alertmanager_config_last_reload_successful: always(1),
  load_balancer_backend_ready: always(1),
  load_balancer_requests_total: rising(600),
};

/** Label sets by metric. `node_id` and `peer` are set to the instance. */
const labelSets: Readonly<Record<string, readonly Readonly<Record<string, string>>[]>> = {
  request_total: [{ method: "GET", route: "/api/v1/kv/:key", status: "200" }],
  request_duration_seconds: [{ method: "GET", route: "/api/v1/kv/:key", status: "200" }],
  cluster_members: [{ role: "voter" }, { role: "learner" }, { role: "gateway" }],
  store_commit_duration_seconds: [{ quantile: "0.99" }],
  backup_size_bytes: [{ kind: "full" }, { kind: "delta" }],
  backup_failures_total: [{ operation: "full" }, { operation: "delta" }],
  fault_tolerance_enabled: [{ feature: "self_healing" }, { feature: "redundancy" }],
  fault_tolerance_prediction_confidence: [{ signal: "latency_p95_ms" }],
  fault_tolerance_healing_refused_total: [{ reason: "budget" }],
  fault_tolerance_redundancy_copies: [{ component: "state" }],
  fault_tolerance_redundancy_wanted: [{ component: "state" }],
  recovery_conditions: [{ condition: "split-brain" }, { condition: "slow-follower" }],
  build_info: [{ version: "0.1.0", system: "a", engine: "etcd" }],
  tasks: [{ status: "pending" }, { status: "running" }],
  tasks_by_type: [{ type: "report", status: "pending" }],
  task_transitions_total: [{ type: "report", action: "complete" }],
  tasks_rejected_total: [{ reason: "queue-full" }],
  inference_requests_total: [{ operation: "chat", model: "llama3.2:1b", code: "200" }],
  inference_refused_total: [{ reason: "queue-full" }, { reason: "quota" }],
  inference_model_transfers_total: [
    { way: "blocks", outcome: "done" },
    { way: "blocks", outcome: "failed" },
  ],
  node_cpu_seconds_total: [{ cpu: "0", mode: "idle" }],
  node_filesystem_size_bytes: [{ device: "a", fstype: "ext4", mountpoint: "/" }],
  node_filesystem_avail_bytes: [{ device: "a", fstype: "ext4", mountpoint: "/" }],
  load_balancer_requests_total: [{ kind: "read", status: "200" }],
  load_balancer_request_duration_seconds: [{ kind: "read" }],
  load_balancer_reloads_total: [{ outcome: "done" }],
};

/** Returns the series of a cluster that stays healthy for `minutes`. */
export function healthySeries(sample: Sample, minutes: number): SeriesValues {
  const { input, node, service } = sample;
  const series: Record<string, string> = {};
  for (const { name, definition, from } of listMetrics(input.system)) {
    for (const labels of labelSets[definition.name] ?? [{}]) {
      const chosen = healthy[[definition.name, ...Object.values(labels)].join(" ")] ?? healthy[definition.name];
      const value = chosen ?? always(0);
      const write = (instance: string, of: (name: string, labels: Record<string, string>) => string): void => {
        const own = { ...Object.fromEntries(definition.labels.map((label) => [label, instance])), ...labels };
        for (const [suffix, values] of expandSeries(definition, value({ instance, minutes }), minutes)) {
          series[of(`${name}${suffix.name}`, { ...own, ...suffix.labels })] = values;
        }
      };
      if (name === "up") {
        for (const instance of nodes) series[node("up", { instance })] = `1x${minutes}`;
        for (const job of Object.keys(jobs) as (keyof typeof jobs)[]) series[service(job, "up")] = `1x${minutes}`;
      } else if (from === "node") {
        for (const instance of nodes) write(instance, (metric, own) => node(metric, { instance, ...own }));
      } else if (from === "load-balancer") {
        const each = definition.labels.some((label) => label === "node_id") ? nodes : ["load-balancer"];
        for (const instance of each) write(instance, (metric, own) => service("loadBalancer", metric, own));
      } else {
        const job = (Object.keys(jobs) as (keyof typeof jobs)[]).find((key) => name.startsWith(metricPrefixByJob[key]));
        if (job !== undefined) write(jobs[job], (metric, own) => service(job, metric, own));
      }
    }
  }
  // The load balancer sees one leader.
  for (const id of nodes) {
    series[service("loadBalancer", "load_balancer_backend_leads", { node_id: id })] =
      `${id === "orders-1" ? 1 : 0}x${minutes}`;
  }
  return series;
}

const metricPrefixByJob: Readonly<Record<keyof typeof jobs, string>> = {
  loadBalancer: "load_balancer_",
  nginx: "nginx_",
  nodeExporter: "node_",
  prometheus: "prometheus_",
  alertmanager: "alertmanager_",
};

/** Returns the series of a metric with their values. All histogram observations fall into the smallest bucket. */
function expandSeries(
  { type, buckets = [0.001] }: MetricDefinition,
  value: string,
  minutes: number,
): [{ name: string; labels: Record<string, string> }, string][] {
  if (type !== "histogram") return [[{ name: "", labels: {} }, value]];
  const observed = `0+60x${minutes}`;
  return [
    ...[...buckets.map(String), "+Inf"].map((le): [{ name: string; labels: Record<string, string> }, string] => [
      { name: "_bucket", labels: { le } },
      observed,
    ]),
    [{ name: "_sum", labels: {} }, observed],
    [{ name: "_count", labels: {} }, observed],
  ];
}

/** Like `healthySeries`, but the last node goes down halfway through and the others detect it. */
export function withoutOneNode(sample: Sample, minutes: number): SeriesValues {
  const half = Math.floor(minutes / 2);
  const failedNode = "orders-3";
  const { node, service, metrics } = sample;
  const series = Object.fromEntries(
    Object.entries(healthySeries(sample, minutes)).map(([name, values]): [string, string] => [
      name,
      name.includes(`instance="${failedNode}"`) ? `${values.replace(/x\d+$/, `x${half}`)} stale` : values,
    ]),
  );
  const then = (before: number, after: number) => `${before}x${half} ${after}x${half}`;
  return {
    ...series,
    [node("up", { instance: failedNode })]: then(1, 0),
    [node(metrics.node.clusterSize, { instance: "orders-1" })]: then(3, 2),
    [node(metrics.node.clusterSize, { instance: "orders-2" })]: then(3, 2),
    [service("loadBalancer", metrics.loadBalancer.backendReady, { node_id: failedNode })]: then(1, 0),
  };
}

/** Returns the names of all recorded series for a sample. */
export function recordedNames({ input }: Sample): string[] {
  return recordingRules(input).flatMap(({ rules }) => rules.flatMap((rule) => ("record" in rule ? [rule.record] : [])));
}
