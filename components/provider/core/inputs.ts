/** Inputs of resources: read into types, refused where they are bad, and compared with those recorded. */
import { canonicalJson, isMap } from "@quorumkit/schema";
import { durationPattern } from "@quorumkit/schema/internal/kit/duration.ts";
import { z } from "zod";

import type { CheckFailure, Handler, Previews, Properties, PropertyChange } from "./handler.ts";

/** What resources with inputs of one shape do alike. */
interface Kind<Inputs> {
  /** A handler that only lacks what is its own. Deleting changes nothing, and what is only in the state can't be imported. */
  standard: Required<Pick<Handler, "secrets" | "outputs" | "replacing" | "check" | "read" | "delete">>;
  /** Compares inputs alone, for {@link Handler.byState}. */
  byState: Previews;
  /** The inputs among properties. Throws with every problem. */
  inputsOf: (properties: Properties) => Inputs;
  /** Where inputs differ from those recorded, down to single options. */
  changesOf: (old: Properties, inputs: Properties) => PropertyChange[];
}

/** `replacing` are inputs that can't change in place; `compared` those whose change is one, by default all. */
export function kindOf<Shape extends z.ZodObject>(
  shape: Shape,
  replacing: readonly string[],
  compared: readonly string[] = Object.keys(shape.shape),
): Kind<z.output<Shape>> {
  const inputsOf = (properties: Properties) => readInputs(shape, properties);
  const changesOf = (old: Properties, inputs: Properties): PropertyChange[] =>
    compared
      .flatMap((name) => compare(name, old[name], inputs[name]))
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
        return Promise.resolve(parsed.success ? { inputs: parsed.data, state: old } : undefined);
      },
      delete: () => Promise.resolve(),
    },
    byState: {
      check,
      diff: (_context, _id, old, news) => Promise.resolve({ changes: changesOf(old, inputsOf(news)), notes: [] }),
    },
    inputsOf,
    changesOf,
  };
}

/** What the provider found out for the last update, as {@link Handler.complete} gives it, for a preview by the state. */
export function decidedBefore(olds: Properties | undefined, ...names: readonly string[]): Properties {
  return Object.fromEntries(names.filter((name) => olds?.[name] !== undefined).map((name) => [name, olds?.[name]]));
}

/** Reads properties; what the shape doesn't know (recorded outputs) is left out. Throws with every problem. */
export function readInputs<Shape extends z.ZodObject>(shape: Shape, properties: Properties): z.output<Shape> {
  const parsed = shape.safeParse(properties);
  if (parsed.success) return parsed.data;
  throw new Error(parsed.error.issues.map((issue) => `${issue.path.join(".")}: ${issue.message}`).join("\n"));
}

/** What is wrong with inputs of which some may not be known yet. */
export function checkInputs(shape: z.ZodObject, known: Properties): CheckFailure[] {
  const { error } = shape.partial().safeParse(known);
  return (error?.issues ?? []).map(({ path, message }) => {
    const property = path.join(".");
    return { property, reason: path.length > 1 ? `${property}: ${message}` : message };
  });
}

/** The changes between two values, down to the entries of maps. */
export function compare(path: string, before: unknown, after: unknown): PropertyChange[] {
  if (before === undefined && after === undefined) return [];
  if (before === undefined) return [{ path, kind: "add", input: true }];
  if (after === undefined) return [{ path, kind: "delete", input: true }];
  if (isMap(before) && isMap(after)) {
    return [...new Set([...Object.keys(before), ...Object.keys(after)])].flatMap((key) =>
      compare(`${path}${/^[A-Za-z_]\w*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`}`, before[key], after[key]),
    );
  }
  return canonicalJson(before) === canonicalJson(after) ? [] : [{ path, kind: "update", input: true }];
}

/** A duration as text. */
export const durationInput = z.string().regex(durationPattern, "must be a duration, for example 30s");

/** An absolute path. */
export const absolutePathInput = z.string().startsWith("/", "must be an absolute path");

/** An account in a container that files are given to. */
export const accountInput = z.object({ uid: z.int(), gid: z.int() });
