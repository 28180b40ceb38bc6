/** Describes the value that an option expects, for error messages. */
import * as z from "zod";
import { durationBounds, durationPattern, formatDuration, parseDuration } from "./duration.ts";
import { sizeBounds, sizePattern } from "./size.ts";
import { rangeOf, typeOf, unwrap } from "./walk.ts";

/**
 * Describes what a field expects: `between 10s and 30m0s`, `one of info, warn`, `an integer at least 1`. Appends `example`
 * unless the description has bounds, choices or its own example.
 */
export function describeExpected(
  field: z.core.$ZodType | undefined,
  issue: z.core.$ZodIssue,
  example?: unknown,
): string {
  if (field === undefined) return issue.message;
  const want = describeRange(field, issue) ?? describeFormat(field, issue);
  const hasExample = rangeOf(field) !== undefined || /^one of |^true or false$|for example/.test(want);
  if (hasExample || example === undefined || unwrap(field) instanceof z.ZodLiteral) return want;
  return `${want}, for example ${formatExample(example)}`;
}

/** Whether the value of a duration or size option has the wrong syntax. */
export function isMalformed(field: z.core.$ZodType, value: unknown): boolean {
  const inner = unwrap(field);
  if (durationBounds.has(inner)) return typeof value !== "string" || !durationPattern.test(value);
  if (sizeBounds.has(inner)) return typeof value !== "string" || !sizePattern.test(value);
  return false;
}

function describeRange(field: z.core.$ZodType, issue: z.core.$ZodIssue): string | undefined {
  const range = rangeOf(field);
  if (range === undefined) return undefined;
  const isDuration = durationBounds.has(unwrap(field));
  const text = (bound: string) => (isDuration ? formatDuration(parseDuration(bound)) : bound);
  const malformed = isMalformed(field, issue.input);
  // Without a hint about units, 30 and 512M would seem to be within the bounds.
  const units = isDuration ? "ms, s, m, h, d or w" : "B, KB, MB, GB, TB, Ki, Mi, Gi or Ti";
  const unit = malformed && /^"?\d/.test(JSON.stringify(issue.input ?? null)) ? ` with a unit (${units})` : "";
  const prefix = malformed || issue.code === "invalid_type" ? `${withArticle(typeOf(field))}${unit} ` : "";
  if (range.min === undefined) return `${prefix}at most ${text(range.max ?? "")}`;
  if (range.max === undefined) return `${prefix}at least ${text(range.min)}`;
  return `${prefix}between ${text(range.min)} and ${text(range.max)}`;
}

function describeFormat(field: z.core.$ZodType, issue: z.core.$ZodIssue): string {
  const inner = unwrap(field);
  const type = typeOf(field);
  if (durationBounds.has(inner)) return "a duration, for example 150ms, 5s or 10m";
  if (sizeBounds.has(inner)) return "a size, for example 512Mi or 50Gi";
  if (inner instanceof z.ZodBoolean) return "true or false";
  if (type.startsWith("one of") || inner instanceof z.ZodLiteral) return type;
  if (inner instanceof z.ZodUnion && !(inner instanceof z.ZodDiscriminatedUnion)) {
    // The union's custom message, if any, is more helpful than that of one branch.
    const customMessage = inner.def.error === undefined ? undefined : inner.safeParse(null).error?.issues[0]?.message;
    return customMessage ?? `one of ${type.replaceAll(" or ", ", ")}`;
  }
  if (issue.code === "invalid_type" && inner instanceof z.ZodString) return describeString(inner, issue.input);
  if (issue.code === "invalid_format") return issue.format === "regex" ? issue.message : `a valid ${issue.format}`;
  if (issue.code === "custom") return issue.message;
  const noun = withArticle(type);
  if (issue.code === "too_small") return `${noun} with at least ${formatCount(issue.minimum, issue.origin)}`;
  if (issue.code === "too_big") return `${noun} with at most ${formatCount(issue.maximum, issue.origin)}`;
  return noun;
}

/** Numbers are not coerced to strings, because parsing may have changed them: 007, 1.10 and twenty-digit IDs. */
function describeString(field: z.ZodString, value: unknown): string {
  const isScalar = typeof value === "number" || typeof value === "boolean";
  if (isScalar && field.safeParse(String(value)).success) return "a string: put it in quotes";
  const form = field.safeParse("\0").error?.issues.find(({ code }) => code === "invalid_format");
  return form?.message ?? "a string";
}

function formatCount(amount: number | bigint, origin: string): string {
  return `${String(amount)} ${origin === "string" ? "character" : "item"}${amount === 1 ? "" : "s"}`;
}

function withArticle(noun: string): string {
  return /^[aeio]/.test(noun) ? `an ${noun}` : `a ${noun}`;
}

/** Quotes the example if YAML could parse it as a different type. */
function formatExample(example: unknown): string {
  return typeof example === "string" && /^[A-Za-z/][\w./:-]*$/.test(example) ? example : JSON.stringify(example);
}
