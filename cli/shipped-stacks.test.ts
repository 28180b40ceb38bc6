import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { nodeConfigSchema, readNodeConfig, toWire } from "@quorumkit/schema";
import { getRequirements } from "./doctor/requirements.ts";
import { openStack, readStack } from "./stack.ts";

const directory = join(import.meta.dirname, "..");

test("no shipped stack, and no node config planned from it, sets an option that has no effect", async () => {
  const stacks = readdirSync(join(directory, "stacks")).flatMap((file) => /^Pulumi\.(.+)\.yaml$/.exec(file)?.[1] ?? []);
  assert.ok(stacks.includes("dev"));
  for (const stack of stacks) {
    const { plan, problems } = await readStack(openStack(stack, { directory }));
    assert.ok(plan, stack);
    const ofNodes = plan.nodes.flatMap(({ config }) => readNodeConfig(toWire(nodeConfigSchema, config)).warnings);
    const idle = [...problems, ...ofNodes].filter(({ rule }) =>
      ["retired", "other-target", "no-effect"].includes(rule),
    );
    assert.deepEqual(idle, [], stack);
  }
});

test("the stacks of the AWS example have no problems, and need neither a secret nor a kubeconfig", async () => {
  for (const stack of ["global", "us-west", "us-east", "eu-west"]) {
    const { plan, problems } = await readStack(
      openStack(stack, { directory: join(directory, "examples", "aws-production") }),
    );
    assert.deepEqual(problems, [], stack);
    assert.ok(plan);
    assert.equal(getRequirements(plan).kubernetes, undefined);
  }
});
