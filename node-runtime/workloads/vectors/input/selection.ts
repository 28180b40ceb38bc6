/** Parses the bodies of requests that update or delete existing documents. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import * as z from "zod";
import type { CurrentDocument } from "../document-store.ts";
import { invalidBody } from "../problems.ts";
import type { Filter } from "../types.ts";
import * as fields from "./fields.ts";
import { parseFilter } from "./filter.ts";
import { contentFieldKey, parseMetadata } from "./metadata.ts";

/** A null filter selects all documents. */
export type Selection = { readonly ids: readonly string[] } | { readonly filter: Filter | null };

export type EditableParts = Pick<CurrentDocument, "content" | "fields">;

export interface Update {
  /** The field of the request that an error names. */
  readonly field: string;
  /** It is called several times for a document, and must not modify it. */
  readonly apply: (document: EditableParts) => EditableParts;
}

export const deleteBody = z.strictObject({
  collection: fields.collectionField,
  ids: z.array(fields.documentId).optional(),
  filter: fields.objectField.optional(),
});

export const updateBody = deleteBody.extend({
  set: fields.objectField.describe("Top-level fields to add or replace").optional(),
  unset: z.array(z.string()).describe("Top-level fields to remove").optional(),
  metadata: fields.objectField.describe("Replaces all fields, instead of `set` and `unset`").optional(),
});

/** The items are checked one at a time, so that the first error ends the work. */
const uncheckedList = (items: string) => z.custom<unknown[]>(Array.isArray, `must be an array of ${items}`).optional();

export const deleteEnvelope = deleteBody.extend({ ids: uncheckedList("IDs") });
export const updateEnvelope = updateBody.extend({ ids: uncheckedList("IDs"), unset: uncheckedList("field names") });

function parseStrings(field: string, items: readonly unknown[], schema: z.ZodType<string>): readonly string[] {
  for (const [at, item] of items.entries()) {
    const [fault] = schema.safeParse(item).error?.issues ?? [];
    if (fault !== undefined) throw invalidBody(`${field}[${at}]`, fault.message);
  }
  return items as readonly string[];
}

/**
 * @param hint how to address all documents
 * @throws ApiProblem
 */
export function parseSelection({ ids, filter }: z.output<typeof deleteEnvelope>, hint: string): Selection {
  if (ids !== undefined && filter !== undefined) throw invalidBody("", "must have either ids or filter, not both");
  if (ids !== undefined) return { ids: parseStrings("ids", ids, fields.documentId) };
  const parsed = parseFilter(filter, "body");
  if (parsed === null) throw invalidBody("filter", `must have a condition if there are no ids; ${hint}`);
  return { filter: parsed };
}

/** @throws ApiProblem */
export function parseUpdate({ set, unset, metadata }: z.output<typeof updateEnvelope>): Update {
  const replaces = metadata !== undefined;
  if (replaces === (set !== undefined || unset !== undefined)) {
    throw invalidBody("", "must have either metadata, or at least one of set and unset");
  }
  const [field, values = {}] = replaces ? ["metadata", metadata] : ["set", set];
  if (!isMap(values)) throw invalidBody(field, `must be an object, got ${fields.describeValue(values)}`);
  const fault = parseMetadata(values);
  if (typeof fault !== "string") throw invalidBody(field + fault.field, fault.message);
  const names = parseStrings("unset", unset ?? [], fields.text);
  const conflict = names.findIndex((name) => Object.hasOwn(values, name));
  if (conflict !== -1) throw invalidBody(`unset[${conflict}]`, "is also in set");
  const removed = new Set(names);
  return {
    field: "set",
    apply: ({ content, fields: current }) => {
      // The content stays, so Qdrant's clients must still find it.
      const kept = Object.entries(current).filter(([name]) =>
        replaces ? name === contentFieldKey : !removed.has(name),
      );
      return { content, fields: { ...Object.fromEntries(kept), ...values } };
    },
  };
}
