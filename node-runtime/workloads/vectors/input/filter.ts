/** Parses metadata filters. Anything unclear is an error, because a misread filter could delete the wrong documents. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import { invalidFields } from "../../../http/error-handlers.ts";
import type { Bound, Filter, Scalar } from "../types.ts";
import { describeValue } from "./fields.ts";
import { checkScalar } from "./metadata.ts";

const limits = { conditions: 100, values: 1_000, depth: 8 };

const rangeOperators = new Map<string, Bound["operator"]>([
  ["$gt", ">"],
  ["$gte", ">="],
  ["$lt", "<"],
  ["$lte", "<="],
]);

/**
 * Returns null for a missing or empty filter.
 * @throws ApiProblem
 */
export function parseFilter(value: unknown, part: "body" | "query"): Filter | null {
  if (value === undefined || value === null || (isMap(value) && Object.keys(value).length === 0)) return null;
  return new FilterParser(part).parse(value, "filter", 0);
}

class FilterParser {
  readonly #part: string;
  #conditions = 0;
  #values = 0;

  constructor(part: string) {
    this.#part = part;
  }

  parse(value: unknown, path: string, depth: number): Filter {
    if (!isMap(value)) return this.#fail(path, `must be an object, got ${describeValue(value)}`);
    if (depth > limits.depth) return this.#fail("filter", `must be nested at most ${limits.depth} levels deep`);
    const filters = Object.entries(value).flatMap(([name, operand]): Filter[] => {
      const at = `${path}.${name.slice(0, 64)}`;
      if (name === "$and" || name === "$or") {
        if (!Array.isArray(operand) || operand.length === 0)
          return this.#fail(at, "must be a non-empty array of filters");
        const parts = operand.map((inner, index) => this.parse(inner, `${at}[${index}]`, depth + 1));
        return [{ operator: name === "$and" ? "and" : "or", filters: parts }];
      }
      if (name.startsWith("$")) return this.#fail(at, "is not an operator; filters are combined with $and and $or");
      const field = this.#scalar(name, path) as string;
      return isMap(operand) ? this.#conditionsOf(field, operand, at) : [this.#condition(field, "$eq", operand, at)];
    });
    return filters.length === 0 ? this.#fail(path, "must not be empty") : { operator: "and", filters };
  }

  #conditionsOf(field: string, operators: Record<string, unknown>, path: string): Filter[] {
    const filters: Filter[] = [];
    const bounds: Bound[] = [];
    for (const [name, operand] of Object.entries(operators)) {
      const at = `${path}.${name.slice(0, 64)}`;
      const operator = rangeOperators.get(name);
      if (operator === undefined) filters.push(this.#condition(field, name, operand, at));
      else if (typeof operand === "number") bounds.push({ operator, value: this.#scalar(operand, at) as number });
      else this.#fail(at, `must be a number, got ${describeValue(operand)}; store dates as Unix time`);
    }
    if (bounds.length > 0) filters.push(this.#count({ operator: "range", field, bounds }));
    return filters.length === 0 ? this.#fail(path, "must have an operator") : filters;
  }

  #condition(field: string, operator: string, operand: unknown, path: string): Filter {
    let filter: Filter;
    if (operator === "$eq" || operator === "$ne") {
      filter = { operator: "in", field, values: [this.#scalar(operand, path)] };
    } else if (operator === "$in" || operator === "$nin") {
      if (!Array.isArray(operand)) return this.#fail(path, `must be an array, got ${describeValue(operand)}`);
      if ((this.#values += operand.length) > limits.values) {
        return this.#fail("filter", `must have at most ${limits.values} values in $in and $nin`);
      }
      filter = { operator: "in", field, values: operand.map((item, index) => this.#scalar(item, `${path}[${index}]`)) };
    } else if (operator === "$exists") {
      if (typeof operand !== "boolean") return this.#fail(path, `must be true or false, got ${describeValue(operand)}`);
      filter = { operator: "exists", field };
    } else {
      const known = "$eq, $ne, $in, $nin, $gt, $gte, $lt, $lte or $exists";
      return this.#fail(path, `is not an operator; use ${known}, and write a nested field as "outer.inner"`);
    }
    const isNegated = operator === "$ne" || operator === "$nin" || (operator === "$exists" && operand === false);
    return this.#count(isNegated ? { operator: "not", filter } : filter);
  }

  #scalar(value: unknown, path: string): Scalar {
    if (typeof value === "object" && value !== null) {
      const hint = Array.isArray(value) ? "; use $in to match one of several values" : "";
      return this.#fail(path, `must be a string, a number, a boolean or null, got ${describeValue(value)}${hint}`);
    }
    const fault = checkScalar(value);
    return fault === undefined ? (value as Scalar) : this.#fail(path, fault);
  }

  #count(filter: Filter): Filter {
    this.#conditions += 1;
    return this.#conditions > limits.conditions
      ? this.#fail("filter", `must have at most ${limits.conditions} conditions`)
      : filter;
  }

  #fail(field: string, message: string): never {
    throw invalidFields([{ in: this.#part, field, message }]);
  }
}
