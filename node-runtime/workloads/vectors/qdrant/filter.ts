/** Translates Qdrant's filters. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import {
  fromDateField,
  isDateField,
  parseDate,
  toDateField,
} from "@quorumkit/schema/internal/workloads/vectors/dates.ts";
import {
  allOf,
  checkScalar,
  countValues,
  filterLimits,
  hasAnyValue,
  listConditions,
  mapConditions,
} from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import { invalidBody } from "../problems.ts";
import type { Bound, FieldCondition, Filter, KeywordMatch, Scalar } from "../types.ts";
import { parseIds } from "./ids.ts";
import { describeUnsupported, quote } from "./input.ts";
import { parsePath } from "./paths.ts";
import { showsContentIn, textFields } from "./payload.ts";

const unsupportedFields = new Map([
  ...["geo_bounding_box", "geo_radius", "geo_polygon"].map((name) => [name, "geo filters"] as const),
  ...["min_should", "nested", "values_count", "has_vector", "slice", "prefix", "substring"].map(
    (name) => [name, `${name} in filters`] as const,
  ),
]);

/** Qdrant has no limits. With these, a filter fits into one statement of SQLite. */
const limits = { conditions: 500, values: 20_000, depth: 16 };

const textMatches = new Map<string, KeywordMatch>([
  ["text", "all"],
  ["text_any", "any"],
  ["phrase", "phrase"],
]);

const rangeOperators = { gt: ">", gte: ">=", lt: "<", lte: "<=" } as const;

const not = (filter: Filter): Filter => ({ operator: "not", filter });

/**
 * Returns null for a filter without conditions.
 * @throws ApiProblem
 */
export function parseFilter(value: unknown): Filter | null {
  const parsed = value === undefined || value === null ? null : parseClauses(value, "filter", 0);
  const filter = parsed && mapConditions(parsed, includeContent);
  checkFilterSize(filter);
  return filter;
}

/** @throws ApiProblem */
export function checkFilterSize(filter: Filter | null): void {
  if (listConditions(filter).length <= limits.conditions && countValues(filter) <= limits.values) return;
  throw invalidBody("filter", `must have at most ${limits.conditions} conditions, and ${limits.values} values and IDs`);
}

/** A text field of a payload is in either the metadata or the content. */
function includeContent(condition: FieldCondition): Filter {
  const field = fromDateField(condition.field);
  if (!textFields.includes(field)) return condition;
  const inContent: Filter = { operator: "and", filters: [showsContentIn(field), { operator: "content", condition }] };
  return { operator: "or", filters: [condition, inContent] };
}

/** Returns the fields that are not null. */
function readFields(value: unknown, path: string, known: readonly string[]): Partial<Record<string, unknown>> {
  if (!isMap(value)) throw invalidBody(path, `must be an object, got ${quote(value)}`);
  const entries = Object.entries(value).filter(([, item]) => item !== null);
  const [name] = entries.find(([each]) => !known.includes(each)) ?? [];
  if (name === undefined) return Object.fromEntries(entries);
  const feature = unsupportedFields.get(name);
  const message = feature === undefined ? `is not one of ${known.join(", ")}` : describeUnsupported(feature);
  throw invalidBody(`${path}.${name.slice(0, 64)}`, message);
}

function parseClauses(value: unknown, path: string, depth: number): Filter | null {
  if (depth > limits.depth) throw invalidBody(path, `is nested more than ${limits.depth} levels deep`);
  const clauses = readFields(value, path, ["must", "should", "must_not"]);
  const read = (name: string): Filter[] =>
    [clauses[name] ?? []].flat().map((item, at) => parseCondition(item, `${path}.${name}[${at}]`, depth));
  const excluded = anyOf(read("must_not"));
  return allOf([...read("must"), anyOf(read("should")), excluded && not(excluded)]);
}

/** Haystack sends a condition for each value of `in`, so those on one field become one. */
function anyOf(parts: readonly Filter[]): Filter | null {
  const matches = parts.filter((part) => part.operator === "in");
  const filters: Filter[] = parts.filter((part) => part.operator !== "in");
  for (const [field, group] of Map.groupBy(matches, (part) => part.field)) {
    filters.push({ operator: "in", field, values: group.flatMap(({ values }) => values) });
  }
  return filters.length > 1 ? { operator: "or", filters } : (filters[0] ?? null);
}

function parseCondition(value: unknown, path: string, depth: number): Filter {
  if (isMap(value) && "key" in value) return parseFieldCondition(value, path);
  const name = ["has_id", "is_empty", "is_null"].find((each) => isMap(value) && each in value);
  if (name === undefined) return parseClauses(value, path, depth + 1) ?? not({ operator: "ids", ids: [] });
  const operand = readFields(value, path, [name])[name];
  const at = `${path}.${name}`;
  if (name === "has_id") return { operator: "ids", ids: parseIds(at, readList(operand, at)).flat() };
  return testPresence(name, parseKey(readFields(operand, at, ["key"])["key"], `${at}.key`));
}

function testPresence(name: string, field: string): Filter {
  return name === "is_null"
    ? { operator: "in", field, values: [null] }
    : not({ operator: "except", field, values: [] });
}

function parseFieldCondition(value: unknown, path: string): Filter {
  const { key, ...tests } = readFields(value, path, ["key", "match", "range", "is_empty", "is_null"]);
  const field = parseKey(key, `${path}.key`);
  const [name, operand] = readOnly(tests, path);
  const at = `${path}.${name}`;
  if (name === "match") return parseMatch(field, operand, at);
  if (name === "range") return parseRange(field, operand, at);
  if (typeof operand !== "boolean") throw invalidBody(at, `must be true or false, got ${quote(operand)}`);
  return operand ? testPresence(name, field) : not(testPresence(name, field));
}

function parseKey(value: unknown, path: string): string {
  const field = parsePath(path, value)
    .filter((step) => step !== null)
    .join(".");
  if (isDateField(field)) throw invalidBody(path, "is reserved");
  return field;
}

/** Parses the key of `group_by` or `order_by`. */
export function parseMetadataKey(value: unknown, path: string): string {
  const field = parseKey(value, path);
  if (textFields.includes(field)) throw invalidBody(path, describeUnsupported(`the text field ${field} here`));
  return field;
}

function parseMatch(field: string, value: unknown, path: string): Filter {
  const [name, operand] = readOnly(readFields(value, path, ["value", "any", "except", ...textMatches.keys()]), path);
  const at = `${path}.${name}`;
  const match = textMatches.get(name);
  if (match !== undefined) {
    if (typeof operand === "string" && operand.length <= filterLimits.textLength)
      return { operator: "text", field, text: operand, match };
    throw invalidBody(at, `must be a string of at most ${filterLimits.textLength} characters`);
  }
  const items = name === "value" ? [operand] : readList(operand, at);
  const values = items.map((item) => {
    if (typeof item === "bigint" && name !== "except") return item;
    const isValid = typeof item === "string" || typeof item === "boolean" || Number.isInteger(item);
    const fault =
      checkScalar(item) ?? (isValid ? undefined : `must be a string, an integer or a boolean, got ${quote(item)}`);
    if (fault !== undefined) throw invalidBody(at, fault);
    return item as Scalar;
  });
  return name === "except" ? { operator: "except", field, values: values as Scalar[] } : hasAnyValue(field, values);
}

function parseRange(field: string, value: unknown, path: string): Filter {
  const given = Object.entries(readFields(value, path, Object.keys(rangeOperators)));
  const hasDates = typeof given[0]?.[1] === "string";
  const bounds = given.map(([name, limit]): Bound => {
    const number = typeof limit === "bigint" ? Number(limit) : limit;
    const parsed = hasDates ? (typeof limit === "string" ? parseDate(limit) : undefined) : number;
    if (typeof parsed === "number")
      return { operator: rangeOperators[name as keyof typeof rangeOperators], value: parsed };
    throw invalidBody(`${path}.${name}`, `must be ${hasDates ? "an RFC 3339 date" : "a number"}, got ${quote(limit)}`);
  });
  if (bounds.length === 0) bounds.push({ operator: ">=", value: -Number.MAX_VALUE });
  return { operator: "range", field: hasDates ? toDateField(field) : field, bounds };
}

function readList(value: unknown, path: string): unknown[] {
  if (!Array.isArray(value)) throw invalidBody(path, `must be an array, got ${quote(value)}`);
  return value;
}

function readOnly(fields: object, path: string): [name: string, value: unknown] {
  const [first, second] = Object.entries(fields);
  if (first === undefined || second !== undefined) throw invalidBody(path, "must have exactly one condition");
  return first;
}
