/** Parses the bodies of requests that update or delete existing documents. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import * as z from "zod";
import { invalidBody } from "../problems.ts";
import type { Filter } from "../types.ts";
import * as fields from "./fields.ts";
import { parseFilter } from "./filter.ts";
import { parseMetadata } from "./metadata.ts";

export type Selection = { readonly ids: readonly string[] } | { readonly filter: Filter };

/** It applies to the top-level fields. */
export interface MetadataUpdate {
  /** Whether all existing fields are removed. */
  readonly replaces: boolean;
  readonly set: Readonly<Record<string, unknown>>;
  readonly unset: ReadonlySet<string>;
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
export function parseUpdate({ set, unset, metadata }: z.output<typeof updateEnvelope>): MetadataUpdate {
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
  return { replaces, set: values, unset: new Set(names) };
}
