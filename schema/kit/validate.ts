/** Validates a value: first each field, then the cross-field rules. All problems are collected. */
import type { z } from "zod";
import type { Rule } from "../rules/rule.ts";
import { canonicalJson } from "./canonical.ts";
import { isMap, layer } from "./maps.ts";
import { camelCase, fromArgs, fromWire, wirePath } from "./naming.ts";
import { describeIssues, hidden, isSecret, unknownKey, valueAt, type Problem } from "./problems.ts";
import { type PartialParse, parsePartially, readIfReliable } from "./partial-parse.ts";
import { findVariablePaths, variableProblem } from "./variables.ts";
import { schemaAt } from "./walk.ts";

/** A schema, its rules, and a fallback value that lets the rules run on invalid input. */
export interface Model<Value> {
  schema: z.ZodType<Value>;
  rules: readonly Rule<Value>[];
  /** The smallest valid value, with camelCase keys. */
  smallest: Record<string, unknown>;
  /** The consumer, which determines how secrets are supplied: from the environment or from the stack config. */
  readBy?: "node" | "pulumi";
}

/** The result of a validation: all problems, and the value if there are no errors. */
export interface Validation<Value> {
  /** The value with all defaults applied, or undefined if there are errors. */
  value: Value | undefined;
  errors: Problem[];
  warnings: Problem[];
}

/** Converts a value from file format (snake_case) and passes it to `check`. Rejects camelCase keys. */
export function readWire<Value>(
  model: Model<Value>,
  input: unknown,
  check: (value: unknown) => Validation<Value>,
): Validation<Value> {
  const { value, misspelled } = fromWire(model.schema, input);
  if (misspelled.length === 0) return check(value);
  // Validate the rest with those keys included, or they would also be reported as missing.
  const intended = fromArgs(model.schema, input);
  const validation = check(intended);
  const errors = misspelled.map((path) => unknownKey(model.schema, camelCaseParents(path), intended));
  return { ...validation, value: undefined, errors: [...errors, ...validation.errors] };
}

/** Converts all but the last key of a file path to camelCase. */
function camelCaseParents(path: readonly (string | number)[]): (string | number)[] {
  return path.map((part, index) => (typeof part === "string" && index < path.length - 1 ? camelCase(part) : part));
}

/** Validates a value in file format (snake_case). */
export function validateWire<Value>(model: Model<Value>, input: unknown): Validation<Value> {
  return readWire(model, input, (value) => validate(model, value));
}

/**
 * Validates the input merged over presets. Omits warnings that the presets alone cause, because the user did not set those
 * values.
 */
export function validateOver<Value>(
  model: Model<Value>,
  presets: Readonly<Record<string, unknown>>,
  input: unknown,
  unreliable: readonly string[] = [],
): Validation<Value> {
  const validation = validate(model, isMap(input) ? layer(presets, input) : input, unreliable);
  if (validation.warnings.length === 0) return validation;
  const { warnings } = validate(model, layer(model.smallest, presets));
  const inherited = new Set(warnings.map((warning) => canonicalJson(warning)));
  return { ...validation, warnings: validation.warnings.filter((warning) => !inherited.has(canonicalJson(warning))) };
}

/** Validates a value with camelCase keys. A rule is skipped if it reads an invalid value or one of the `unreliable` paths. */
export function validate<Value>(
  model: Model<Value>,
  input: unknown,
  unreliable: readonly string[] = [],
): Validation<Value> {
  const parsed = model.schema.safeParse(input, { reportInput: true });
  const variables = findVariablePaths(model.schema, input);
  const variableProblems = variables.map((path) => variableProblem(model, input, path));
  const fieldProblems = describeIssues(model.schema, input, parsed.error?.issues ?? []).filter(
    ({ path }) => !variableProblems.some((problem) => problem.path === path),
  );
  const partial = parsed.success ? { value: parsed.data, unreliable: [] } : parsePartially(model, input);
  const others = [...unreliable, ...variables.map((path) => path.join("."))];
  const ruleProblems =
    partial === undefined
      ? []
      : model.rules.flatMap((rule) =>
          runRule(model.schema, rule, { ...partial, unreliable: [...partial.unreliable, ...others] }),
        );
  const problems = [...fieldProblems, ...variableProblems, ...ruleProblems];
  const errors = problems.filter((problem) => problem.severity === "error");
  return {
    value: errors.length === 0 ? parsed.data : undefined,
    errors,
    warnings: problems.filter((problem) => problem.severity === "warning"),
  };
}

function runRule<Value>(schema: z.ZodType<Value>, rule: Rule<Value>, partial: PartialParse<Value>): Problem[] {
  const { value } = partial;
  return (readIfReliable(partial, rule.check) ?? []).map((violation) => {
    const path = (violation.path.match(/[^.[\]]+/g) ?? []).map((key) => (/^\d+$/.test(key) ? Number(key) : key));
    const got = valueAt(value, path);
    return {
      severity: rule.severity,
      path: wirePath(path),
      message: violation.message,
      got: got !== undefined && isSecret(schemaAt(schema, path, value)) ? hidden : got,
      want: violation.want,
      rule: rule.id,
    };
  });
}
