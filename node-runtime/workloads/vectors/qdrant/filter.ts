/** Translates Qdrant's filters. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import { isDateField, parseDate, toDateField } from "@quorumkit/schema/internal/workloads/vectors/dates.ts";
import {
  allOf,
  checkScalar,
  filterLimits,
  listConditions,
} from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import { invalidBody } from "../problems.ts";
import type { Bound, Filter, Scalar } from "../types.ts";
import { maxIds, parseIds } from "./ids.ts";
import { describeUnsupported, quote } from "./input.ts";
import { parsePath } from "./paths.ts";
import { textFields } from "./payload.ts";

const unsupportedFields = new Map([
  ...["geo_bounding_box", "geo_radius", "geo_polygon"].map((name) => [name, "geo filters"] as const),
  ...["text", "text_any", "phrase", "prefix", "substring"].map(
    (name) => [name, "text matches in filters; search by keyword with POST /api/v1/search"] as const,
  ),
  ...["min_should", "nested", "values_count", "has_vector", "slice"].map(
    (name) => [name, `${name} in filters`] as const,
  ),
]);

const rangeOperators = { gt: ">", gte: ">=", lt: "<", lte: "<=" } as const;

const not = (filter: Filter): Filter => ({ operator: "not", filter });

/**
 * Returns null for a filter without conditions.
 * @throws ApiProblem
 */
export function parseFilter(value: unknown): Filter | null {
  const path = "filter";
  const filter = value === undefined || value === null ? null : parseClauses(value, path, 0);
  const conditions = listConditions(filter);
  const values = conditions.reduce((sum, each) => sum + ("values" in each ? each.values.length : 0), 0);
  const ids = conditions.reduce((sum, each) => sum + ("ids" in each ? each.ids.length : 0), 0);
  if (conditions.length > filterLimits.conditions || values > filterLimits.values) {
    throw invalidBody(
      path,
      `must have at most ${filterLimits.conditions} conditions and ${filterLimits.values} values`,
    );
  }
  // A UUID can stand for two IDs.
  if (ids > 2 * maxIds) throw invalidBody(path, `must have at most ${maxIds} IDs`);
  return filter;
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
  if (depth > filterLimits.depth) throw invalidBody(path, `is nested more than ${filterLimits.depth} levels deep`);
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
  if (!textFields.includes(field)) return field;
  throw invalidBody(
    path,
    describeUnsupported(`filters on the text field ${field}; search by keyword with POST /api/v1/search`),
  );
}

function parseMatch(field: string, value: unknown, path: string): Filter {
  const [name, operand] = readOnly(readFields(value, path, ["value", "any", "except"]), path);
  const at = `${path}.${name}`;
  const values = (name === "value" ? [operand] : readList(operand, at)).map((item) => {
    const isValid = typeof item === "string" || typeof item === "boolean" || Number.isInteger(item);
    const fault =
      checkScalar(item) ?? (isValid ? undefined : `must be a string, an integer or a boolean, got ${quote(item)}`);
    if (fault !== undefined) throw invalidBody(at, fault);
    return item as Scalar;
  });
  return name === "except" ? { operator: "except", field, values } : { operator: "in", field, values };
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
