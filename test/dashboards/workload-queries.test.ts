/**
 * Runs every dashboard query of each system through the real promtool, over synthetic series of a healthy cluster. Each must
 * be valid and return data. queries.test.ts covers a live cluster, for one system.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { runbookBase } from "@quorumkit/alerts";
import { dashboardsFor, listQueries } from "@quorumkit/dashboards";
import { readClusterSpec, systemNames, systems } from "@quorumkit/schema";
import { stringify } from "yaml";
import { sampleInput, createSample } from "../../alerts/testing/sample.ts";
import { healthySeries } from "../../alerts/testing/scenario.ts";
import { tryRun } from "../support/command.ts";
import { temporaryFolder } from "../support/temporary.ts";

/** Length of the series in minutes. */
const minutes = 20;

describe("promtool evaluates every query of the workload dashboard", () => {
  for (const system of systemNames) {
    const { value: spec } = readClusterSpec({ name: "orders", system, members: 3 });
    assert.ok(spec !== undefined);
    const { workload } = systems[system];
    const boards = dashboardsFor({ system, alerts: spec.observability.alerts, runbooks: runbookBase });
    const board = boards.find(({ uid }) => uid === `quorumkit-${system}-${workload}`);
    if (board === undefined) continue;
    const queries = listQueries(board, { cluster: "orders", rateInterval: "5m" }).filter(
      ({ from, mayBeEmpty }) => from === "panel" && mayBeEmpty === undefined,
    );

    it(`${workload}: each of ${queries.length} returns data`, async () => {
      using folder = temporaryFolder();
      const rules = join(folder.path, "rules.yaml");
      const tests = join(folder.path, "tests.yaml");
      writeFileSync(rules, stringify({ groups: [] }));
      const series = healthySeries(createSample(sampleInput(system)), minutes);
      writeFileSync(
        tests,
        stringify(
          {
            rule_files: [rules],
            tests: [
              {
                interval: "1m",
                input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
                promql_expr_test: queries.map(({ expression }) => ({
                  expr: `count(${expression}) > bool 0`,
                  eval_time: `${minutes}m`,
                  exp_samples: [{ labels: "{}", value: 1 }],
                })),
              },
            ],
          },
          { lineWidth: 0, aliasDuplicateObjects: false },
        ),
      );
      const { code, stdout, stderr } = await tryRun("promtool", ["test", "rules", tests]);
      assert.equal(code, 0, `${stdout}${stderr}`);
    });
  }
});
