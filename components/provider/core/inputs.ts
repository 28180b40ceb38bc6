/** Parses and validates resource inputs, and compares them with the recorded ones. */
import { canonicalJson, isMap } from "@quorumkit/schema";
import type { z } from "zod";
import type { CheckFailure, Properties, PropertyChange } from "./handler.ts";

/** Returns the inputs that `completeInputsLive` computed for the last update, for a state-only preview. */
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
