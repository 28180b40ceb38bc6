/** The stack files that ship, and those that `quorumkit init` writes, cause no warnings. */
import assert from "node:assert/strict";
import { describe, test, type TestContext } from "node:test";
import { layer, systemNames } from "@quorumkit/schema";
import { stackFiles, targets } from "../../cli/init/templates.ts";
import { isGlobal, openStack, readStack, loadStackSource } from "../../cli/stack.ts";
import { readPlainStack } from "../../components/plan/stack-file/plain-stack.ts";
import { listStacks } from "../../components/plan/stack-file/project.ts";
import { collectWarnings } from "../../policy/testing/warnings.ts";
import { root as directory } from "../support/toolchain.ts";

/** The warnings of `quorumkit validate`, the component and the policy pack, once the user has set `regions.secret`. */
async function stackWarnings(t: TestContext, path: string, text: string): Promise<string[]> {
  const { plan, problems } = await readStack(loadStackSource(path, text, directory));
  assert.ok(plan);
  // Every cluster with Weaviate gets this warning, and no option resolves it.
  const isExpected = (warning: string): boolean => /weaviate-traffic-is-unencrypted|Weaviate has no TLS/.test(warning);
  const rules = problems
    .map(({ rule }) => rule)
    .filter((rule) => rule !== "regions-share-a-secret" && !isExpected(rule));
  if (isGlobal(plan.spec)) return rules;
  const { cluster } = readPlainStack(path, text, directory);
  const needsSecret = problems.some(({ rule }) => rule === "regions-share-a-secret");
  const secret = needsSecret ? { regions: { secret: "0123456789abcdef".repeat(4) } } : {};
  return [...rules, ...(await collectWarnings(t, layer(cluster, secret))).filter((warning) => !isExpected(warning))];
}

describe("no warnings for", () => {
  for (const stack of listStacks(directory)) {
    test(`the stack ${stack}`, async (t) => {
      const { path, text } = openStack(stack, { directory });
      // These run the production preset on a single node, which really does not survive the loss of its host.
      const expected = stack.endsWith("-production") ? ["production-bears-a-zone"] : [];
      assert.deepEqual(await stackWarnings(t, path, text), expected);
    });
  }

  for (const target of targets) {
    for (const system of systemNames) {
      test(`what init writes for ${system} on ${target}`, async (t) => {
        const text = stackFiles({ name: "orders", system, target })["Pulumi.dev.yaml"] ?? "";
        assert.deepEqual(await stackWarnings(t, "Pulumi.dev.yaml", text), []);
      });
    }
  }
});
