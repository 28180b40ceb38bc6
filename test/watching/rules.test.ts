/** Tests complete rule files with the real promtool: valid for every system and threshold, and correct in combination. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { alertInputOf, alertRules, rulesYaml, type AlertInput } from "@quorumkit/alerts";
import { clusterSpecSchema, readClusterSpec, schemaAt, systemNames } from "@quorumkit/schema";
import fc from "fast-check";
import { stringify } from "yaml";
import { sampleInput, createSample, type SeriesValues } from "../../alerts/testing/sample.ts";
import { healthySeries, recordedNames, withoutOneNode } from "../../alerts/testing/scenario.ts";
import { arbitraryFor } from "../../schema/testing/arbitrary.ts";
import { tryRun } from "../support/command.ts";
import { temporaryFolder } from "../support/temporary.ts";

/** Checks the rules of each input with promtool. */
async function check(inputs: readonly AlertInput[]): Promise<void> {
  using folder = temporaryFolder();
  const files = inputs.map((input, index) => {
    const file = join(folder.path, `${index}.yaml`);
    writeFileSync(file, rulesYaml(alertRules(input)));
    return file;
  });
  const { code, stdout, stderr } = await tryRun("promtool", ["check", "rules", ...files]);
  assert.equal(code, 0, `${stdout}${stderr}`);
  assert.equal(stdout.match(/SUCCESS: \d+ rules found/g)?.length, files.length);
}

describe("promtool check rules accepts the rules", () => {
  for (const system of systemNames) {
    test(`of ${system}, alone and with others, with and without supporting services`, async () => {
      const full = sampleInput(system);
      const parts = { loadBalancer: false, nginxExporter: false, nodeExporter: false, alertmanager: false };
      await check([
        full,
        { ...full, parts },
        { ...full, engine: "external" },
        withoutCluster(full),
        sampleInput(system, { members: 1 }),
      ]);
    });
  }

  test("for any thresholds, SLOs and intervals", async () => {
    const alerts = schemaAt(clusterSpecSchema, ["observability", "alerts"]);
    const interval = schemaAt(clusterSpecSchema, ["monitoring", "scrapeInterval"]);
    assert.ok(alerts && interval);
    const specs = fc
      .record({
        name: fc.constant("orders"),
        system: fc.constantFrom(...systemNames),
        members: fc.constantFrom(1, 3, 5, 7),
        observability: fc.record({ alerts: arbitraryFor(alerts) }),
        monitoring: fc.record({ scrape_interval: arbitraryFor(interval) }),
      })
      // The generator also produces exclusive range bounds.
      .map((wire) => readClusterSpec(wire).value)
      .filter((spec) => spec !== undefined);
    // Generated strings are not PromQL. Custom rules have their own tests.
    await check(fc.sample(specs, 60).map((spec) => ({ ...alertInputOf(spec), customRules: [] })));
  });
});

/** Rules for every cluster of a system in one Prometheus. */
function withoutCluster(input: AlertInput): AlertInput {
  const copy = { ...input };
  delete copy.cluster;
  return copy;
}

/**
 * Evaluates all rules of a sample over the given series.
 * @param expected the alerts that fire after the given minutes, with their counts
 * @param recorded the series that are recorded at that time
 */
async function assertFiring(
  input: AlertInput,
  series: SeriesValues,
  minutes: number,
  expected: Readonly<Record<string, number>>,
  recorded: readonly string[] = [],
): Promise<void> {
  using folder = temporaryFolder();
  const rules = join(folder.path, "rules.yaml");
  const tests = join(folder.path, "tests.yaml");
  writeFileSync(rules, rulesYaml(alertRules(input)));
  const sample = (labels: string, value: number) => ({ labels, value });
  writeFileSync(
    tests,
    stringify({
      rule_files: [rules],
      tests: [
        {
          interval: "1m",
          input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
          promql_expr_test: [
            {
              expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})',
              eval_time: `${minutes}m`,
              exp_samples: Object.entries(expected).map(([key, count]) => {
                const [name = "", severity = ""] = key.split("/");
                return sample(`{alertname="${name}", severity="${severity}"}`, count);
              }),
            },
            ...recorded.map((record) => ({
              expr: `count(${record}) > bool 0`,
              eval_time: `${minutes}m`,
              exp_samples: [sample("{}", 1)],
            })),
          ],
        },
      ],
    }),
  );
  const { code, stdout, stderr } = await tryRun("promtool", ["test", "rules", tests]);
  assert.equal(code, 0, `${stdout}${stderr}`);
}

describe("all rules together", () => {
  for (const system of systemNames) {
    test(`stay silent for a healthy ${system} cluster, and record every expected series`, async () => {
      const input = sampleInput(system);
      const sample = createSample(input);
      await assertFiring(input, healthySeries(sample, 75), 70, { "Watchdog/none": 1 }, recordedNames(sample));
    });
  }

  test("report only the consequences of a lost node", async () => {
    const input = sampleInput("coordinator");
    await assertFiring(input, withoutOneNode(createSample(input), 60), 40, {
      "ClusterSizeReduced/warning": 1,
      "NodeDown/critical": 1,
      "QuorumAtRisk/critical": 1,
      "Watchdog/none": 1,
    });
  });

  test("report quorum loss for a cluster that is down", async () => {
    const input = sampleInput("grape");
    const sample = createSample(input);
    const series = Object.fromEntries(
      Object.entries(healthySeries(sample, 60)).map(([name, values]): [string, string] => {
        if (!name.includes(`job="${sample.job}"`)) return [name, values];
        return [name, name.startsWith("up{") ? "1x30 0x30" : `${values.replace(/x\d+$/, "x30")} stale`];
      }),
    );
    await assertFiring(input, series, 40, { "NodeDown/critical": 3, "QuorumLost/critical": 1, "Watchdog/none": 1 });
  });
});
