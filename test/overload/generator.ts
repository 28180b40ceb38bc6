/** Derives expensive requests, valid and invalid, from an operation's OpenAPI schema and a request that succeeds. */
import type { Example } from "../openapi/schemathesis.ts";
import type { Random } from "../support/random.ts";

export interface Schema {
  type?: string;
  properties?: Record<string, Schema>;
  items?: Schema;
  anyOf?: Schema[];
  maximum?: number;
  maxLength?: number;
  maxItems?: number;
}

export interface Operation {
  parameters?: { name: string; in: string; schema?: Schema }[];
  requestBody?: { content: Partial<Record<string, { schema?: Schema }>> };
}

export interface HttpRequest {
  method: string;
  path: string;
  body?: string | Buffer | undefined;
  contentType?: string;
}

export interface Case {
  name: string;
  /** The largest size that the route may accept. Limits that the schema lacks are found by trying smaller sizes. */
  maxBytes: number;
  build: (bytes: number) => HttpRequest;
}

/** Node.js accepts 16 KiB of headers. */
const maxUrlBytes = 15_000;

const repeat = (unit: string, bytes: number): string => unit.repeat(Math.max(0, bytes / Buffer.byteLength(unit)));
const list = (item: string, bytes: number): string => `[${repeat(`${item},`, bytes - item.length)}${item}]`;

function numbered(format: (name: string) => string, bytes: number): string {
  const length = Math.max(1, Math.floor(bytes / (format("00000").length + 1)));
  return Array.from({ length }, (_, at) => format(at.toString(36).padStart(5, "_"))).join();
}

/** JSON texts of about a size, which cost far more to parse, validate or index than others of that size. */
export const fillers: Readonly<Record<string, (bytes: number) => string>> = {
  "empty objects": (bytes) => list("{}", bytes),
  numbers: (bytes) => list("1", bytes),
  "huge numbers": (bytes) => list("1e99", bytes),
  "empty strings": (bytes) => list('""', bytes),
  "distinct strings": (bytes) => `[${numbered((name) => `"${name}"`, bytes)}]`,
  "many keys": (bytes) => `{${numbered((name) => `"${name}":1`, bytes)}}`,
  "a long key with many values": (bytes) => `{"${repeat("k", bytes * 0.85)}":${list("1", bytes * 0.12)}}`,
  "nested arrays": (bytes) => repeat("[", bytes / 2) + repeat("]", bytes / 2),
  "nested objects": (bytes) => `${repeat('{"a":', 5 * Math.floor(bytes / 6))}1${repeat("}", bytes / 6)}`,
  "a long string": (bytes) => `"${repeat("1", bytes)}!"`,
  "distinct words": (bytes) => `"${numbered((name) => `w${name.replaceAll("_", "0")}`, bytes)}"`,
  escapes: (bytes) => `"${repeat('\\"', bytes)}"`,
  // Unicode normalization turns this ligature into 18 characters, and sorts a run of combining marks.
  ligatures: (bytes) => `"${repeat("\ufdfa", bytes)}"`,
  "combining marks": (bytes) => `"a${repeat("\u0301", bytes / 2)}${repeat("\u0316", bytes / 2)}"`,
  "a late syntax error": (bytes) => `[${repeat("1,\n", bytes)}`,
};

type Path = readonly (string | 0)[];

/** Yields every position in a body, and an unknown field of each object. */
function* listPositions(schema: Schema, path: Path): Generator<{ path: Path; schema: Schema }> {
  const chosen = schema.anyOf?.[0] ?? schema;
  yield { path, schema: chosen };
  if (chosen.items !== undefined) yield* listPositions(chosen.items, [...path, 0]);
  for (const [name, inner] of Object.entries(chosen.properties ? { ...chosen.properties, unknown: {} } : {}))
    yield* listPositions(inner, [...path, name]);
}

/** Returns the example as JSON, with the value at a position replaced. */
function replace(example: unknown, [step, ...rest]: Path, fill: (previous: unknown) => string): string {
  if (step === undefined) return fill(example);
  const { [step]: previous, ...others } = Object(example) as Record<string, unknown>;
  const inner = replace(previous, rest, fill);
  return step === 0 ? `[${inner}]` : `${JSON.stringify({ ...others, [step]: 0 }).slice(0, -2)}${inner}}`;
}

/** Returns the largest value that the schema allows. */
function maximize(schema: Schema, example: unknown, bytes: number): string {
  if (schema.type === "integer" || schema.type === "number") return String(schema.maximum ?? Number.MAX_SAFE_INTEGER);
  if (schema.type === "boolean") return "true";
  if (schema.type !== "array") return `"${repeat("a", Math.min(bytes, schema.maxLength ?? Infinity))}"`;
  const item = JSON.stringify((example as unknown[] | undefined)?.[0] ?? "a");
  return list(item, Math.min(bytes, (schema.maxItems ?? Infinity) * (item.length + 1) - 1));
}

interface GeneratorOptions {
  example: Example;
  maxBodyBytes: number;
  random: Random;
}

/** Returns the cases of an operation such as `PUT /api/v1/kv/{key}`, in random order. */
export function generateCases(name: string, operation: Operation, options: GeneratorOptions): Case[] {
  const { example, maxBodyBytes, random } = options;
  const [method = "", template = ""] = name.split(" ");
  const parameters = (operation.parameters ?? []).filter((parameter) => parameter.in !== "header");
  const toPath = (changed: Example): string => {
    const values = { ...example, ...changed } as Partial<Record<string, string | number>>;
    const encode = (key: string): string => encodeURIComponent(values[key] ?? "a");
    const query = parameters.filter((each) => each.in === "query" && each.name in values);
    const path = template.replace(/\{(\w+)\}/g, (_match, key: string) => encode(key));
    return `${path}?${query.map((each) => `${each.name}=${encode(each.name)}`).join("&")}`;
  };
  const listFills = (schema: Schema): [string, (bytes: number, previous?: unknown) => string][] => [
    ["its maximum", (bytes, previous) => maximize(schema, previous, bytes)],
    // Any collection is rejected at once in the place of a string or a number.
    ...Object.entries(fillers).filter(([, fill]) =>
      schema.type === "string"
        ? fill(8).startsWith('"')
        : !["integer", "number", "boolean"].includes(schema.type ?? ""),
    ),
  ];
  const inUrl = parameters.flatMap(({ name: parameter, schema = {} }) =>
    listFills(parameter === "filter" ? {} : schema).map(([kind, fill]): Case => ({
      name: `${name}: ${kind} in ?${parameter}`,
      // Escaping triples the size.
      maxBytes: maxUrlBytes / 3,
      build: (bytes) => ({
        method,
        path: toPath({ [parameter]: fill(bytes).replace(/^"|"$/g, "") }),
        body: example.body === undefined ? undefined : JSON.stringify(example.body),
      }),
    })),
  );
  const body = operation.requestBody?.content["application/json"]?.schema;
  const inBody = [...(body ? listPositions(body, []) : [])].flatMap(({ path, schema }) =>
    listFills(schema).map(([kind, fill]): Case => ({
      name: `${name}: ${kind} in ${path.join(".") || "the body"}`,
      maxBytes: maxBodyBytes - 1_000,
      build: (bytes) => ({ method, path: toPath({}), body: replace(example.body, path, (old) => fill(bytes, old)) }),
    })),
  );
  return random.shuffle([...inUrl, ...inBody]);
}
