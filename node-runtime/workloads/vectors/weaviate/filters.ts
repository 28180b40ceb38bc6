/**
 * Converts metadata to the terms of one property, and filters to conditions on it. A property per metadata field would need a
 * schema change for every new field, and would fix the field's type.
 */
import { hash } from "node:crypto";
import { visitFields } from "../input/metadata.ts";
import { toSortKey } from "../sort-key.ts";
import { tokenizeQuery } from "../tokenizer.ts";
import type { Bound, FieldCondition, Filter, Scalar } from "../types.ts";
import type { Filters } from "./generated/messages.ts";

/** Every object has this term, and no metadata produces it. */
const anyTerm = "any";

/** The hexadecimal digits of a number's sort key. */
const digits = 16;

function digest(parts: readonly Scalar[]): string {
  return hash("sha256", JSON.stringify(parts), "hex").slice(0, 24);
}

/** Returns the term of all numbers whose sort key starts with these `length` digits. */
function toPrefixTerm(field: string, prefix: bigint, length: number): string {
  return field + prefix.toString(16).padStart(length, "0");
}

/** A number has a term for each prefix of its sort key, so that a range is a short list of terms, as in Lucene's trie fields. */
export function listTerms(metadata: Readonly<Record<string, unknown>>): string[] {
  const terms = new Set([anyTerm]);
  visitFields(metadata, (name, value) => {
    const field = digest([name]);
    terms.add(field);
    if (typeof value === "number") {
      let prefix = toSortKey(value);
      for (let length = digits; length > 0; length -= 1, prefix >>= 4n) terms.add(toPrefixTerm(field, prefix, length));
    } else if (value !== undefined) terms.add(digest([name, value]));
  });
  return [...terms];
}

/** Returns the fewest prefixes that cover exactly the range. */
function listRangeTerms(name: string, bounds: readonly Bound[]): string[] {
  const field = digest([name]);
  // Half-open.
  let start = 0n;
  let end = 1n << 64n;
  for (const { operator, value } of bounds) {
    const key = toSortKey(value) + (operator === ">" || operator === "<=" ? 1n : 0n);
    if (operator.startsWith(">")) start = key > start ? key : start;
    else end = key < end ? key : end;
  }
  const terms: string[] = [];
  for (let length = digits; start < end; length -= 1, start >>= 4n, end >>= 4n) {
    while (start < end && (start % 16n !== 0n || length === 1)) terms.push(toPrefixTerm(field, start++, length));
    while (start < end && end % 16n !== 0n) terms.push(toPrefixTerm(field, --end, length));
  }
  return terms;
}

export function containsAny(property: string, values: readonly string[]): Filters {
  return { operator: "CONTAINS_ANY", target: { property }, value_text_array: { values } };
}

export function encodeId(id: string): string {
  return Buffer.from(id).toString("hex");
}

export function selectIds(ids: readonly string[]): Filters {
  return containsAny("key", ids.map(encodeId));
}

export function allOf(filters: readonly Filters[]): Filters | undefined {
  return filters.length > 1 ? { operator: "AND", filters } : filters[0];
}

function hasAnyTerm(terms: readonly string[]): Filters {
  return terms.length === 0 ? { operator: "NOT", filters: [hasAnyTerm([anyTerm])] } : containsAny("terms", terms);
}

/** Longer words are cut in documents and in queries alike. */
const maxKeywordLength = 128;

export function toKeyword(token: string): string {
  return token.slice(0, maxKeywordLength).toWellFormed();
}

/** Further words hardly narrow the candidates. */
const maxRequiredWords = 16;

/** Selects at least the documents whose content meets the condition. */
function narrowContent(condition: FieldCondition): Filters {
  if (condition.operator !== "text") return hasAnyTerm([anyTerm]);
  const words = tokenizeQuery(condition.text, condition.match).map(toKeyword);
  if (words.length === 0) return hasAnyTerm([]);
  if (condition.match === "any") return containsAny("keywords", words);
  return allOf(words.slice(0, maxRequiredWords).map((word) => containsAny("keywords", [word]))) as Filters;
}

/** The terms cannot express these. So {@link toFilters} matches more documents than such a filter, and they must be checked. */
export const approximateOperators: ReadonlySet<Filter["operator"]> = new Set(["except", "text", "content"]);

export function toFilters(filter: Filter, isNegated = false): Filters {
  switch (filter.operator) {
    case "and":
    case "or": {
      const [first, ...rest] = filter.filters.map((part) => toFilters(part, isNegated));
      if (first !== undefined && rest.length === 0) return first;
      return { operator: filter.operator === "and" ? "AND" : "OR", filters: [first ?? [], rest].flat() };
    }
    case "not":
      return { operator: "NOT", filters: [toFilters(filter.filter, !isNegated)] };
    case "ids":
      return filter.ids.length === 0 ? hasAnyTerm([]) : selectIds(filter.ids);
    case "content":
      return isNegated ? hasAnyTerm([]) : narrowContent(filter.condition);
    case "except":
    case "text":
      return hasAnyTerm(isNegated ? [] : [digest([filter.field])]);
    case "exists":
      return hasAnyTerm([digest([filter.field])]);
    case "in":
      return hasAnyTerm(
        filter.values.map((value) =>
          typeof value === "number"
            ? toPrefixTerm(digest([filter.field]), toSortKey(value), digits)
            : digest([filter.field, value]),
        ),
      );
    case "range":
      return hasAnyTerm(listRangeTerms(filter.field, filter.bounds));
  }
}

export function hasNegation({ operator, filters = [] }: Filters): boolean {
  return operator === "NOT" || filters.some(hasNegation);
}
