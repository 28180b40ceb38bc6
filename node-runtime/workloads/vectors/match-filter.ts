/** Evaluates a filter on one document, for decisions that must not depend on the search index. */
import { visitFields } from "./input/metadata.ts";
import type { Bound, Filter, Scalar } from "./types.ts";

/** How many of a field's values must meet a condition. The engines use `some`. */
type Quantifier = "some" | "every";

export function matchesFilter(filter: Filter | null, metadata: object, quantifier: Quantifier): boolean {
  if (filter === null) return true;
  const fields = new Map<string, Scalar[]>();
  visitFields(metadata, (field, value) => {
    const values = fields.get(field) ?? [];
    if (value !== undefined) values.push(value);
    fields.set(field, values);
  });
  return evaluate(filter, fields, quantifier);
}

function evaluate(filter: Filter, fields: ReadonlyMap<string, readonly Scalar[]>, quantifier: Quantifier): boolean {
  const test = (field: string, isMet: (value: Scalar) => boolean): boolean => {
    const values = fields.get(field) ?? [];
    return values.length > 0 && values[quantifier](isMet);
  };
  switch (filter.operator) {
    case "and":
      return filter.filters.every((part) => evaluate(part, fields, quantifier));
    case "or":
      return filter.filters.some((part) => evaluate(part, fields, quantifier));
    case "not":
      return !evaluate(filter.filter, fields, "some");
    case "exists":
      return fields.has(filter.field);
    case "in":
      return test(filter.field, (value) => filter.values.includes(value));
    case "range":
      return test(
        filter.field,
        (value) => typeof value === "number" && filter.bounds.every((bound) => isWithin(value, bound)),
      );
  }
}

function isWithin(value: number, { operator, value: limit }: Bound): boolean {
  if (value === limit) return operator.endsWith("=");
  return operator.startsWith("<") ? value < limit : value > limit;
}
