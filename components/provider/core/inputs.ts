/** Parses and validates resource inputs, and compares them with the recorded ones. */
import { canonicalJson, isMap } from "@quorumkit/schema";
import { z } from "zod";

import type { CheckFailure, Handler, PreviewHandler, Properties, PropertyChange } from "./handler.ts";

/** The behaviour that handlers share, derived from their input schema. */
interface HandlerBase<Inputs> {
  /** Handler defaults: delete is a no-op, and a resource that exists only in the state cannot be imported. */
  standard: Required<Pick<Handler, "secrets" | "outputs" | "replacing" | "check" | "read" | "delete">>;
  /** Compares only the inputs, for {@link Handler.byState}. */
  byState: PreviewHandler;
  /** Extracts the inputs from properties. Throws with every problem. */
  parseInputs: (properties: Properties) => Inputs;
  /** Lists the differences from the recorded inputs, down to individual options. */
  diffInputs: (old: Properties, inputs: Properties) => PropertyChange[];
}

/** `replacing` lists the inputs that cannot change in place; `compared` lists those to diff (default: all). */
export function createHandlerBase<Shape extends z.ZodObject>(
  shape: Shape,
  replacing: readonly string[],
  compared: readonly string[] = Object.keys(shape.shape),
): HandlerBase<z.output<Shape>> {
  const parseInputs = (properties: Properties) => readInputs(shape, properties);
  const diffInputs = (old: Properties, inputs: Properties): PropertyChange[] =>
    compared
      .flatMap((name) => diffValues(name, old[name], inputs[name]))
      .map((change) => (replacing.includes(change.path) ? { ...change, kind: "replace" } : change));
  const check = (_context: unknown, _olds: unknown, news: Properties) => Promise.resolve(checkInputs(shape, news));
  return {
    standard: {
      secrets: [],
      outputs: [],
      replacing,
      check,
      read: (_context, _id, old) => {
        const parsed = shape.safeParse(old);
        // A refresh must keep a state that it cannot parse, or the next update would have nothing to compare with.
        const isImport = !parsed.success && Object.keys(old).length === 0;
        return Promise.resolve(isImport ? undefined : { inputs: parsed.data ?? old, state: old });
      },
      delete: () => Promise.resolve(),
    },
    byState: {
      check,
      diff: (_context, _id, old, news) => Promise.resolve({ changes: diffInputs(old, parseInputs(news)), notes: [] }),
    },
    parseInputs,
    diffInputs,
  };
}

/** Returns the inputs that {@link Handler.completeInputs} computed for the last update, for a state-only preview. */
export function pickPreviousInputs(olds: Properties | undefined, ...names: readonly string[]): Properties {
  return Object.fromEntries(names.filter((name) => olds?.[name] !== undefined).map((name) => [name, olds?.[name]]));
}

/** Parses properties and drops those outside the schema (recorded outputs). Throws with every problem. */
export function readInputs<Shape extends z.ZodObject>(shape: Shape, properties: Properties): z.output<Shape> {
  const parsed = shape.safeParse(properties);
  if (parsed.success) return parsed.data;
  throw new Error(parsed.error.issues.map((issue) => `${issue.path.join(".")}: ${issue.message}`).join("\n"));
}

/** Validates inputs, some of which may still be unknown. */
export function checkInputs(shape: z.ZodObject, known: Properties): CheckFailure[] {
  const { error } = shape.partial().safeParse(known);
  return (error?.issues ?? []).map(({ path, message }) => {
    const property = path.join(".");
    return { property, reason: path.length > 1 ? `${property}: ${message}` : message };
  });
}

/** Lists the changes between two values, down to map entries. */
export function diffValues(path: string, before: unknown, after: unknown): PropertyChange[] {
  if (before === undefined && after === undefined) return [];
  if (before === undefined) return [{ path, kind: "add", input: true }];
  if (after === undefined) return [{ path, kind: "delete", input: true }];
  if (isMap(before) && isMap(after)) {
    return [...new Set([...Object.keys(before), ...Object.keys(after)])].flatMap((key) =>
      diffValues(
        `${path}${/^[A-Za-z_]\w*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`}`,
        before[key],
        after[key],
      ),
    );
  }
  return canonicalJson(before) === canonicalJson(after) ? [] : [{ path, kind: "update", input: true }];
}
