/** Checks a whole value at once: every field on its own, then the rules between fields. Nothing stops at the first problem. */
import type { z } from "zod";
import type { Rule } from "../rules/rule.ts";
import { canonicalJson } from "./canonical.ts";
import { isMap, layer } from "./maps.ts";
import { camelCase, fromArgs, fromWire, wirePath } from "./naming.ts";
import { describeIssues, hidden, isSecret, unknownKey, valueAt, type Problem } from "./problems.ts";
import { type SoundPart, soundPart, unlessDoubtful } from "./sound-part.ts";
import { placesWithVariables, variableProblem } from "./variables.ts";
import { schemaAt } from "./walk.ts";

/** What is validated: the shape, the rules over it, and what to lay under a broken input so that rules can still run. */
export interface Model<Value> {
  schema: z.ZodType<Value>;
  rules: readonly Rule<Value>[];
  /** The smallest valid value, in the names of the schema. */
  smallest: Record<string, unknown>;
  /** Who reads it, which decides how a secret gets into it: from the environment, or from the config of a stack. */
  readBy?: "node" | "pulumi";
}

/** The outcome: a value where there is no error, and all problems in any case. */
export interface Validation<Value> {
  /** The value with every default filled in; undefined where there are errors. */
  value: Value | undefined;
  errors: Problem[];
  warnings: Problem[];
}

/**
 * Reads a value as written in a file (snake_case); `check` gets it in the names of the schema. Keys that are spelled as in
 * TypeScript are refused.
 */
export function readWire<Value>(
  model: Model<Value>,
  input: unknown,
  check: (value: unknown) => Validation<Value>,
): Validation<Value> {
  const { value, misspelled } = fromWire(model.schema, input);
  if (misspelled.length === 0) return check(value);
  // The rest is judged with them as they were meant, or they would be missed.
  const meant = fromArgs(model.schema, input);
  const validation = check(meant);
  const errors = misspelled.map((path) => unknownKey(model.schema, inSchema(path), meant));
  return { ...validation, value: undefined, errors: [...errors, ...validation.errors] };
}

/** The sections of a path that a file has, by their names in the schema. */
function inSchema(path: readonly (string | number)[]): (string | number)[] {
  return path.map((part, index) => (typeof part === "string" && index < path.length - 1 ? camelCase(part) : part));
}

/** Validates a value as written in a file (snake_case). */
export function validateWire<Value>(model: Model<Value>, input: unknown): Validation<Value> {
  return readWire(model, input, (value) => validate(model, value));
}

/**
 * Validates what somebody gave over the presets below it. A warning that these give by themselves is left out: nobody wrote
 * what it is about.
 */
export function validateOver<Value>(
  model: Model<Value>,
  presets: Readonly<Record<string, unknown>>,
  input: unknown,
  doubtful: readonly string[] = [],
): Validation<Value> {
  const validation = validate(model, isMap(input) ? layer(presets, input) : input, doubtful);
  if (validation.warnings.length === 0) return validation;
  const { warnings } = validate(model, layer(model.smallest, presets));
  const inherited = new Set(warnings.map((warning) => canonicalJson(warning)));
  return { ...validation, warnings: validation.warnings.filter((warning) => !inherited.has(canonicalJson(warning))) };
}

/**
 * Validates a value in the names of the schema (camelCase). A rule is left out where it would rest on a wrong value, or on
 * one of the places that are `doubtful`.
 */
export function validate<Value>(
  model: Model<Value>,
  input: unknown,
  doubtful: readonly string[] = [],
): Validation<Value> {
  const parsed = model.schema.safeParse(input, { reportInput: true });
  const variables = placesWithVariables(model.schema, input);
  const ofVariables = variables.map((path) => variableProblem(model, input, path));
  const ofFields = describeIssues(model.schema, input, parsed.error?.issues ?? []).filter(
    ({ path }) => !ofVariables.some((problem) => problem.path === path),
  );
  const sound = parsed.success ? { value: parsed.data, doubtful: [] } : soundPart(model, input);
  const others = [...doubtful, ...variables.map((path) => path.join("."))];
  const ofRules =
    sound === undefined
      ? []
      : model.rules.flatMap((rule) =>
          runRule(model.schema, rule, { ...sound, doubtful: [...sound.doubtful, ...others] }),
        );
  const problems = [...ofFields, ...ofVariables, ...ofRules];
  const errors = problems.filter((problem) => problem.severity === "error");
  return {
    value: errors.length === 0 ? parsed.data : undefined,
    errors,
    warnings: problems.filter((problem) => problem.severity === "warning"),
  };
}

function runRule<Value>(schema: z.ZodType<Value>, rule: Rule<Value>, sound: SoundPart<Value>): Problem[] {
  const { value } = sound;
  return (unlessDoubtful(sound, rule.check) ?? []).map((violation) => {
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
