import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readClusterSpec, valueAt } from "@quorumkit/schema";
import { root } from "../installer/environment.mjs";
import * as tools from "../installer/tools.mjs";
import { engineTools } from "../installer/workloads/index.mjs";
import { hostNodeVersion, hostTools } from "../installer/host-programs.mjs";
import { prometheusTool } from "../testing/tools.mjs";
import { findExpired, readVersionTable } from "./end-of-life.mjs";

const read = (file: string) => readFileSync(join(root, file), "utf8");

test("the table has exactly the pinned versions, each with a date", () => {
  const { value: spec } = readClusterSpec({ name: "orders", system: "coordinator" });
  assert.ok(spec);
  const pinned = [
    valueAt(JSON.parse(read("package.json")), ["devDependencies", "node"]),
    /^ARG BASE=(.*)$/m.exec(read("node-runtime/Dockerfile"))?.[1],
    spec.modelServers.image.split(":")[1],
    ...Object.values(spec.observability).map((service) => valueAt(service, ["image"])),
    hostTools.find(({ name }) => name === "nginx")?.version,
    ...[...Object.values(tools), ...engineTools].map((tool) => valueAt(tool, ["version"])),
  ].filter((version) => version !== undefined);
  assert.deepEqual(new Set(readVersionTable().map(({ version }) => version)), new Set(pinned));
  assert.deepEqual(findExpired(0), []);
  assert.equal(spec.observability.prometheus.image, `prom/prometheus:v${prometheusTool.version}`);
  assert.equal(hostNodeVersion, pinned[0]);
  for (const { name, version } of hostTools)
    assert.ok(
      pinned.some((each) => typeof each === "string" && each.endsWith(version)),
      name,
    );
});

test("reports a date that has passed or is missing", () => {
  const rows = readVersionTable(
    "| a | b | c |\n| - | - | - |\n| Old | `1` | Review by 2027-01-01 |\n| New | 2 | 2027-02-01 |\n| Odd | 3 | soon |",
  );
  assert.deepEqual(findExpired(Date.parse("2027-01-02"), rows), [
    "Old 1 is past its date: Review by 2027-01-01",
    "Odd 3 is past its date: soon",
  ]);
});
