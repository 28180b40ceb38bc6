/** Validates the stack files of docs/production.md, and compares its examples with the limits in the code. */
import assert from "node:assert/strict";
import { symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { layer, mapAt, parseSize, quotaOf, readClusterSpec, systemNames } from "@quorumkit/schema";
import {
  computeIndexBudget,
  estimateVectorMemory,
  toGraphShape,
} from "@quorumkit/schema/internal/workloads/vectors/memory.ts";
import { parse, stringify } from "yaml";
import { run } from "../support/command.ts";
import { findCodeBlock, findCommands } from "../support/markdown.ts";
import { folderFor } from "../support/temporary.ts";
import { root } from "../support/toolchain.ts";

const key = "quorumkit:cluster";

function readExample(system: string): unknown {
  const { config } = parse(findCodeBlock("production", "yaml", key)) as { config: Record<string, unknown> };
  if (system === "coordinator") return config[key];
  return layer(mapAt(config[key]), mapAt(parse(findCodeBlock("production", "yaml", `system: ${system}`))));
}

function readSpec(system: string) {
  const { value, errors } = readClusterSpec(readExample(system));
  assert.ok(value, JSON.stringify(errors));
  return value;
}

for (const system of systemNames) {
  test(`the stack file for ${system} is valid`, async (t) => {
    const cwd = folderFor(t);
    await symlink(join(root, "node_modules"), join(cwd, "node_modules"));
    await writeFile(join(cwd, "Pulumi.yaml"), "name: shop\nruntime: nodejs\n");
    await writeFile(join(cwd, "Pulumi.prod.yaml"), stringify({ config: { [key]: readExample(system) } }));
    const printed = await run("sh", ["-ec", findCommands("production", "validate")], { cwd });
    assert.match(printed, new RegExp(system));
    const warnings = Array.from(printed.matchAll(/warning: ([\w.]+)/g), ([, option]) => option);
    // Every Grape cluster gets the warning that Weaviate has no TLS.
    assert.deepEqual(warnings, system === "grape" ? ["vectors.weaviate.enabled"] : []);
  });
}

test("the Coordinator example fits into half of its quota", () => {
  const spec = readSpec("coordinator");
  const { maxFinishedTasks, maxFailedTasks = maxFinishedTasks, maxOperations } = spec.tasks.retention;
  const tasks = spec.tasks.maxQueued + maxFinishedTasks + maxFailedTasks;
  assert.deepEqual([tasks, maxOperations], [300_000, 1_000_000]);
  assert.ok(tasks * 6_000 + 300e6 < quotaOf(spec) / 2);
});

test("the OllamaMax example has eight slots after a failure", () => {
  const { members, inference, faultTolerance } = readSpec("ollamamax");
  const copies = Math.min(members, faultTolerance.redundancy.defaultFactor, faultTolerance.redundancy.maxFactor);
  assert.equal((copies - 1) * (inference.backends[0]?.maxConcurrent ?? 0), 8);
});

test("the Grape example holds 4.1 million vectors", () => {
  const { vectors, resources } = readSpec("grape");
  const bytes = estimateVectorMemory(vectors.dimension, toGraphShape(vectors.index, true));
  assert.equal(bytes, 3_448);
  assert.equal(Math.floor((0.6 * computeIndexBudget(parseSize(resources.limits.memory))) / bytes / 1e5), 41);
});

test("the MAIF example stays below the disk alert", () => {
  const { resources, observability } = readSpec("maif");
  assert.ok(1.5e12 < parseSize(resources.requests.storage) * observability.alerts.thresholds.diskUsage);
});
