/** The config keys of a stack file, and the way Pulumi reads and writes their values. Pure. */
import {
  camelCase,
  clusterSpecSchema,
  fromWire,
  isMap,
  type Location,
  mapAt,
  readLocated,
  schemaAt,
  type SyntaxProblem,
  valueAt,
} from "@quorumkit/schema";
import { formatPath } from "@quorumkit/schema/internal/kit/naming.ts";
import { mapLeaves, type Path } from "../args/leaves.ts";

export const clusterKey = "quorumkit:cluster";
export const specKey = "quorumkit:spec";
export const overridesKey = "quorumkit:overrides";

/** Whether Pulumi has encrypted a value (`secure: …`). */
export function isEncrypted(value: unknown): boolean {
  return isMap(value) && typeof value["secure"] === "string" && Object.keys(value).length === 1;
}

/** Parses a string if it is JSON. Pulumi passes maps and lists as JSON, and `pulumi config set` writes them that way. */
export function fromJson(value: unknown): unknown {
  if (typeof value !== "string") return value;
  try {
    return JSON.parse(value);
  } catch {
    return value;
  }
}

/** A stack file, parsed the way Pulumi parses it. */
export interface ParsedStack {
  /** Keyed by namespaced key. */
  config: Readonly<Record<string, unknown>>;
  syntaxErrors: readonly SyntaxProblem[];
  /** Numbers in the cluster that Pulumi reads as octal: `07001` is 3585. */
  octals: readonly { path: string; value: number }[];
  /** Keys that are named like cluster options, but stand under `config` or at the top level. */
  strayOptions: readonly (Location & { name: string })[];
  /** Returns a scalar of the cluster as it is spelled in the file, or undefined if it is not written at that path. */
  getSource: (path: Path) => string | undefined;
  /** Returns the location of a path below a key. */
  locate: (key: string, path?: string) => Location;
}

/** Keys without a namespace get the project's namespace. */
export function parseStackText(text: string, project = ""): ParsedStack {
  const { value, syntaxErrors, locate, tree } = readLocated(text, [], "pulumi");
  const written = mapAt(value, "config");
  const names = new Map(Object.keys(written).map((key) => [key.includes(":") ? key : `${project}:${key}`, key]));
  const getWrittenKey = (key: string) => names.get(key) ?? key;
  const asDecimal = /\b0\d/.test(text) ? mapAt(readLocated(text).value, "config") : written;
  const octals = listLeaves(written[getWrittenKey(clusterKey)]).flatMap(({ path, leaf }) => {
    const other = valueAt(asDecimal[getWrittenKey(clusterKey)], path);
    return typeof leaf === "number" && typeof other === "number" && leaf !== other
      ? [{ path: formatPath(path), value: leaf }]
      : [];
  });
  const parents = names.has(clusterKey) || names.has(specKey) ? [["config"], []] : [];
  const strayOptions = parents.flatMap((parent) =>
    Object.keys(mapAt(value, ...parent))
      // Pulumi adds the project's namespace when it rewrites the file.
      .map((key) => ({ key, name: key.startsWith(`${project}:`) ? key.slice(project.length + 1) : key }))
      .filter(({ name }) => Object.hasOwn(clusterSpecSchema.shape, camelCase(name)))
      .map(({ key, name }) => ({ name, ...locate("", [...parent, key]) })),
  );
  return {
    config: Object.fromEntries([...names].map(([key, name]) => [key, written[name]])),
    syntaxErrors,
    octals,
    strayOptions,
    getSource: (path) =>
      (tree.getIn(["config", getWrittenKey(clusterKey), ...path], true) as { source?: string } | undefined)?.source,
    locate: (key, path = "") => locate(path, ["config", getWrittenKey(key)]),
  };
}

/** Like `mapLeaves`, but an encrypted value is a leaf. */
export function mapConfigLeaves(value: unknown, change: (leaf: unknown, path: Path) => unknown): unknown {
  return mapLeaves(value, change, (inner) => isMap(inner) && !isEncrypted(inner));
}

/** Lists all nested values that are neither lists nor maps. An encrypted value counts as one leaf. */
export function listLeaves(value: unknown, start: Path = []): { path: Path; leaf: unknown }[] {
  const leaves: { path: Path; leaf: unknown }[] = [];
  mapConfigLeaves(value, (leaf, path) => leaves.push({ path: [...start, ...path], leaf }));
  return leaves;
}

export function hasEncrypted(value: unknown): boolean {
  return listLeaves(value).some(({ leaf }) => isEncrypted(leaf));
}

export function createOptionLookup(wire: unknown): (path: Path) => ReturnType<typeof schemaAt> {
  const named = fromWire(clusterSpecSchema, wire).value;
  return (path) =>
    schemaAt(
      clusterSpecSchema,
      path.map((key) => (typeof key === "string" ? camelCase(key) : key)),
      named,
    );
}
