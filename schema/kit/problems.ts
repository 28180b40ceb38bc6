/** Says what is wrong with a value: one problem a place, each with its path, the value it got and the value it wants. */
import { z } from "zod";
import { durationPattern } from "./duration.ts";
import { camelCase, snakeCase, toWire } from "./naming.ts";
import { sizePattern } from "./size.ts";
import { defaultOf, findDetails, listOptions, schemaAt, unionBranch, unwrap, shapeOf } from "./walk.ts";
import { describeWanted, isMalformed } from "./wanted.ts";

type Path = readonly (string | number)[];

/** One thing that is wrong, or (a warning) unwise. */
export interface Problem {
  severity: "error" | "warning";
  /** Where: names as in files, for example `fault_tolerance.self_healing.healing_interval`; empty for the whole spec. */
  path: string;
  /** What is wrong, in one sentence that stands without the path. Never holds a secret. */
  message: string;
  /** The value it got, `(hidden)` for a secret, undefined where it is missing. */
  got?: unknown;
  /** The value it wants. */
  want: string;
  /** Stable id of the rule; `type`, `range`, `format`, `required` and `unknown-key` for single fields. */
  rule: string;
}

/** A problem in one sentence: what is wrong, what was got and what is wanted, each said once. */
export function describeProblem(problem: Problem): string {
  const { message, got, want, rule } = problem;
  const saysGot = got === undefined || rule === "unknown-key" || /\bgot\b/.test(message);
  return `${message}${saysGot ? "" : `; got ${show(got)}`}${message.includes(want) ? "" : `; want ${want}`}`;
}

/** Stands in for a secret wherever a value is shown. */
export const hidden = "(hidden)";

/** Turns what zod found into problems, in the order of the model. `input` carries the names of the schema. */
export function describeIssues(
  schema: z.core.$ZodType,
  input: unknown,
  issues: readonly z.core.$ZodIssue[],
): Problem[] {
  const problems = issues.flatMap((issue) => describeIssue(schema, input, issue));
  // A value that is too long and of the wrong form is one mistake, and so is a list where a text belongs.
  return problems.filter(({ path }, index) => problems.findIndex((other) => other.path === path) === index);
}

function describeIssue(schema: z.core.$ZodType, input: unknown, issue: z.core.$ZodIssue): Problem[] {
  const path = issue.path as Path;
  if (issue.code === "unrecognized_keys") {
    return issue.keys.map((key) => unknownKey(schema, [...path, key], input));
  }
  if (issue.code === "invalid_key") return issue.issues.map((inner) => wrongKey(schema, path, input, inner));
  const field = schemaAt(schema, path, input) ?? kindsAt(schema, path, input);
  const name = leafName(schema, path, input);
  const want = describeWanted(field, issue, exampleAt(schema, path, input));
  const told = { severity: "error", path: writtenPath(schema, path, input), want } as const;
  if (valueAt(input, path) === undefined) return [{ ...told, message: `${name} is required`, rule: "required" }];
  const got = shownValue(schema, path, input);
  return [{ ...told, message: `${name} must be ${want}, got ${show(got)}`, got, rule: ruleOf(field, issue) }];
}

function ruleOf(field: z.core.$ZodType | undefined, issue: z.core.$ZodIssue): string {
  if (issue.code === "invalid_type" || issue.code === "invalid_value" || issue.code === "invalid_union") return "type";
  if (issue.code === "invalid_format") return "format";
  return field !== undefined && isMalformed(field, issue.input) ? "format" : "range";
}

/** The kinds that a section may be of, where the path is that of the field which names none of them. */
function kindsAt(schema: z.core.$ZodType, path: Path, input: unknown): z.core.$ZodType | undefined {
  const parent = innerAt(schema, path.slice(0, -1), input);
  if (!(parent instanceof z.ZodDiscriminatedUnion)) return undefined;
  return z.enum([...(parent._zod.propValues[parent.def.discriminator] ?? [])].map(String));
}

/** The example of the option at a path, or its default; for an item of a list or map, one out of that of the whole. */
function exampleAt(schema: z.core.$ZodType, path: Path, input: unknown): unknown {
  const field = schemaAt(schema, path, input);
  if (field === undefined || path.length === 0) return undefined;
  const details = findDetails(field);
  if (details !== undefined) {
    const example = details.example ?? defaultOf(field);
    return typeof example === "object" && Object.keys(example ?? {}).length === 0 ? undefined : toWire(field, example);
  }
  if (innerAt(schema, path.slice(0, -1), input) instanceof z.ZodObject) return undefined;
  return Object.values(exampleAt(schema, path.slice(0, -1), input) ?? {})[0];
}

/** The problem of a key that a map doesn't take. */
function wrongKey(schema: z.core.$ZodType, path: Path, input: unknown, issue: z.core.$ZodIssue): Problem {
  const ofMap = path.slice(0, -1);
  const map = innerAt(schema, ofMap, input);
  const [example] = Object.keys(exampleAt(schema, ofMap, input) ?? {});
  const want = describeWanted(map instanceof z.ZodRecord ? map.def.keyType : undefined, issue, example);
  const got = path.at(-1);
  const message = `a key of ${leafName(schema, ofMap, input)} must be ${want}, got ${show(got)}`;
  return { severity: "error", path: writtenPath(schema, path, input), message, got, want, rule: "format" };
}

/** The problem of a key that the model doesn't have. Its value is not shown: it may be a secret under a mistyped name. */
export function unknownKey(schema: z.core.$ZodType, path: Path, input?: unknown): Problem {
  const key = String(path.at(-1));
  const known = keysBeside(schema, path, input);
  const near = nearest(key, known);
  const owner = writtenPath(schema, path.slice(0, -1), input);
  return {
    severity: "error",
    path: owner === "" ? key : `${owner}.${key}`,
    message: `${key} is not an option of ${owner || "the spec"}${near === undefined ? "" : `; did you mean ${near}?`}`,
    got: hidden,
    want: near ?? (known.length > 0 && known.length <= 12 ? `one of ${known.join(", ")}` : "it left out"),
    rule: "unknown-key",
  };
}

/** The option that an unknown key is likely to stand for, by its name in the schema. */
export function meantKey(schema: z.core.$ZodType, path: readonly PropertyKey[], input: unknown): string | undefined {
  const near = nearest(String(path.at(-1)), keysBeside(schema, path, input));
  return near === undefined ? undefined : camelCase(near);
}

function keysBeside(schema: z.core.$ZodType, path: readonly PropertyKey[], input: unknown): string[] {
  const section = innerAt(schema, path.slice(0, -1), input);
  return section instanceof z.ZodObject ? Object.keys(shapeOf(section)).map(snakeCase) : [];
}

function innerAt(schema: z.core.$ZodType, path: readonly PropertyKey[], input: unknown): z.core.$ZodType | undefined {
  const field = schemaAt(schema, path, input);
  return field === undefined ? undefined : unionBranch(unwrap(field), valueAt(input, path));
}

/** The known name nearest to a mistyped one, at most two letters or a third of them away. */
export function nearest(name: string, known: readonly string[]): string | undefined {
  // A swapped pair of letters is two edits away.
  const limit = name.length < 4 ? 1 : Math.max(2, Math.floor(name.length / 3));
  const scored = known.map((candidate) => ({ candidate, distance: editDistance(name, candidate) }));
  scored.sort((a, b) => a.distance - b.distance);
  const best = scored[0];
  return best !== undefined && best.distance <= limit ? best.candidate : undefined;
}

function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const substitution = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min((row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1, substitution));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}

/** True where the value must not be shown: it is a secret, or stands where one would be inside. */
export function isSecret(field: z.core.$ZodType | undefined): boolean {
  return field !== undefined && listOptions(field).some(({ details }) => details.secret === true);
}

/** The value at a path as a problem may have it. Of an URL that is no secret, password and query may still be one. */
export function shownValue(schema: z.core.$ZodType, path: Path, input: unknown): unknown {
  const value = valueAt(input, path);
  if (isSecret(schemaAt(schema, path, input)) || isPasted(path, value)) return hidden;
  if (typeof value !== "string" || !value.includes("://")) return value;
  return value.replace(/(?<=:\/\/).*(?=@)/s, hidden).replace(/(?<=\?).+/s, hidden);
}

/** Whether something else than a path stands where the file of a secret is named: people paste the secret itself there. */
function isPasted(path: Path, value: unknown): boolean {
  return (
    /(?:key|keys|token|password|secret|identity)File$/i.test(String(path.at(-1))) && !String(value).startsWith("/")
  );
}

/** The value at a path; undefined where there is none. */
export function valueAt(value: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (current, key) =>
      typeof current === "object" && current !== null ? (current as Record<PropertyKey, unknown>)[key] : undefined,
    value,
  );
}

/** A path as it stands in a file: keys of maps, as the names of labels and variables, are the user's own. */
export function writtenPath(schema: z.core.$ZodType, path: Path, input: unknown): string {
  return writtenParts(schema, path, input).join(".").replaceAll(".[", "[");
}

/** The last name of a path, with the positions that follow it. */
export function leafName(schema: z.core.$ZodType, path: Path, input: unknown): string {
  const names = path.map((part) => typeof part === "string");
  return writtenParts(schema, path, input).slice(names.lastIndexOf(true)).join("") || "the spec";
}

function writtenParts(schema: z.core.$ZodType, path: Path, input: unknown): string[] {
  return path.map((part, index) => {
    if (typeof part === "number") return `[${part}]`;
    return innerAt(schema, path.slice(0, index), input) instanceof z.ZodRecord ? part : snakeCase(part);
  });
}

/** A value in an error: texts of durations and sizes bare, other texts quoted, long values cut. */
export function show(value: unknown): string {
  if (value === hidden) return hidden;
  if (typeof value === "string" && (durationPattern.test(value) || sizePattern.test(value))) return value;
  if (typeof value === "object" && value !== null)
    return Array.isArray(value) ? `a list of ${value.length}` : "a section";
  const text = value === undefined ? "nothing" : JSON.stringify(value);
  return text.length > 80 ? `${text.slice(0, 77)}…` : text;
}
