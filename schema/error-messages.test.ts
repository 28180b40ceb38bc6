/** Checks the validation error messages of every option. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import * as z from "zod";
import { clusterSpecSchema } from "./cluster-spec.ts";
import { describeIssues, describeProblem, isSecret } from "./kit/problems.ts";
import { fromWire, wirePath } from "./kit/naming.ts";
import { listOptions, typeOf, unwrap } from "./kit/walk.ts";
import { nodeConfigSchema } from "./node-config.ts";

const invalidValues = [undefined, null, "", "No such thing!", "a".repeat(600), -1e9, 1.5, 30, true, ["?"], { a: 1 }];

/** Returns the values that a user would copy from a message: its examples, bounds or choices. */
function suggestedValues(want: string): unknown[] {
  const found = /(?:for example|^one of) (.*)$|(?:between|at least|at most) (\S+(?: and \S+)?)$|^(true or false)$/.exec(
    want,
  );
  const text = found?.slice(1).find(Boolean);
  const parts = text === undefined ? [] : /^["[{]/.test(text) ? [text] : text.split(/, | or | and /);
  return parts.map((part): unknown => (part === "*" ? part : parse(part)));
}

/**
 * Returns the positions in an option (itself, an item or a key), each with its problem path and a function that puts `part`
 * there.
 */
function valuePositions(field: z.core.$ZodType): { path: RegExp; wrap: (part: unknown) => unknown }[] {
  const inner = unwrap(field);
  const own = { path: /^option$/, wrap: (part: unknown) => part };
  if (typeOf(field) === "list of section") return [];
  if (inner instanceof z.ZodArray) return [own, { path: /^option\[0\]$/, wrap: (part) => [part] }];
  if (!(inner instanceof z.ZodRecord)) return [own];
  const key = ["a", "OLLAMA_DEBUG"].find((name) => z.safeParse(inner.def.keyType, name).success) ?? "";
  const value = ["a", "1s"].find((text) => z.safeParse(inner.def.valueType, text).success);
  return [
    own,
    { path: /^option\./, wrap: (part) => ({ [key]: part }) },
    { path: /^option\./, wrap: (part) => ({ [String(part)]: value }) },
  ];
}

test("every error names the option and its value, and suggests only valid values", () => {
  const faults = new Set<string>();
  let examples = 0;
  for (const { path, schema: field } of [clusterSpecSchema, nodeConfigSchema].flatMap((each) => listOptions(each))) {
    const schema = z.object({ option: field });
    const problemsOf = (option: unknown) => {
      const { value } = fromWire(schema, { option });
      return describeIssues(schema, value, schema.safeParse(value, { reportInput: true }).error?.issues ?? []);
    };
    for (const position of valuePositions(field)) {
      const problems = invalidValues.flatMap((wrong) => problemsOf(position.wrap(wrong)));
      for (const problem of problems.filter((each) => position.path.test(each.path))) {
        const fault = (what: string) => faults.add(`${wirePath(path)} ${what}: ${problem.want}`);
        if (!/, got |is required/.test(describeProblem(problem))) fault("doesn't say what it got");
        const values = unwrap(field) instanceof z.ZodLiteral ? [problem.want] : suggestedValues(problem.want);
        // Secrets have no example, because users would copy it.
        if (values.length === 0 && !isSecret(field)) fault("has no example");
        examples += values.length;
        for (const value of values) if (problemsOf(position.wrap(value)).length > 0) fault(`refuses ${String(value)}`);
      }
    }
  }
  assert.deepEqual([...faults], []);
  assert.ok(examples > 5_000, `${examples} examples`);
});
