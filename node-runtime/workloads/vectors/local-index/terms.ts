/** Converts metadata to rows of the table `terms`, and filters to SQL conditions on that table. */
import { hash } from "node:crypto";
import { visitFields } from "../input/metadata.ts";
import type { Filter, Scalar } from "../types.ts";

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

export interface Condition {
  readonly sql: string;
  readonly values: readonly Term[];
}

/**
 * Returns a condition on the column `d.key`.
 * @param access `probe` checks each row separately, which suits few rows. `set` first collects all matching keys.
 */
export function toCondition(filter: Filter | null, collection: number, access: "probe" | "set"): Condition {
  const values: Term[] = [];
  const bind = (value: Scalar): string => {
    values.push(toTerm(value));
    return "?";
  };
  const select = (test: string): string =>
    access === "probe"
      ? `EXISTS (SELECT 1 FROM terms INDEXED BY terms_by_key WHERE key = d.key AND ${test})`
      : `d.key IN (SELECT key FROM terms WHERE collection = ${collection} AND ${test})`;
  const render = (part: Filter): string => {
    switch (part.operator) {
      case "and":
        return `(${part.filters.map(render).join(" AND ") || "TRUE"})`;
      case "or":
        return `(${part.filters.map(render).join(" OR ") || "FALSE"})`;
      case "not":
        return `NOT (${render(part.filter)})`;
      case "exists":
        return select(`field = ${bind(part.field)}`);
      case "in":
        return select(`field = ${bind(part.field)} AND value IN (${part.values.map(bind).join(",")})`);
      case "range": {
        const field = bind(part.field);
        const bounds = part.bounds.map(({ operator, value }) => `value ${operator} ${bind(value)}`);
        // SQLite sorts numbers before all strings and blobs.
        return select(`field = ${field} AND ${bounds.join(" AND ")} AND value < ''`);
      }
    }
  };
  return { sql: filter === null ? "TRUE" : render(filter), values };
}
