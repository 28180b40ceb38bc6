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
const dataLimit = 120_000;

/** Range and step of range queries, in seconds. */
const [back, step] = [60, 5];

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
      "Accuracy by node: no prediction was judged",
      "Adaptations within a day: nothing was adapted",
      "Adapted options: config adaptation is switched off",
      "Alerts: no alert fires",
      "Attempts within an hour: nothing had to be healed",
      "Backups in the storage: there was no backup yet",
      "Certificate ends in: no TLS towards clients",
      "Certificates end in: no node has a certificate",
      "Checkpoints: recovery.enabled is off",
      "Confidence by signal: predictive detection is switched off",
      "Copies of the state: redundancy management is switched off",
      "Copies: redundancy management is switched off",
      "Copies: redundancy management is switched off",
      "Duration of the latest backup: there was no backup yet",
      "Healing that succeeded: nothing had to be healed",
      "Health score by node: self-healing is switched off",
      "Health score: self-healing is switched off",
      "Lag of learners: no member is a learner",
      "Latest drill: there was no drill yet",
      "Memory: performance tracking is switched off",
      "Predictions that came true: no prediction was judged",
      "Predictions within an hour: nothing was predicted",
      "Processor time: performance tracking is switched off",
      "Recovery point (RPO): there was no drill yet",
      "Recovery time (RTO): there was no drill yet",
      "Since the latest drill: there was no drill yet",
      "Size of the latest backup: there was no backup yet",
      "Successes within an hour: nothing had to be healed",
      "Suspicion by node: there is one node alone",
      "Time of a round of predictions: predictive detection is switched off",
      "Time of an attempt: nothing had to be healed",
      "Time to recover (p95): nothing has failed in this time",
      "Time until well again: nothing had to be healed",
      "Time until well again: nothing had to be healed",
    ]);
  });
});

function describeQuery({ dashboard, title, refId = "", expression }: ListedQuery): string {
  return `${dashboard}, ${title} ${refId}: ${expression}`;
}
