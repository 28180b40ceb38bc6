/** Checks that option metadata matches how the code uses each option. It type-checks the product, which takes a minute. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as z from "zod";
import { clusterSpecSchema } from "./cluster-spec.ts";
import { wirePath } from "./kit/naming.ts";
import { listOptions, unwrap } from "./kit/walk.ts";
import { nodeConfigSchema } from "./node-config.ts";
import { clusterRules } from "./rules/all.ts";
import { findReaders } from "./testing/option-readers.ts";
import { findTests } from "./testing/option-tests.ts";

const getReaders = findReaders();
const options = [
  ...listOptions(clusterSpecSchema).map((option) => ({ ...option, ...getReaders("ClusterSpec", option.path) })),
  ...listOptions(nodeConfigSchema).map((option) => ({ ...option, ...getReaders("NodeConfig", option.path) })),
];
type Option = (typeof options)[number];

function describeOptions(found: readonly Option[]): string[] {
  return [...new Set(found.map(({ path, files }) => [wirePath(path), ...files].join(" ")))];
}

/** An option with only one allowed value just documents a fact and needs no reader. */
function isFixed({ schema }: Option): boolean {
  const inner = unwrap(schema);
  return inner instanceof z.ZodLiteral && inner.values.size === 1;
}

const effective = options.filter(
  (option) => option.details.retired === undefined && option.details.onlyChecked === undefined && !isFixed(option),
);

test("every option that is not retired is read somewhere", () => {
  assert.deepEqual(describeOptions(effective.filter(({ files }) => files.length === 0)), []);
});

test("every option that is not retired is set by a test outside of validation", () => {
  const getTests = findTests();
  assert.deepEqual(describeOptions(effective.filter(({ path, files }) => getTests(path, files).length === 0)), []);
});

test("no retired option is read", () => {
  // Readers of a shared group, such as TLS, cannot be attributed to one of its uses.
  const implemented = new Set(options.flatMap(({ details, declaration }) => (details.retired ? [] : [declaration])));
  assert.deepEqual(
    describeOptions(options.filter(({ declaration, files }) => !implemented.has(declaration) && files.length > 0)),
    [],
  );
});

test("a validation-only option is read by a rule and nothing else", () => {
  const isChecked = ({ path }: Option) =>
    clusterRules.some(({ reads }) => reads.some((read) => `${path.join(".")}.`.startsWith(`${read}.`)));
  const checked = options.filter(({ details }) => details.onlyChecked);
  assert.deepEqual(describeOptions(checked.filter((option) => !isChecked(option) || option.files.length > 0)), []);
});

test("an option that only one target reads declares that target or is under target", () => {
  const undeclared = options.filter(({ path, details, files }) => {
    const [target, ...others] = new Set(files.map((file) => /^components\/targets\/([^/]+)/.exec(file)?.[1]));
    return (
      path[0] !== "target" &&
      target !== undefined &&
      others.length === 0 &&
      ![details.onlyOn].flat().includes(target as never)
    );
  });
  assert.deepEqual(describeOptions(undeclared), []);
});
