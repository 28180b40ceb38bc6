/**
 * Runs every query of every dashboard against the Prometheus of a live cluster under load, and expects data. Measured on 2
 * busy cores: 58 s, of which the cluster took 23 s.
 */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { runbookBase } from "@quorumkit/alerts";
import { dashboardsFor, listQueries, type ListedQuery } from "@quorumkit/dashboards";
import { readClusterSpec } from "@quorumkit/schema";
import { startObservedCluster, type ObservedCluster } from "../support/observed-cluster.ts";
import { until } from "../support/until.ts";

/** Timeout for data to appear, in ms. A rate needs two scrapes, and the host may be busy. */
const dataLimit = 360_000;

/** Range and step of range queries, in seconds. */
const back = 60;
const step = 5;

const spec = readClusterSpec({ name: "observed", system: "coordinator", members: 3 }).value;
assert.ok(spec !== undefined);
const { system, observability } = spec;
const dashboards = dashboardsFor({ system, alerts: observability.alerts, runbooks: runbookBase });

describe("dashboard queries", () => {
  let observed: ObservedCluster;
  const cleanups: (() => unknown)[] = [];

  before(async () => {
    observed = await startObservedCluster({
      after: (work) => {
        cleanups.push(work as () => unknown);
      },
    });
  });

  after(async () => {
    for (const work of cleanups.reverse()) await work();
  });

  for (const dashboard of dashboards) {
    const { uid = "" } = dashboard;
    const queries = listQueries(dashboard, { cluster: "observed", rateInterval: "20s" });

    it(`${uid}: each of ${queries.length} returns data`, async () => {
      await Promise.all(
        queries
          .filter(({ mayBeEmpty }) => mayBeEmpty === undefined)
          .map((query) => until(describeQuery(query), dataLimit, async () => (await hasData(query)) || undefined)),
      );
    });

    it(`${uid}: those that may be empty run without an error`, async (t) => {
      for (const query of queries.filter(({ mayBeEmpty }) => mayBeEmpty !== undefined)) {
        t.diagnostic(`${describeQuery(query)}: ${(await hasData(query)) ? "has data" : "is empty"}`);
      }
    });
  }

  it("return the cluster and node names for the variables", async () => {
    const [dashboard] = dashboards;
    assert.ok(dashboard !== undefined);
    const choices = new Map<string, string[]>();
    for (const { from, title, expression, label = "" } of listQueries(dashboard, { cluster: "observed" })) {
      if (from !== "variable") continue;
      const samples = await observed.prometheus.query(expression);
      choices.set(title, [...new Set(samples.map(({ labels }) => labels[label] ?? ""))].sort());
    }
    assert.deepEqual(choices.get("cluster"), ["observed"]);
    assert.deepEqual(choices.get("node"), observed.cluster.others());
  });

  /** Runs a query as Grafana does, and checks that it returns a number. */
  async function hasData({ expression, instant }: ListedQuery): Promise<boolean> {
    const end = new Date();
    if (instant) return (await observed.prometheus.query(expression, end)).some(({ value }) => !Number.isNaN(value));
    const start = new Date(end.getTime() - back * 1000);
    const series = await observed.prometheus.queryRange(expression, start, end, step);
    return series.some(({ values }) => values.some(({ value }) => !Number.isNaN(value)));
  }
});

describe("panels that may be empty", () => {
  it("are few, and each has a reason", () => {
    const empty = dashboards.flatMap((dashboard) =>
      listQueries(dashboard, { cluster: "observed" }).flatMap(({ from, title, mayBeEmpty }) =>
        from === "panel" && mayBeEmpty !== undefined ? [`${title}: ${mayBeEmpty}`] : [],
      ),
    );
    assert.deepEqual(empty.sort(), [
      "Accuracy by node: no prediction has been evaluated",
      "Adaptations (1d): no option was adapted",
      "Adapted options: config adaptation is disabled",
      "Alerts: no alert is firing",
      "Attempt duration (p95): no self-healing was needed",
      "Attempts (1h): no self-healing was needed",
      "CPU: performance tracking is disabled",
      "Certificate expiry: no node has a certificate",
      "Certificate expiry: the load balancer does not serve TLS",
      "Checkpoints: recovery.enabled is false",
      "Confidence by signal: predictive detection is disabled",
      "Copy recovery point age: backup.copies is not set",
      "Failing copies: backup.copies is not set",
      "Healing success rate: no self-healing was needed",
      "Health score by node: self-healing is disabled",
      "Health score: self-healing is disabled",
      "Latest backup duration: no backup has been taken yet",
      "Latest backup size: no backup has been taken yet",
      "Latest drill: no restore drill has run yet",
      "Learner lag: no member is a learner",
      "Memory: performance tracking is disabled",
      "Prediction accuracy: no prediction has been evaluated",
      "Prediction latency (p99): predictive detection is disabled",
      "Predictions (1h): nothing was predicted",
      "Recovery point (RPO): no restore drill has run yet",
      "Recovery time (RTO): no restore drill has run yet",
      "Replicas: redundancy management is disabled",
      "Replicas: redundancy management is disabled",
      "Spare replicas: redundancy management is disabled",
      "Stored backups: no backup has been taken yet",
      "Successes (1h): no self-healing was needed",
      "Suspicion by node: the cluster has a single node",
      "Time since latest drill: no restore drill has run yet",
      "Time to recover (p95): nothing failed in this time range",
      "Time to recover: no self-healing was needed",
      "Time to recover: no self-healing was needed",
    ]);
  });
});

function describeQuery({ dashboard, title, refId = "", expression }: ListedQuery): string {
  return `${dashboard}, ${title} ${refId}: ${expression}`;
}
