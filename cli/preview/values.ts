/** Describes an option's change entry by entry, without secrets, and in a form that is identical for all nodes. Pure. */
import {
  camelCase,
  canonicalJson,
  type ClusterSpec,
  findDetails,
  hidden,
  isMap,
  listOptions,
  nodeConfigSchema,
  type OptionNode,
  schemaAt,
  snakeCase,
  toWire,
  typeOf,
  valueAt,
} from "@quorumkit/schema";
import { isEqual } from "@quorumkit/schema/internal/kit/changes.ts";
import { isSame, listUncovered } from "@quorumkit/schema/internal/kit/covers.ts";
import { diffEntries, getEntryName, toList } from "@quorumkit/schema/internal/kit/entries.ts";
import { unionBranch, unwrap } from "@quorumkit/schema/internal/kit/walk.ts";
import { unknownValue } from "@quorumkit/components/internal/provider/core/values.ts";
import type { OptionChange } from "./report.ts";

type Row = Pick<OptionChange, "option" | "before" | "after">;
type Schema = OptionNode["schema"] | undefined;

/** A longer list of strings shows only the items that differ. */
const maxListLength = 80;

/** Formats values in file format as JSON. A changed field of a list entry has its own row: `cluster.peers.eu-2.port`. */
export function describeChange(option: string, before: unknown, after: unknown): Row[] {
  const rows = compare(findSchema(option), option, before, after);
  if (rows.length > 0) return rows;
  const isReordered = toList(after).length > 1;
  if (isReordered) return [{ option, before: "(the same entries)", after: "(in a different order)" }];
  return [{ option, before: formatEmpty(before), after: formatEmpty(after) }];
}

/** Describes a list that the node's resource hides because it has secrets. Undefined for any other option. */
export function describeSecretList(option: string, specs: readonly ClusterSpec[] | undefined): Row[] | undefined {
  const schema = findSchema(option);
  if (schema === undefined || typeOf(schema) !== "list of section") return undefined;
  if (!listOptions(schema).some(({ details }) => details.secret === true)) return undefined;
  if (specs === undefined) return [{ option, before: "(not compared)", after: "(changed)" }];
  const [before, after] = specs.map((spec) => toWire(schema, valueAt(spec, option.split(".").map(camelCase))));
  const rows = compare(schema, option, before, after);
  return rows.length > 0 ? rows : [{ option, before: "(the same entries)", after: "(with a new secret or order)" }];
}

function findSchema(option: string): Schema {
  return schemaAt(nodeConfigSchema, option.split(".").map(camelCase));
}

function compare(schema: Schema, option: string, before: unknown, after: unknown): Row[] {
  if (isEqual(before, after)) return [];
  const isSecret = schema !== undefined && findDetails(schema)?.secret === true;
  const whole = { option, before: formatValue(before, isSecret), after: formatValue(after, isSecret) };
  if (schema === undefined || isSecret || [before, after].includes(unknownValue)) return [whole];
  const type = typeOf(schema);
  if (type === "list of section") return compareEntries(schema, option, before, after);
  if (type === "section" || type.startsWith("map of ")) return compareFields(schema, option, before, after);
  const isLong = Math.max(whole.before.length, whole.after.length) > maxListLength;
  if (!type.startsWith("list of ") || !isLong) return [whole];
  const old = toList<string>(before);
  const now = toList<string>(after);
  return describeItems(option, listUncovered(now, old, isSame), listUncovered(old, now, isSame));
}

function compareFields(schema: NonNullable<Schema>, option: string, before: unknown, after: unknown): Row[] {
  const keys = new Set([before, after].flatMap((value) => (isMap(value) ? Object.keys(value) : [])));
  const branch = unionBranch(unwrap(schema), after ?? before);
  return [...keys].flatMap((key) =>
    compare(schemaAt(branch, [camelCase(key)]), `${option}.${key}`, valueAt(before, [key]), valueAt(after, [key])),
  );
}

function compareEntries(schema: NonNullable<Schema>, option: string, before: unknown, after: unknown): Row[] {
  const declared = findDetails(schema)?.entries;
  const naming = declared && { noun: declared.noun, field: snakeCase(declared.field) };
  const { changed, removed, added } = diffEntries(before, after, naming);
  const entrySchema = schemaAt(schema, [0]);
  if (naming === undefined) {
    const pairs = [...changed, ...removed.map((old) => [old, undefined]), ...added.map((now) => [undefined, now])];
    return pairs.flatMap(([old, now]) => {
      const index = now === undefined ? toList(before).indexOf(old) : toList(after).indexOf(now);
      return compare(entrySchema, `${option}[${index}]`, old, now);
    });
  }
  const getName = (entry: unknown): string => getEntryName(entry, naming);
  return [
    ...describeItems(option, removed.map(getName), added.map(getName)),
    ...changed.flatMap(([old, now]) => compare(entrySchema, `${option}.${getName(now)}`, old, now)),
  ];
}

function describeItems(option: string, removed: readonly string[], added: readonly string[]): Row[] {
  return [
    ...removed.map((name) => ({ option, before: `with ${name}`, after: `without ${name}` })),
    ...added.map((name) => ({ option, before: `without ${name}`, after: `with ${name}` })),
  ];
}

/** For a list or map without any difference in its entries. Prints no value, which could be an entry with a secret. */
function formatEmpty(value: unknown): string {
  return value === undefined ? "(none)" : "(empty)";
}

function formatValue(value: unknown, isSecret: boolean): string {
  if (value === unknownValue) return "(known only during the update)";
  if (value === undefined) return "(none)";
  return isSecret ? hidden : canonicalJson(value);
}
