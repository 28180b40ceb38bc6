/** Diffs two configs and determines how each change is applied to a running node. */
import * as z from "zod";
import { canonicalJson } from "./canonical.ts";
import { wirePath } from "./naming.ts";
import { applyOrder, type Apply } from "./option.ts";
import { hidden, valueAt } from "./problems.ts";
import { findDetails, getShape, listOptions, schemaAt, unionBranch, unwrap } from "./walk.ts";

/** A changed option. */
export interface Change {
  /** The option's snake_case path. */
  path: string;
  apply: Apply;
  /** The formatted values: `(hidden)` for secrets and `(none)` if unset. */
  before: string;
  after: string;
}

/** Functions that compute the values of unset options, by path. */
type ImplicitValues<Value> = Readonly<Record<string, (config: Value) => unknown>>;

const implicitValuesBySchema = new WeakMap<z.core.$ZodType, ImplicitValues<never>>();

export function registerImplicitValues<Schema extends z.ZodType>(
  schema: Schema,
  values: ImplicitValues<z.output<Schema>>,
): void {
  implicitValuesBySchema.set(schema, values);
}

/**
 * Compares two values of a schema option by option, in model order. Setting an option to its implicit value, or removing
 * that setting, is not a change.
 */
export function listChanges(schema: z.core.$ZodType, before: unknown, after: unknown): Change[] {
  const unchanged = Object.entries(implicitValuesBySchema.get(schema) ?? {}).flatMap(([option, getImplicit]) => {
    const path = option.split(".");
    const [was, is] = [before, after].map((config) => valueAt(config, path) ?? getImplicit(config as never));
    return isEqual(was, is) ? [wirePath(path)] : [];
  });
  return compare(schema, [], before, after).filter(({ path }) => !unchanged.includes(path));
}

/** Returns the most disruptive apply mode of the changes, or undefined if there are none. */
export function strongestApply(changes: readonly Change[]): Apply | undefined {
  return applyOrder.findLast((apply) => changes.some((change) => change.apply === apply));
}

function compare(schema: z.core.$ZodType, path: readonly string[], before: unknown, after: unknown): Change[] {
  if (isEqual(before, after)) return [];
  const details = findDetails(schema);
  if (details !== undefined) {
    return [{ path: wirePath(path), apply: details.apply, ...formatValues(schema, before, after) }];
  }
  const inner = unionBranch(unwrap(schema), after);
  if (inner instanceof z.ZodObject) {
    return Object.entries(getShape(inner)).flatMap(([name, field]) =>
      compare(field, [...path, name], valueAt(before, [name]), valueAt(after, [name])),
    );
  }
  const applies = listOptions(schema).map((option) => option.details.apply);
  const apply = applyOrder.findLast((candidate) => applies.includes(candidate)) ?? "rolling";
  return [{ path: wirePath(path), apply, ...formatValues(schema, before, after) }];
}

export function isEqual(before: unknown, after: unknown): boolean {
  return (
    before === after || (before !== undefined && after !== undefined && canonicalJson(before) === canonicalJson(after))
  );
}

function formatValues(schema: z.core.$ZodType, before: unknown, after: unknown): { before: string; after: string } {
  const secret = holdsSecret(schema, before) || holdsSecret(schema, after);
  const text = (value: unknown) => (value === undefined ? "(none)" : secret ? hidden : canonicalJson(value));
  return { before: text(before), after: text(after) };
}

/** Returns a copy without the hot-reloadable options. The remainder determines whether a node must restart. */
export function withoutHotOptions(schema: z.core.$ZodType, value: unknown): unknown {
  const details = findDetails(schema);
  if (details !== undefined) return details.apply === "hot" ? undefined : value;
  const inner = unionBranch(unwrap(schema), value);
  if (!(inner instanceof z.ZodObject) || typeof value !== "object" || value === null) return value;
  const shape = getShape(inner);
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, item]) => {
      const field = shape[key];
      const kept: unknown = field === undefined ? item : withoutHotOptions(field, item);
      // An optional section with only hot options can be added and removed without a restart.
      const isAbsent = kept === undefined || (field instanceof z.ZodOptional && canonicalJson(kept) === "{}");
      return isAbsent ? [] : [[key, kept]];
    }),
  );
}

/** Returns whether a value is a secret, or has one that is set. */
export function holdsSecret(schema: z.core.$ZodType, value: unknown): boolean {
  return value !== undefined && canonicalJson(withoutSecrets(schema, value)) !== canonicalJson(value);
}

/** Returns a copy with every secret replaced by `(hidden)`. */
export function withoutSecrets(schema: z.core.$ZodType, value: unknown): unknown {
  const details = findDetails(schema);
  if (details?.secret === true) return value === undefined || value === "" ? value : hidden;
  if (typeof value !== "object" || value === null) return value;
  const inner = unionBranch(unwrap(schema), value);
  if (Array.isArray(value) && inner instanceof z.ZodArray)
    return value.map((item) => withoutSecrets(inner.def.element, item));
  if (!(inner instanceof z.ZodObject || inner instanceof z.ZodRecord)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => {
      const field = schemaAt(inner, [key]);
      return [key, field === undefined ? item : withoutSecrets(field, item)];
    }),
  );
}
