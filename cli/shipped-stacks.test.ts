import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { nodeConfigSchema, readNodeConfig, toWire } from "@quorumkit/schema";
import { openStack, readStack } from "./stack.ts";

const directory = join(import.meta.dirname, "..");

test("no shipped stack, and no node config planned from it, sets an option that has no effect", async () => {
  const stacks = readdirSync(join(directory, "stacks")).flatMap((file) => /^Pulumi\.(.+)\.yaml$/.exec(file)?.[1] ?? []);
  assert.ok(stacks.includes("dev"));
  for (const stack of stacks) {
    const { plan, problems } = await readStack(openStack(stack, { directory }));
    assert.ok(plan, stack);
    const ofNodes = plan.nodes.flatMap(({ config }) => readNodeConfig(toWire(nodeConfigSchema, config)).warnings);
    const idle = [...problems, ...ofNodes].filter(({ rule }) => rule === "planned" || rule === "other-target");
    assert.deepEqual(idle, [], stack);
  }
});
