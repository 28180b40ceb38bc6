/** Converts metadata to rows of the table `terms`, and filters to SQL conditions on that table. */
import { hash } from "node:crypto";
import { listConditions } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";
import { visitFields } from "../input/metadata.ts";
import { tokenizeQuery } from "../tokenizer.ts";
import type { FieldCondition, Filter, Scalar } from "../types.ts";

type Term = string | number | Uint8Array;

/** SQLite has no booleans, and NULL equals nothing. As blobs, these values equal neither a number nor a string. */
const tags = { true: Uint8Array.of(1), false: Uint8Array.of(2), null: Uint8Array.of(3), nested: Uint8Array.of(4) };

const maxTermLength = 128;

function toTerm(value: Scalar): Term {
  if (typeof value === "number") return value;
  if (typeof value === "string") return value.length <= maxTermLength ? value : hash("sha256", value, "buffer");
  return value === null ? tags.null : value ? tags.true : tags.false;
}

/** Returns a pair for each value. */
export function listTerms(metadata: Readonly<Record<string, unknown>>): [field: Term, value: Term][] {
  const terms: [Term, Term][] = [];
  visitFields(metadata, (field, value) =>
    terms.push([toTerm(field), value === undefined ? tags.nested : toTerm(value)]),
  );
  return terms;
}

/** With more conditions, it is cheaper to read a row's terms once and to check all conditions on each. */
const maxSubqueries = 4;

/** FTS5 counts the matches of all terms before it returns a row, and then visits all terms for each row. */
export const termsPerStatement = 64;

/** Quoting disables FTS5's operators. No term contains a quote. */
export function combine(terms: readonly string[], operator: "AND" | "OR"): string {
  return terms.map((term) => `"${term}"`).join(` ${operator} `);
}

/** Returns a query of the keyword index that finds at least the content that meets the condition, if there is one. */
export function toKeywordQuery(condition: FieldCondition): string | undefined {
  if (condition.operator !== "text") return undefined;
  const terms = tokenizeQuery(condition.text, condition.match);
  if (terms.length === 0 || terms.length > termsPerStatement) return undefined;
  return combine(terms, condition.match === "any" ? "OR" : "AND");
}

export interface Condition {
  readonly sql: string;
  readonly values: readonly Term[];
}

/**
 * @param access `probe` returns a condition on the column `d.key`, which checks each row separately. `set` returns a query
 * for the keys of the matching terms, which are only candidates for a text match. It supports none of `and`, `not` and
 * `except`, and `content` only with a {@link toKeywordQuery}.
 * @param keywords the collection's keyword table, if any of its documents has had content
 */
export function toCondition(
  filter: Filter,
  collection: number,
  access: "probe" | "set",
  keywords: string | undefined,
): Condition {
  const values: Term[] = [];
  const bindTerm = (term: Term): string => {
    values.push(term);
    return "?";
  };
  const bind = (value: Scalar): string => bindTerm(toTerm(value));
  const fields = listConditions(filter).flatMap((condition) => ("field" in condition ? condition.field : []));
  const isOnePass = access === "probe" && fields.length > maxSubqueries;
  const ownTerms = "FROM terms INDEXED BY terms_by_key WHERE key = d.key";
  const select = (test: string): string => {
    if (access === "set") return `SELECT key FROM terms WHERE collection = ${collection} AND ${test}`;
    return isOnePass ? `count(*) FILTER (WHERE ${test})` : `EXISTS (SELECT 1 ${ownTerms} AND ${test})`;
  };
  const evaluate = (part: Filter): string =>
    `(SELECT matches_filter(${bindTerm(JSON.stringify(part))}, metadata, content) FROM documents WHERE key = d.key)`;
  const render = (part: Filter): string => {
    switch (part.operator) {
      case "and":
        return `(${part.filters.map(render).join(" AND ") || "TRUE"})`;
      case "or":
        if (access === "set") return part.filters.map(render).join(" UNION ALL ") || select("FALSE");
        return `(${part.filters.map(render).join(" OR ") || "FALSE"})`;
      case "not":
        return `NOT (${render(part.filter)})`;
      case "ids": {
        const ids = `SELECT value FROM json_each(${bindTerm(JSON.stringify(part.ids))})`;
        const keys = `SELECT key FROM documents WHERE collection = ${collection} AND id IN (${ids})`;
        return access === "set" ? keys : `d.key IN (${keys})`;
      }
      case "except": {
        const field = bind(part.field);
        const excluded = [...part.values.map(bind), bindTerm(tags.null), bindTerm(tags.nested)];
        const hasScalar = select(`field = ${field} AND value NOT IN (${excluded.join(",")})`);
        const isNested = select(`field = ${bind(part.field)} AND value = ${bindTerm(tags.nested)}`);
        // Objects and arrays have the same term.
        const hasObject = `(SELECT has_object(metadata, ${bindTerm(JSON.stringify(part.field))}) FROM documents WHERE key = d.key)`;
        return `(${hasScalar} OR (${isNested} AND ${hasObject}))`;
      }
      case "exists":
        return select(`field = ${bind(part.field)}`);
      case "text": {
        const hasField = select(`field = ${bind(part.field)}`);
        return access === "set" ? hasField : `(${hasField} AND ${evaluate(part)})`;
      }
      case "content": {
        if (keywords === undefined) return select("FALSE");
        const { condition } = part;
        const query = toKeywordQuery(condition);
        if (query === undefined) return evaluate(part);
        const keys = `SELECT rowid FROM ${keywords} WHERE ${keywords} MATCH ${bindTerm(query)}`;
        if (access === "set") return keys;
        const hasWords = `EXISTS (${keys} AND rowid = d.key)`;
        return "match" in condition && condition.match === "phrase" ? `(${hasWords} AND ${evaluate(part)})` : hasWords;
      }
      case "in": {
        // With the plus sign, SQLite reads the row's few values instead of seeking each of the many given ones.
        const column = access === "probe" && part.values.length > 4 ? "+value" : "value";
        return select(`field = ${bind(part.field)} AND ${column} IN (${part.values.map(bind).join(",")})`);
      }
      case "range": {
        const field = bind(part.field);
        const bounds = part.bounds.map(({ operator, value }) => `value ${operator} ${bind(value)}`);
        // SQLite sorts numbers before all strings and blobs.
        return select(`field = ${field} AND ${bounds.join(" AND ")} AND value < ''`);
      }
    }
  };
  const sql = render(filter);
  if (!isOnePass) return { sql, values };
  return { sql: `(SELECT ${sql} ${ownTerms} AND field IN (${[...new Set(fields)].map(bind).join(",")}))`, values };
}
