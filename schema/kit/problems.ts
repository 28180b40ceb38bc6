/** Describes validation problems: one per path, each with the actual and the expected value. */
import * as z from "zod";
import { durationPattern } from "./duration.ts";
import { camelCase, snakeCase, toWire } from "./naming.ts";
import { sizePattern } from "./size.ts";
import { defaultOf, findDetails, listOptions, schemaAt, unionBranch, unwrap, getShape } from "./walk.ts";
import { describeExpected, isMalformed } from "./expected.ts";

type Path = readonly (string | number)[];

/** A validation error or warning. */
export interface Problem {
  severity: "error" | "warning";
  /** The snake_case path, for example `fault_tolerance.self_healing.healing_interval`. Empty for the entire spec. */
  path: string;
  /** One sentence that is understandable without the path. Never contains a secret. */
  message: string;
  /** The actual value: `(hidden)` for a secret, and undefined if it is missing. */
  got?: unknown;
  /** Describes the expected value. */
  want: string;
  /** The stable rule ID. Single fields use `type`, `range`, `format`, `required` and `unknown-key`. */
  rule: string;
}

/** Formats a problem as one sentence, adding the actual and expected values unless the message has them. */
export function describeProblem(problem: Problem): string {
  const { message, got, want, rule } = problem;
  const mentionsGot = got === undefined || rule === "unknown-key" || /\bgot\b/.test(message);
  return `${message}${mentionsGot ? "" : `; got ${show(got)}`}${message.includes(want) ? "" : `; want ${want}`}`;
}

/** Displayed instead of a secret. */
export const hidden = "(hidden)";

/** Converts zod issues to problems, in model order. `input` has camelCase keys. */
export function describeIssues(
  schema: z.core.$ZodType,
  input: unknown,
  issues: readonly z.core.$ZodIssue[],
): Problem[] {
  const problems = issues.flatMap((issue) => describeIssue(schema, input, issue));
  // Report one problem per path, even if zod finds several, such as both a wrong length and a wrong format.
  return problems.filter(({ path }, index) => problems.findIndex((other) => other.path === path) === index);
}

function describeIssue(schema: z.core.$ZodType, input: unknown, issue: z.core.$ZodIssue): Problem[] {
  const path = issue.path as Path;
  if (issue.code === "unrecognized_keys") {
    return issue.keys.map((key) => unknownKey(schema, [...path, key], input));
  }
  if (issue.code === "invalid_key") return issue.issues.map((inner) => invalidKey(schema, path, input, inner));
  const field = schemaAt(schema, path, input) ?? discriminatorSchemaAt(schema, path, input);
  const name = leafName(schema, path, input);
  const want = describeExpected(field, issue, exampleAt(schema, path, input));
  const base = { severity: "error", path: toFilePath(schema, path, input), want } as const;
  if (valueAt(input, path) === undefined) return [{ ...base, message: `${name} is required`, rule: "required" }];
  const got = redactedValue(schema, path, input);
  return [{ ...base, message: `${name} must be ${want}, got ${show(got)}`, got, rule: classifyIssue(field, issue) }];
}

function classifyIssue(field: z.core.$ZodType | undefined, issue: z.core.$ZodIssue): string {
  if (issue.code === "invalid_type" || issue.code === "invalid_value" || issue.code === "invalid_union") return "type";
  if (issue.code === "invalid_format") return "format";
  return field !== undefined && isMalformed(field, issue.input) ? "format" : "range";
}

/** If the path is the discriminator of a union that matches no branch, returns an enum of its valid values. */
function discriminatorSchemaAt(schema: z.core.$ZodType, path: Path, input: unknown): z.core.$ZodType | undefined {
  const parent = innerAt(schema, path.slice(0, -1), input);
  if (!(parent instanceof z.ZodDiscriminatedUnion)) return undefined;
  return z.enum([...(parent._zod.propValues[parent.def.discriminator] ?? [])].map(String));
}

/** Returns the option's example or default. For a list or map item, returns an item of the collection's example. */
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

function invalidKey(schema: z.core.$ZodType, path: Path, input: unknown, issue: z.core.$ZodIssue): Problem {
  const mapPath = path.slice(0, -1);
  const map = innerAt(schema, mapPath, input);
  const [example] = Object.keys(exampleAt(schema, mapPath, input) ?? {});
  const want = describeExpected(map instanceof z.ZodRecord ? map.def.keyType : undefined, issue, example);
  const got = path.at(-1);
  const message = `a key of ${leafName(schema, mapPath, input)} must be ${want}, got ${show(got)}`;
  return { severity: "error", path: toFilePath(schema, path, input), message, got, want, rule: "format" };
}

/** Returns the problem for an unknown key. Its value is hidden, because it may be a secret under a mistyped name. */
export function unknownKey(schema: z.core.$ZodType, path: Path, input?: unknown): Problem {
  const key = String(path.at(-1));
  const known = siblingKeys(schema, path, input);
  const suggestion = nearest(key, known);
  const owner = toFilePath(schema, path.slice(0, -1), input);
  return {
    severity: "error",
    path: owner === "" ? key : `${owner}.${key}`,
    message: `${key} is not an option of ${owner || "the spec"}${suggestion === undefined ? "" : `; did you mean ${suggestion}?`}`,
    got: hidden,
    want: suggestion ?? (known.length > 0 && known.length <= 12 ? `one of ${known.join(", ")}` : "it removed"),
    rule: "unknown-key",
  };
}

/** Returns the camelCase name of the option that an unknown key most likely means. */
export function guessIntendedKey(
  schema: z.core.$ZodType,
  path: readonly PropertyKey[],
  input: unknown,
): string | undefined {
  const suggestion = nearest(String(path.at(-1)), siblingKeys(schema, path, input));
  return suggestion === undefined ? undefined : camelCase(suggestion);
}

function siblingKeys(schema: z.core.$ZodType, path: readonly PropertyKey[], input: unknown): string[] {
  const section = innerAt(schema, path.slice(0, -1), input);
  return section instanceof z.ZodObject ? Object.keys(getShape(section)).map(snakeCase) : [];
}

function innerAt(schema: z.core.$ZodType, path: readonly PropertyKey[], input: unknown): z.core.$ZodType | undefined {
  const field = schemaAt(schema, path, input);
  return field === undefined ? undefined : unionBranch(unwrap(field), valueAt(input, path));
}

/** Returns the known name closest to a mistyped one, within two edits or a third of its length. */
export function nearest(name: string, known: readonly string[]): string | undefined {
  // A transposition counts as two edits.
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

/** Whether the field is a secret or contains one. */
export function isSecret(field: z.core.$ZodType | undefined): boolean {
  return field !== undefined && listOptions(field).some(({ details }) => details.secret === true);
}

/** Returns the value at a path with secrets hidden, including the credentials and query of a non-secret URL. */
export function redactedValue(schema: z.core.$ZodType, path: Path, input: unknown): unknown {
  const value = valueAt(input, path);
  if (isSecret(schemaAt(schema, path, input)) || isPastedSecret(path, value)) return hidden;
  if (typeof value !== "string" || !value.includes("://")) return value;
  return value.replace(/(?<=:\/\/).*(?=@)/s, hidden).replace(/(?<=\?).+/s, hidden);
}

/** Whether an option for a secret's file has a value that is not a path. Users paste the secret itself there. */
function isPastedSecret(path: Path, value: unknown): boolean {
  return (
    /(?:key|keys|token|password|secret|identity)File$/i.test(String(path.at(-1))) && !String(value).startsWith("/")
  );
}

/** Returns the value at a path, or undefined if there is none. */
export function valueAt(value: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (current, key) =>
      typeof current === "object" && current !== null ? (current as Record<PropertyKey, unknown>)[key] : undefined,
    value,
  );
}

/** Formats a path as it appears in a file. User-defined map keys, such as label and variable names, are unchanged. */
export function toFilePath(schema: z.core.$ZodType, path: Path, input: unknown): string {
  return toFilePathParts(schema, path, input).join(".").replaceAll(".[", "[");
}

/** Returns the last key of a path with any list indexes that follow it. */
export function leafName(schema: z.core.$ZodType, path: Path, input: unknown): string {
  const names = path.map((part) => typeof part === "string");
  return toFilePathParts(schema, path, input).slice(names.lastIndexOf(true)).join("") || "the spec";
}

function toFilePathParts(schema: z.core.$ZodType, path: Path, input: unknown): string[] {
  return path.map((part, index) => {
    if (typeof part === "number") return `[${part}]`;
    return innerAt(schema, path.slice(0, index), input) instanceof z.ZodRecord ? part : snakeCase(part);
  });
}

/** Formats a value for an error message. Strings other than durations and sizes are quoted, and long values are truncated. */
export function show(value: unknown): string {
  if (value === hidden) return hidden;
  if (typeof value === "string" && (durationPattern.test(value) || sizePattern.test(value))) return value;
  if (typeof value === "object" && value !== null)
    return Array.isArray(value) ? `a list of ${value.length}` : "a section";
  const text = value === undefined ? "nothing" : JSON.stringify(value);
  return text.length > 80 ? `${text.slice(0, 77)}…` : text;
}
