/** Parses metadata filters, of requests and of API keys. Anything unclear is an error, because a misread filter could delete the wrong documents. */
import { isMap } from "../../kit/maps.ts";
import { parseDate, toDateField, toIntegerTerm } from "./dates.ts";

export type Scalar = string | number | boolean | null;

/** Which texts match: those with any word of the query, with all of them, or with them in a row. */
export type KeywordMatch = "any" | "all" | "phrase";

/** A validated metadata filter. A condition on a field matches if any of the field's values does. */
export type Filter =
  | { readonly operator: "and" | "or"; readonly filters: readonly Filter[] }
  | { readonly operator: "not"; readonly filter: Filter }
  | FieldCondition
  /** Applies a condition to the document's content, whatever field it names. */
  | { readonly operator: "content"; readonly condition: FieldCondition }
  | { readonly operator: "ids"; readonly ids: readonly string[] };

export type FieldCondition =
  | { readonly operator: "exists"; readonly field: string }
  | { readonly operator: "in"; readonly field: string; readonly values: readonly Scalar[] }
  /** The field has a value that is neither null nor one of these. No index has this, so it takes longer. */
  | { readonly operator: "except"; readonly field: string; readonly values: readonly Scalar[] }
  | { readonly operator: "range"; readonly field: string; readonly bounds: readonly Bound[] }
  /** Only the content has an index for this. */
  | { readonly operator: "text"; readonly field: string; readonly text: string; readonly match: KeywordMatch };

export type FilterCondition = Exclude<Filter, { operator: "and" | "or" | "not" }>;

/** Null stands for no condition. */
export function allOf(parts: readonly (Filter | null)[]): Filter | null {
  const filters = parts.filter((part) => part !== null);
  return filters.length > 1 ? { operator: "and", filters } : (filters[0] ?? null);
}

export function listConditions(filter: Filter | null): FilterCondition[] {
  if (filter === null) return [];
  if ("filters" in filter) return filter.filters.flatMap(listConditions);
  return filter.operator === "not" ? listConditions(filter.filter) : [filter];
}

/** Replaces each condition on a field. */
export function mapConditions(filter: Filter, convert: (condition: FieldCondition) => Filter): Filter {
  if ("filters" in filter) return { ...filter, filters: filter.filters.map((part) => mapConditions(part, convert)) };
  if (filter.operator === "not") return { operator: "not", filter: mapConditions(filter.filter, convert) };
  return "field" in filter ? convert(filter) : filter;
}

/** Splits values into those that are indexed under the field, and the integers beyond 2^53, which have a field of their own. */
export function toValueLists(
  field: string,
  values: readonly (Scalar | bigint)[],
): { field: string; values: Scalar[] }[] {
  const terms = values.filter((value) => typeof value === "bigint").map((value) => toIntegerTerm(field, value));
  const long = terms.slice(0, 1).map(([name]) => ({ field: name, values: terms.map(([, digits]) => digits) }));
  return [{ field, values: values.filter((value) => typeof value !== "bigint") }, ...long];
}

export function hasAnyValue(field: string, values: readonly (Scalar | bigint)[]): Filter {
  const filters = toValueLists(field, values).map((list): Filter => ({ operator: "in", ...list }));
  return filters.length === 1 ? (filters[0] as Filter) : { operator: "or", filters };
}

/** Counts the values and IDs that a filter lists. */
export function countValues(filter: Filter | null): number {
  const conditions = listConditions(filter).map((each) => (each.operator === "content" ? each.condition : each));
  return conditions.reduce(
    (sum, each) => sum + ("values" in each ? each.values : "ids" in each ? each.ids : []).length,
    0,
  );
}

export interface Bound {
  readonly operator: "<" | "<=" | ">" | ">=";
  readonly value: number;
}

export class FilterError extends Error {
  /** A dotted path that starts with `filter`. */
  readonly field: string;

  constructor(field: string, message: string) {
    super(message);
    this.field = field;
  }
}

export const filterLimits = { conditions: 100, values: 1_000, depth: 8, textLength: 4_096 };

const textOperators = new Map<string, KeywordMatch>([
  ["$text", "all"],
  ["$text_any", "any"],
  ["$phrase", "phrase"],
]);

const rangeOperators = new Map<string, Bound["operator"]>([
  ["$gt", ">"],
  ["$gte", ">="],
  ["$lt", "<"],
  ["$lte", "<="],
]);

export function describeValue(value: unknown): string {
  if (value === undefined) return "nothing";
  if (typeof value === "string") return "a string";
  if (typeof value === "bigint") return String(value);
  return Array.isArray(value) ? "an array" : isMap(value) ? "an object" : JSON.stringify(value);
}

/** Returns why a string or number cannot be stored or compared exactly, or undefined if it can. */
export function checkScalar(value: unknown): string | undefined {
  if (typeof value === "string" && /\p{Surrogate}/u.test(value)) return "must not contain a lone surrogate";
  const isNumber = typeof value === "number" || typeof value === "bigint";
  if (!isNumber || Math.abs(Number(value)) <= Number.MAX_SAFE_INTEGER) return undefined;
  // Parsing has already rounded it, so two different 64-bit IDs would compare as equal.
  return "is outside the range of exact integers (±2^53); send it as a string";
}

/** @throws FilterError, also for an empty filter */
export function compileFilter(value: unknown): Filter {
  return new FilterParser().parse(value, "filter", 0);
}

/**
 * Like {@link compileFilter}, but rejects null and text matches. Pulumi omits null values, which would widen the filter, and
 * access must not depend on the tokenizer.
 * @throws FilterError
 */
export function compileKeyFilter(value: unknown): Filter {
  return new FilterParser(true).parse(value, "filter", 0);
}

class FilterParser {
  readonly #isOfKey: boolean;
  #conditions = 0;
  #values = 0;

  constructor(isOfKey = false) {
    this.#isOfKey = isOfKey;
  }

  parse(value: unknown, path: string, depth: number): Filter {
    if (!isMap(value)) return this.#fail(path, `must be an object, got ${describeValue(value)}`);
    if (depth > filterLimits.depth)
      return this.#fail("filter", `must be nested at most ${filterLimits.depth} levels deep`);
    const filters = Object.entries(value).flatMap(([name, operand]): Filter[] => {
      const at = `${path}.${name.slice(0, 64)}`;
      if (name === "$and" || name === "$or") {
        if (!Array.isArray(operand) || operand.length === 0)
          return this.#fail(at, "must be a non-empty array of filters");
        const parts = operand.map((inner, index) => this.parse(inner, `${at}[${index}]`, depth + 1));
        return [{ operator: name === "$and" ? "and" : "or", filters: parts }];
      }
      if (name === "$content" && !this.#isOfKey) {
        const filters = this.#conditionsOf("content", isMap(operand) ? operand : { $eq: operand }, at);
        return filters.map((filter) => mapConditions(filter, (condition) => ({ operator: "content", condition })));
      }
      if (name.startsWith("$")) return this.#fail(at, "is not an operator; filters are combined with $and and $or");
      const field = this.#scalar(name, path) as string;
      return isMap(operand) ? this.#conditionsOf(field, operand, at) : [this.#condition(field, "$eq", operand, at)];
    });
    return filters.length === 0 ? this.#fail(path, "must not be empty") : { operator: "and", filters };
  }

  #conditionsOf(field: string, operators: Record<string, unknown>, path: string): Filter[] {
    const filters: Filter[] = [];
    const numbers: Bound[] = [];
    const dates: Bound[] = [];
    for (const [name, operand] of Object.entries(operators)) {
      const at = `${path}.${name.slice(0, 64)}`;
      const operator = rangeOperators.get(name);
      if (operator === undefined) filters.push(this.#condition(field, name, operand, at));
      else if (Number.isFinite(operand) || typeof operand === "bigint")
        numbers.push({ operator, value: Number(operand) });
      else dates.push({ operator, value: this.#date(operand, at) });
    }
    if (numbers.length > 0 && dates.length > 0) return this.#fail(path, "must not mix numbers and dates in one range");
    if (numbers.length > 0) filters.push(this.#count({ operator: "range", field, bounds: numbers }));
    if (dates.length > 0) filters.push(this.#count({ operator: "range", field: toDateField(field), bounds: dates }));
    return filters.length === 0 ? this.#fail(path, "must have an operator") : filters;
  }

  #condition(field: string, operator: string, operand: unknown, path: string): Filter {
    const match = textOperators.get(operator);
    let filter: Filter;
    if (operator === "$eq" || operator === "$ne") {
      filter = { operator: "in", field, values: [this.#scalar(operand, path)] };
    } else if (operator === "$in" || operator === "$nin") {
      if (!Array.isArray(operand)) return this.#fail(path, `must be an array, got ${describeValue(operand)}`);
      if ((this.#values += operand.length) > filterLimits.values) {
        return this.#fail("filter", `must have at most ${filterLimits.values} values in $in and $nin`);
      }
      filter = { operator: "in", field, values: operand.map((item, index) => this.#scalar(item, `${path}[${index}]`)) };
    } else if (operator === "$exists") {
      if (typeof operand !== "boolean") return this.#fail(path, `must be true or false, got ${describeValue(operand)}`);
      filter = { operator: "exists", field };
    } else if (match !== undefined) {
      if (this.#isOfKey) return this.#fail(path, "is not allowed in the filter of an API key");
      if (typeof operand !== "string" || operand.length > filterLimits.textLength)
        return this.#fail(path, `must be a string of at most ${filterLimits.textLength} characters`);
      filter = { operator: "text", field, text: operand, match };
    } else {
      const known = "$eq, $ne, $in, $nin, $gt, $gte, $lt, $lte, $exists, $text, $text_any or $phrase";
      return this.#fail(path, `is not an operator; use ${known}, and write a nested field as "outer.inner"`);
    }
    const isNegated = operator === "$ne" || operator === "$nin" || (operator === "$exists" && operand === false);
    return this.#count(isNegated ? { operator: "not", filter } : filter);
  }

  #date(value: unknown, path: string): number {
    const isString = typeof value === "string";
    const given = isString ? JSON.stringify(value.slice(0, 64)) : describeValue(value);
    const expected = "a number or a valid ISO 8601 date, such as 2026-01-31 or 2026-01-31T08:00:00+01:00";
    return (isString ? parseDate(value) : undefined) ?? this.#fail(path, `must be ${expected}, got ${given}`);
  }

  #scalar(value: unknown, path: string): Scalar {
    if (value === null && this.#isOfKey) return this.#fail(path, "must not be null; use $exists");
    if (value === undefined || (typeof value === "object" && value !== null)) {
      const hint = Array.isArray(value) ? "; use $in to match one of several values" : "";
      return this.#fail(path, `must be a string, a number, a boolean or null, got ${describeValue(value)}${hint}`);
    }
    const fault = checkScalar(value);
    return fault === undefined ? (value as Scalar) : this.#fail(path, fault);
  }

  #count(filter: Filter): Filter {
    this.#conditions += 1;
    return this.#conditions > filterLimits.conditions
      ? this.#fail("filter", `must have at most ${filterLimits.conditions} conditions`)
      : filter;
  }

  #fail(field: string, message: string): never {
    throw new FilterError(field, message);
  }
}
