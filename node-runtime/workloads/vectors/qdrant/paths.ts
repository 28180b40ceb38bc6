/** Paths into a payload, such as `metadata.authors[].name`. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import { invalidBody } from "../problems.ts";
import { describeUnsupported, quote } from "./input.ts";
import type { Payload } from "./payload.ts";

/** Null stands for all elements of an array. */
export type Path = readonly (string | null)[];

const step = String.raw`(?:"[^"]*"|[^."[\]]+)(?:\[\])*`;
const pathSyntax = new RegExp(String.raw`^${step}(?:\.${step}){0,31}$`);

const maxPaths = 1_000;

/** @throws ApiProblem */
export function parsePath(field: string, value: unknown): Path {
  if (typeof value === "string" && value.isWellFormed() && pathSyntax.test(value)) {
    const steps = value.matchAll(/"([^"]*)"|([^."[\]]+)|\[\]/g);
    return Array.from(steps, ([, quoted, plain]) => quoted ?? plain ?? null);
  }
  const hasIndex = typeof value === "string" && /\[\d+\]/.test(value);
  throw invalidBody(
    field,
    hasIndex ? describeUnsupported("array indexes in a key") : `${quote(value)} is not a valid key`,
  );
}

/** @throws ApiProblem */
export function parsePaths(field: string, values: readonly unknown[]): Path[] {
  if (values.length > maxPaths) throw invalidBody(field, `must have at most ${maxPaths} keys, got ${values.length}`);
  return values.map((value, at) => parsePath(`${field}[${at}]`, value));
}

/** Returns a copy with only these paths, or without them. */
export function selectPaths(payload: Payload, paths: readonly Path[], mode: "include" | "exclude"): Payload {
  const visit = (value: unknown, remaining: readonly Path[]): unknown => {
    const select = (name: string | null, item: unknown): unknown[] => {
      const inner = remaining.filter((path) => path[0] === name).map((path) => path.slice(1));
      const isSelected = inner.some((path) => path.length === 0);
      if (inner.length > 0 && !isSelected) return [visit(item, inner)];
      return isSelected === (mode === "include") ? [item] : [];
    };
    if (Array.isArray(value)) return value.flatMap((item) => select(null, item));
    if (!isMap(value)) return value;
    const entries = Object.entries(value).flatMap(([name, item]) => select(name, item).map((kept) => [name, kept]));
    return Object.fromEntries(entries);
  };
  return visit(payload, paths) as Payload;
}

/** Returns a copy in which the object at the path has these fields too. As in Qdrant, null removes a field. */
export function mergeAt(target: unknown, [name, ...rest]: readonly string[], values: Payload): Payload {
  const fields = isMap(target) ? target : {};
  if (name === undefined)
    return Object.fromEntries(Object.entries({ ...fields, ...values }).filter(([each]) => values[each] !== null));
  return { ...fields, [name]: mergeAt(Object.hasOwn(fields, name) ? fields[name] : undefined, rest, values) };
}
