/** Evaluates a filter on one document, for decisions that must not depend on the search index. */
import { fromDateField } from "@quorumkit/schema/internal/workloads/vectors/dates.ts";
import { visitFields } from "./input/metadata.ts";
import { readContent, type StoredDocument } from "./layout.ts";
import { createContentTest } from "./tokenizer.ts";
import type { Bound, FieldCondition, Filter, Scalar } from "./types.ts";

/** How many of a field's values must meet a condition. The engines use `some`. */
type Quantifier = "some" | "every";

/** The filter of an API key needs neither the ID nor the content. */
export function matchesFilter(
  filter: Filter | null,
  metadata: object,
  quantifier: Quantifier,
  id = "",
  content: StoredDocument["content"] = null,
): boolean {
  if (filter === null) return true;
  const fields = new Map<string, Scalar[]>();
  visitFields(metadata, (field, value) => {
    const values = fields.get(field) ?? [];
    if (value !== undefined) values.push(value);
    fields.set(field, values);
  });
  return evaluate(filter, { id, content, metadata, fields }, quantifier);
}

/** Whether a field is an object, or an array that contains one. */
export function hasObject(metadata: object, field: string): boolean {
  let found = false;
  visitFields(metadata, (name, _value, nested) => {
    found ||= name === field && nested !== undefined && !Array.isArray(nested);
  });
  return found;
}

interface Subject {
  readonly id: string;
  readonly content: StoredDocument["content"];
  readonly metadata: object;
  readonly fields: ReadonlyMap<string, readonly Scalar[]>;
}

function evaluate(filter: Filter, subject: Subject, quantifier: Quantifier): boolean {
  const test = (field: string, isMet: (value: Scalar) => boolean): boolean => {
    const values = subject.fields.get(field) ?? [];
    return values.length > 0 && values[quantifier](isMet);
  };
  switch (filter.operator) {
    case "and":
      return filter.filters.every((part) => evaluate(part, subject, quantifier));
    case "or":
      return filter.filters.some((part) => evaluate(part, subject, quantifier));
    case "not":
      return !evaluate(filter.filter, subject, "some");
    case "ids":
      return filter.ids.includes(subject.id);
    case "exists":
      return subject.fields.has(filter.field);
    case "in":
      return test(filter.field, (value) => filter.values.includes(value));
    case "except":
      return (
        test(filter.field, (value) => value !== null && !filter.values.includes(value)) ||
        hasObject(subject.metadata, filter.field)
      );
    case "text":
      return test(filter.field, (value) => typeof value === "string" && getTextTest(filter)(value));
    case "content": {
      const { condition } = filter;
      const content = readContent(subject.content);
      // A range of dates names a field that is derived from the one with the string.
      return content !== null && matchesFilter(condition, { [fromDateField(condition.field)]: content }, quantifier);
    }
    case "range":
      return test(
        filter.field,
        (value) => typeof value === "number" && filter.bounds.every((bound) => isWithin(value, bound)),
      );
  }
}

const textTests = new WeakMap<FieldCondition, (text: string) => boolean>();

function getTextTest(condition: FieldCondition & { operator: "text" }): (text: string) => boolean {
  const test = textTests.get(condition) ?? createContentTest(condition.text, condition.match);
  textTests.set(condition, test);
  return test;
}

function isWithin(value: number, { operator, value: limit }: Bound): boolean {
  if (value === limit) return operator.endsWith("=");
  return operator.startsWith("<") ? value < limit : value > limit;
}
