/** Overrides for the args of child resources. They are plain data, so they also work in a stack file. */

import { nearest, type Problem } from "@quorumkit/schema";
import { isPlainMap } from "./leaves.ts";
import { reveal, stringifyRedacted } from "./secrets.ts";

/** One operation of a JSON patch (RFC 6902). */
export interface PatchOperation {
  /** The operation. */
  op: "add" | "remove" | "replace" | "move" | "copy" | "test";
  /** JSON pointer, for example `/labels/0/value`. */
  path: string;
  /** The JSON pointer of the source, for `move` and `copy`. */
  from?: string;
  /** The value, for `add`, `replace` and `test`. */
  value?: unknown;
}

/** Changes the args of one child resource: first `merge`, then `patch`. Keys are the child's own arg names. */
export interface Override {
  /** Merged into the args. Maps are merged by key, other values are replaced, and null removes a key. */
  merge?: Record<string, unknown>;
  /** JSON Patch operations, applied in order after `merge`. */
  patch?: PatchOperation[];
}

export interface OverrideResult<Args> {
  args: Args;
  /** Keys that the kit manages but that were overridden anyway. */
  ownedKeys: string[];
  problems: string[];
}

/** Validates the structure of overrides, which may come from a stack file. */
export function checkOverrides(overrides: unknown, children: readonly string[]): { path: string; message: string }[] {
  if (!isPlainMap(overrides))
    return [{ path: "overrides", message: "overrides must be a map of child resource names to overrides" }];
  return Object.entries(overrides).flatMap(([name, override]) => {
    const path = `overrides.${name}`;
    if (!children.includes(name)) {
      const near = nearest(name, children);
      const hint = near === undefined ? `; valid names: ${children.join(", ")}` : `; did you mean ${near}?`;
      return [{ path, message: `unknown child resource ${name}${hint}` }];
    }
    if (!isPlainMap(override)) return [{ path, message: "an override must be a map with merge, patch or both" }];
    return Object.entries(override).flatMap(([key, value]) => {
      const message = value === undefined ? undefined : checkOverrideKey(key, value);
      return message === undefined ? [] : [{ path: `${path}.${key}`, message }];
    });
  });
}

function checkOverrideKey(key: string, value: unknown): string | undefined {
  if (key === "merge") return isPlainMap(value) ? undefined : "merge must be a map";
  if (key !== "patch") return `unknown key ${key}: an override accepts only merge and patch`;
  return Array.isArray(value) && value.every(isPlainMap) ? undefined : "patch must be a list of operations";
}

export function overrideProblem(path: string, message: string): Problem {
  return { severity: "error", path, message, want: "a valid override of a child resource", rule: "override" };
}

/** Applies an override without mutating the args. Outputs can be replaced but are never inspected. */
export function applyOverride<Args extends object>(
  args: Args,
  override: Override | undefined,
  owned: readonly (keyof Args & string)[],
): OverrideResult<Args> {
  if (override === undefined) return { args, ownedKeys: [], problems: [] };
  let result = merge({ ...args } as Record<string, unknown>, override.merge ?? {});
  const problems: string[] = [];
  const touched = new Set(Object.keys(override.merge ?? {}));
  for (const operation of override.patch ?? []) {
    try {
      result = patch(result, operation) as Record<string, unknown>;
      for (const pointer of [operation.path, operation.op === "move" ? operation.from : undefined]) {
        const key = pointer === undefined || operation.op === "test" ? undefined : parsePointer(pointer)[0];
        if (key !== undefined) touched.add(key);
      }
    } catch (error) {
      problems.push((error as Error).message);
    }
  }
  return { args: result as Args, ownedKeys: owned.filter((key) => touched.has(key)), problems };
}

function merge(below: Record<string, unknown>, above: Record<string, unknown>): Record<string, unknown> {
  const result = { ...below };
  for (const [key, value] of Object.entries(above)) {
    const under = result[key];
    if (value === null) Reflect.deleteProperty(result, key);
    else result[key] = isPlainMap(under) && isPlainMap(value) ? merge(under, value) : value;
  }
  return result;
}

function patch(document: unknown, operation: PatchOperation): unknown {
  const path = parsePointer(operation.path);
  switch (operation.op) {
    case "add":
      return edit(document, path, operation, () => ({ value: operation.value, insert: true }));
    case "replace":
      return edit(document, path, operation, (before) => {
        if (before === undefined) throw missingPathError(operation);
        return { value: operation.value, insert: false };
      });
    case "remove":
      return edit(document, path, operation, (before) => {
        if (before === undefined) throw missingPathError(operation);
        return undefined;
      });
    case "copy":
    case "move": {
      const from = parsePointer(operation.from ?? "");
      const value = from.reduce<unknown>((current, key) => child(current, key), document);
      if (value === undefined)
        throw new Error(`patch ${operation.op}: the from path ${JSON.stringify(operation.from)} does not exist`);
      const source = operation.op === "move" ? edit(document, from, operation, () => undefined) : document;
      return edit(source, path, operation, () => ({ value, insert: true }));
    }
    case "test":
      return edit(document, path, operation, (before) => {
        if (JSON.stringify(reveal(before)) !== JSON.stringify(reveal(operation.value))) {
          throw new Error(`patch test: ${operation.path} is not ${stringifyRedacted(operation.value)}`);
        }
        return { value: before, insert: false };
      });
    default:
      throw new Error(
        `patch: op must be one of add, remove, replace, move, copy, test, got ${JSON.stringify(operation.op)}`,
      );
  }
}

type Edit = (before: unknown) => { value: unknown; insert: boolean } | undefined;

/** Copies the nodes along a path and changes the value at its end. A result of undefined removes it. */
function edit(node: unknown, path: readonly string[], operation: PatchOperation, change: Edit): unknown {
  const [key, ...rest] = path;
  if (key === undefined)
    throw new Error(`patch ${operation.op}: path must point to a key, got ${JSON.stringify(operation.path)}`);
  const inner = (before: unknown) =>
    rest.length === 0 ? change(before) : { value: edit(before, rest, operation, change), insert: false };
  if (Array.isArray(node)) {
    const position = key === "-" ? node.length : Number(key);
    if (!Number.isInteger(position) || position < 0 || position > node.length) throw missingPathError(operation);
    const next = inner(node[position]);
    // Programs may run on Node.js 18, which has no toSpliced.
    const items = [...(node as unknown[])];
    items.splice(position, next?.insert === true ? 0 : 1, ...(next === undefined ? [] : [next.value]));
    return items;
  }
  if (!isPlainMap(node)) throw missingPathError(operation);
  const next = inner(node[key]);
  if (next !== undefined) return { ...node, [key]: next.value };
  return Object.fromEntries(Object.entries(node).filter(([name]) => name !== key));
}

function child(node: unknown, key: string): unknown {
  if (Array.isArray(node)) return node[Number(key)];
  return isPlainMap(node) ? node[key] : undefined;
}

function missingPathError({ op, path }: PatchOperation): Error {
  return new Error(`patch ${op}: the path ${JSON.stringify(path)} does not exist`);
}

function parsePointer(pointer: string): string[] {
  if (!pointer.startsWith("/")) throw new Error(`patch: a path must start with /, got ${JSON.stringify(pointer)}`);
  return pointer
    .slice(1)
    .split("/")
    .map((part) => part.replaceAll("~1", "/").replaceAll("~0", "~"));
}
