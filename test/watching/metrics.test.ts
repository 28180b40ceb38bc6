/** A live cluster exposes every metric in the registry as declared, and no other metric with the system's prefix. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { jobs, listMetrics, nodeJobs, nodeMetrics, systems, type RegisteredMetric } from "@quorumkit/schema";
import { startObservedCluster, type ObservedCluster } from "../support/observed-cluster.ts";
import { parseExposition, type ExposedMetric } from "./exposition.ts";

/** Metrics that Prometheus generates for a target, and that no program exposes. */
const syntheticMetrics = new Set(["up"]);

/**
 * Some metrics are absent rather than wrong until they have a value, as their help text explains. This cluster has no
 * standbys.
 */
function mayBeAbsent({ definition: { name, help } }: RegisteredMetric): boolean {
  return /; absent /.test(help) || name.startsWith("region_");
}

/** The labels that Prometheus adds to every series. */
const targetLabels = ["cluster", "instance", "job"];

test("metrics of a live cluster", async (t) => {
  const observed = await startObservedCluster(t);
  const { prometheus, system, clusterName } = observed;
  const { metricPrefix } = systems[system];
  const nodeIds = observed.cluster.cluster.members.map(({ id }) => id);
  await prometheus.until(`${metricPrefix}tasks_expired_total > 0`);
  const lagName = `${metricPrefix}${nodeMetrics.learnerLag.name}`;
  const lag = await learnerLag(observed, lagName);
  await prometheus.waitForTargetsUp();
  const exposed = (await scrapeAll(observed)).set(lagName, lag);

  await t.test("every metric is present, with its declared type and exactly its declared labels", () => {
    const wrong = listMetrics(system)
      .filter(({ name }) => !syntheticMetrics.has(name))
      .filter((metric) => !mayBeAbsent(metric) || (exposed.get(metric.name)?.labels.length ?? 0) > 0)
      .flatMap((metric) => differences(metric, exposed.get(metric.name)));
    assert.deepEqual(wrong, []);
  });

  await t.test("no other metric has the prefix of the system or the load balancer", () => {
    const declared = new Set(listMetrics(system).map(({ name }) => name));
    const prefixes = [metricPrefix, "load_balancer_"];
    const others = [...exposed.keys()].filter(
      (name) => prefixes.some((start) => name.startsWith(start)) && !declared.has(name),
    );
    assert.deepEqual(others, []);
  });

  await t.test("in Prometheus, each metric has its target's labels and its own", async () => {
    const wrong: string[] = [];
    for (const metric of listMetrics(system)) {
      const { name, definition, from } = metric;
      const shown = definition.type === "histogram" ? `${name}_count` : name;
      const series = await prometheus.query(`last_over_time(${shown}[1h])`);
      if (series.length === 0 && !mayBeAbsent(metric)) wrong.push(`${name} is not there`);
      for (const { labels } of series) {
        const { cluster = "", job = "", instance = "" } = labels;
        const names = Object.keys(labels)
          .filter((label) => label !== "__name__")
          .sort()
          .join();
        const wanted = [...targetLabels, ...definition.labels].sort().join();
        if (names !== wanted) wrong.push(`${name} has ${names}, not ${wanted}`);
        if (cluster !== clusterName) wrong.push(`${name} is of cluster ${cluster}`);
        // Every program exposes process metrics.
        const isOtherJob = !name.startsWith(metricPrefix) && (Object.values(jobs) as string[]).includes(job);
        const isNodeJob = job === nodeJobs[system] && nodeIds.includes(instance);
        if (from === "node" && !isNodeJob && !isOtherJob) wrong.push(`${name} is of ${job} ${instance}`);
        if (from === "load-balancer" && job !== jobs.loadBalancer) wrong.push(`${name} is of ${job}`);
      }
    }
    assert.deepEqual([...new Set(wrong)], []);
  });

  await t.test("each node and each supporting service is up, with a distinct name", async () => {
    const up = await prometheus.query("up == 1");
    assert.deepEqual(up.map(({ labels: { job = "", instance = "" } }) => `${job} ${instance}`).sort(), [
      "alertmanager alertmanager",
      "coordinator node-1",
      "coordinator node-2",
      "coordinator node-3",
      "load-balancer load-balancer",
      "nginx nginx-exporter",
      "node-exporter node-exporter",
      "prometheus prometheus",
    ]);
  });

  await t.test("the node_id label matches the scraped instance", async () => {
    for (const name of [`${metricPrefix}node_status`, `${metricPrefix}cluster_leader_status`]) {
      const series = await prometheus.query(name);
      assert.equal(series.length, nodeIds.length, name);
      for (const { labels } of series) assert.equal(labels["node_id"], labels["instance"], name);
    }
  });
});

/** Scrapes all targets, and merges the series of each metric. */
async function scrapeAll({ prometheus }: ObservedCluster): Promise<Map<string, ExposedMetric>> {
  const exposed = new Map<string, ExposedMetric>();
  for (const { scrapeUrl } of await prometheus.targets()) {
    for (const [name, metric] of parseExposition(await (await fetch(scrapeUrl)).text())) {
      const known = exposed.get(name) ?? { type: metric.type, labels: [] };
      assert.equal(metric.type, known.type, `${name} has another type at ${scrapeUrl}`);
      exposed.set(name, { ...known, labels: [...known.labels, ...metric.labels] });
    }
  }
  return exposed;
}

function differences({ name, definition }: RegisteredMetric, found: ExposedMetric | undefined): string[] {
  if (found === undefined) return [`${name} is not there`];
  if (found.type !== definition.type) return [`${name} is a ${found.type}, not a ${definition.type}`];
  if (found.labels.length === 0) return [`${name} has no series`];
  const wanted = [...definition.labels].sort().join();
  const others = new Set(found.labels.map((labels) => labels.join()).filter((labels) => labels !== wanted));
  return [...others].map((labels) => `${name} has the labels ${labels || "none"}, not ${wanted || "none"}`);
}

/**
 * Returns the learner lag series. They exist only while a node joins, until the leader's node promotes it, so that node is
 * paused.
 */
async function learnerLag({ cluster, prometheus, pause, join }: ObservedCluster, name: string): Promise<ExposedMetric> {
  const leader = await cluster.leader();
  const [follower = ""] = cluster.others(leader);
  const resume = pause(leader);
  try {
    await join(follower);
    const [sample] = await prometheus.until(name);
    const response = await fetch(`${cluster.setup(sample?.labels["instance"] ?? "").metricsUrl}/metrics`);
    const metric = parseExposition(await response.text()).get(name);
    assert.ok(metric !== undefined);
    return metric;
  } finally {
    resume();
  }
}
