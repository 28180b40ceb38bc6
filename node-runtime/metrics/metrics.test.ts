import assert from "node:assert/strict";
import { test } from "node:test";
import {
  engineMetrics,
  listMetrics,
  loadBalancerMetrics,
  nodeMetrics,
  p2pMetrics,
  taskMetrics,
} from "@quorumkit/schema";
import { call, startTestNode } from "../node/testing/in-process-node.ts";
import { Metrics, selectFamilies } from "./metrics.ts";

async function scrape(port: number | undefined, path = "/metrics"): Promise<string> {
  return (await fetch(`http://127.0.0.1:${port ?? 0}${path}`)).text();
}

/** Returns the value of a series, or undefined if it is missing. */
function getSeriesValue(text: string, series: string): number | undefined {
  const line = text.split("\n").find((candidate) => candidate.startsWith(`${series} `));
  return line === undefined ? undefined : Number(line.slice(series.length + 1));
}

/** Only a node in this mode exposes the region metrics. Nothing can listen on port 0. */
const standby = {
  security: { admin_token: "the-token-that-these-regions-share-0123" },
  multi_region: {
    mode: "standby",
    region: "east",
    primary: "east",
    witness_token: "the-token-of-witnesses-that-are-not-there",
    regions: ["east", "west"].map((name) => ({ name, url: "http://127.0.0.1:1" })),
    witnesses: ["http://127.0.0.1:1"],
  },
};

test("a scrape contains exactly the registered metrics, as declared", async (t) => {
  for (const system of ["coordinator", "grape", "ollamamax", "maif"] as const) {
    // This single node has no engine process and no peer-to-peer. The cluster scrape test covers those metrics.
    const elsewhere: readonly object[] = [...Object.values(engineMetrics), ...Object.values(p2pMetrics)];
    const declared = listMetrics(system)
      .filter(({ from }) => from === "node")
      .filter(({ definition }) => !elsewhere.includes(definition));
    // The OpenTelemetry metrics require this option.
    const node = await startTestNode(t, {
      system,
      p2p: { enabled: false },
      inference: { gen_ai_metrics: true },
      ...standby,
    });
    await call(node.url, "/api/v1/ready");
    const text = await scrape(node.metricsPort);
    for (const { name, definition } of declared) {
      assert.ok(text.includes(`# HELP ${name} ${definition.help}\n# TYPE ${name} ${definition.type}\n`), name);
    }
    const seen = [...text.matchAll(/^# TYPE (\S+) /gm)].map(([, name]) => name);
    assert.deepEqual(seen.sort(), declared.map(({ name }) => name).sort(), system);
  }
});

test("counts requests by route pattern, never by path", async (t) => {
  const node = await startTestNode(t);
  for (const key of ["a", "b", "c/d"]) await call(node.url, `/api/v1/kv/${key}`, { method: "PUT", body: 1 });
  for (const path of ["/one", "/two"]) await call(node.url, path);
  const text = await scrape(node.metricsPort);
  assert.equal(getSeriesValue(text, 'coordinator_request_total{method="PUT",route="/api/v1/kv/*",status="200"}'), 3);
  assert.equal(
    getSeriesValue(text, 'coordinator_request_duration_seconds_count{method="PUT",route="/api/v1/kv/*",status="200"}'),
    3,
  );
  assert.equal(getSeriesValue(text, 'coordinator_request_total{method="GET",route="(unknown)",status="404"}'), 2);
  assert.equal(getSeriesValue(text, "coordinator_requests_in_flight"), 0);
  assert.doesNotMatch(text, /"\/one"/);
});

test("reports the activity of the node and its store", async (t) => {
  const node = await startTestNode(t);
  await call(node.url, "/api/v1/kv/a", { method: "PUT", body: 1 });
  const { body } = await call(node.url, "/api/health/db");
  const text = await scrape(node.metricsPort);
  assert.equal(getSeriesValue(text, 'coordinator_node_status{node_id="node-1"}'), 1);
  assert.equal(getSeriesValue(text, 'coordinator_cluster_leader_status{node_id="node-1"}'), 1);
  assert.equal(getSeriesValue(text, "coordinator_raft_term"), 1);
  assert.equal(getSeriesValue(text, "coordinator_cluster_size"), 1);
  assert.equal(getSeriesValue(text, 'coordinator_cluster_members{role="voter"}'), 1);
  assert.equal(getSeriesValue(text, "coordinator_cluster_quorum_ok"), 1);
  assert.equal(getSeriesValue(text, "coordinator_cluster_integrity_ok"), 1);
  assert.equal(getSeriesValue(text, "coordinator_raft_election_count_total"), 1);
  assert.equal(getSeriesValue(text, "coordinator_leader_election_count"), 1);
  assert.equal(getSeriesValue(text, "coordinator_store_revision"), body["revision"]);
  assert.equal(getSeriesValue(text, "coordinator_store_healthy"), 1);
  assert.ok((getSeriesValue(text, "coordinator_store_commits_total") ?? 0) >= 1);
  assert.ok((getSeriesValue(text, "coordinator_db_disk_total_bytes") ?? 0) > 0);
  assert.ok((getSeriesValue(text, "coordinator_db_disk_free_bytes") ?? 0) > 0, "in the first scrape, too");
  const used = getSeriesValue(text, "coordinator_db_memory_usage_bytes") ?? 0;
  assert.ok(used > 0 && used < (getSeriesValue(text, "coordinator_db_memory_limit_bytes") ?? 0));
  assert.equal(getSeriesValue(text, "coordinator_fault_tolerance_node_failures_total"), 0);
  assert.equal(getSeriesValue(text, "coordinator_backup_enabled"), 0);
  assert.equal(getSeriesValue(text, "coordinator_backup_last_success_timestamp_seconds"), 0);
  assert.ok((getSeriesValue(text, "nodejs_eventloop_lag_p99_seconds") ?? 0) > 0);
});

test("labels-not-in-metrics: exposes each node label as a series, even if its name is invalid in Prometheus", async (t) => {
  const labels = { disk: "nvme", "topology.kubernetes.io/zone": "a", "2-a": "", "2.a": "b", job: "mine" };
  const node = await startTestNode(t, { node: { id: "node-1", labels } });
  const lines = (await scrape(node.metricsPort)).split("\n");
  assert.deepEqual(
    lines.filter((line) => line.startsWith("coordinator_node_label_info")),
    Object.entries(labels).map(
      ([label, value]) => `coordinator_node_label_info{node_id="node-1",label="${label}",value="${value}"} 1`,
    ),
  );
});

test("serves metrics on a dedicated port", async (t) => {
  const node = await startTestNode(t);
  assert.equal((await call(node.url, "/metrics")).status, 404);
  const base = `http://127.0.0.1:${node.metricsPort ?? 0}`;
  const part = await scrape(node.metricsPort, "/metrics/fault-tolerance");
  const names = new Set([...part.matchAll(/^[a-z]\w+/gm)].map(([name]) => name.replace(/_(?:bucket|sum|count)$/, "")));
  assert.ok(names.size > 0);
  for (const name of names) assert.match(name, /^coordinator_fault_tolerance_/);
  for (const { name } of Object.values(nodeMetrics).filter((metric) => metric.name.startsWith("fault_tolerance_"))) {
    assert.ok(part.includes(`# TYPE coordinator_${name} `), name);
  }
  assert.equal((await call(base, "/api/v1/ready")).status, 404);
  assert.equal((await call(base, "/metrics", { method: "POST" })).status, 405);
  await node.stop();
  await assert.rejects(scrape(node.metricsPort));
});

// Unregistered metrics cannot be emitted. The compiler checks most of these cases.

test("only registered metrics can be created, and only with their declared type", () => {
  const metrics = new Metrics("");
  metrics.counter(loadBalancerMetrics.checks).inc({ node_id: "node-1", outcome: "ready" });
  // @ts-expect-error -- the registry has no such metric
  metrics.counter({ name: "made_up_total", type: "counter", help: "Made up.", labels: [] });
  // @ts-expect-error -- etcd gives it, not the runtime
  metrics.gauge(engineMetrics.up);
  // @ts-expect-error -- it is a gauge
  metrics.counter(nodeMetrics.clusterSize);
});

test("series have exactly the declared labels", async () => {
  const metrics = new Metrics("test_");
  const members = metrics.gauge(nodeMetrics.clusterMembers);
  const size = metrics.gauge(nodeMetrics.clusterSize);
  const runs = metrics.histogram(taskMetrics.runSeconds);
  runs.zero({ outcome: "complete" });
  assert.match(await metrics.text(), /^test_task_run_seconds_count\{outcome="complete"\} 0$/m);
  members.set({ role: "voter" }, 3);
  size.set(3);
  assert.throws(() => {
    // @ts-expect-error -- the label is called role
    members.set({ part: "voter" }, 3);
  });
  assert.throws(() => {
    // @ts-expect-error -- it has no labels
    size.set({ role: "voter" }, 3);
  });
  // @ts-expect-error -- the label is missing
  members.set(3);
  // @ts-expect-error -- the label is missing
  runs.observe(1);
});

test("renders a subset of the metrics", async () => {
  const metrics = new Metrics("test_");
  metrics.counter(nodeMetrics.healingAttempts).inc({ target: "etcd" });
  metrics.gauge(nodeMetrics.clusterSize).set(3);
  const text = await metrics.renderSelected([nodeMetrics.healingAttempts, nodeMetrics.healingSuccesses]);
  assert.equal(
    text,
    `# HELP test_fault_tolerance_healing_attempts_total ${nodeMetrics.healingAttempts.help}\n` +
      "# TYPE test_fault_tolerance_healing_attempts_total counter\n" +
      'test_fault_tolerance_healing_attempts_total{target="etcd"} 1\n',
  );
});

test("selects whole families and applies the given names and help", () => {
  const text = [
    "# HELP process_open_fds Number.",
    "# TYPE process_open_fds gauge",
    "process_open_fds 8",
    "go_goroutines 3",
    "# TYPE round_trip_seconds histogram",
    'round_trip_seconds_bucket{To="a",le="0.1"} 3',
    'round_trip_seconds_sum{To="a"} 0.1',
    'round_trip_seconds_count{To="a"} 3',
    "process_open_fds_other 1",
  ].join("\n");
  const wanted = new Map([
    ["process_open_fds", { name: "etcd_process_open_fds", help: "Files." }],
    ["round_trip_seconds", { name: "round_trip_seconds", help: "Time." }],
  ]);
  assert.equal(
    selectFamilies(text, wanted),
    [
      "# HELP etcd_process_open_fds Files.",
      "# TYPE etcd_process_open_fds gauge",
      "etcd_process_open_fds 8",
      "# TYPE round_trip_seconds histogram",
      'round_trip_seconds_bucket{To="a",le="0.1"} 3',
      'round_trip_seconds_sum{To="a"} 0.1',
      'round_trip_seconds_count{To="a"} 3',
      "",
    ].join("\n"),
  );
  assert.equal(selectFamilies(text, new Map()), "");
});
