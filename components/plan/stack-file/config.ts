/** What the config of a stack file is made of: its keys, and how Pulumi reads and writes values. Pure. */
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

export const clusterKey = "quorumkit:cluster";
export const specKey = "quorumkit:spec";
export const overridesKey = "quorumkit:overrides";

/** Whether Pulumi has encrypted a value (`secure: …`). */
export function isEncrypted(value: unknown): boolean {
  return isMap(value) && typeof value["secure"] === "string" && Object.keys(value).length === 1;
}

/** Pulumi hands over maps and lists as JSON, and `pulumi config set` writes them so. Other texts are what they are. */
export function fromJson(value: unknown): unknown {
  if (typeof value !== "string") return value;
  try {
    return JSON.parse(value);
  } catch {
    return value;
  }
}

/** The text of a stack file, read as Pulumi reads it. */
export interface StackText {
  /** By keys that have their namespace. */
  config: Readonly<Record<string, unknown>>;
  syntaxErrors: readonly SyntaxProblem[];
  /** Numbers of the cluster that are other ones than they look: `07001` is 3585. */
  octals: readonly { path: string; value: number }[];
  /** A scalar of the cluster as it is spelled in the file; undefined if it is not written at that path. */
  sourceOf: (path: Path) => string | undefined;
  /** The place of a path below a key. */
  locate: (key: string, path?: string) => Location;
}

/** Reads it. A key without a namespace has that of its project. */
export function readStackText(text: string, project = ""): StackText {
  const { value, syntaxErrors, locate, tree } = readLocated(text, [], "pulumi");
  const written = mapAt(value, "config");
  const names = new Map(Object.keys(written).map((key) => [key.includes(":") ? key : `${project}:${key}`, key]));
  const nameOf = (key: string) => names.get(key) ?? key;
  const asItLooks = /\b0\d/.test(text) ? mapAt(readLocated(text).value, "config") : written;
  const octals = leavesOf(written[nameOf(clusterKey)]).flatMap(({ path, leaf }) => {
    const other = valueAt(asItLooks[nameOf(clusterKey)], path);
    return typeof leaf === "number" && typeof other === "number" && leaf !== other
      ? [{ path: textOf(path), value: leaf }]
      : [];
  });
  return {
    config: Object.fromEntries([...names].map(([key, name]) => [key, written[name]])),
    syntaxErrors,
    octals,
    sourceOf: (path) =>
      (tree.getIn(["config", nameOf(clusterKey), ...path], true) as { source?: string } | undefined)?.source,
    locate: (key, path = "") => locate(path, ["config", nameOf(key)]),
  };
}

/** Keys and positions. */
export type Path = readonly (string | number)[];

/** Everything in a value that is neither a list nor a map. What is encrypted is one. */
export function leavesOf(value: unknown, path: Path = []): { path: Path; leaf: unknown }[] {
  if (Array.isArray(value)) return value.flatMap((item: unknown, index) => leavesOf(item, [...path, index]));
  if (!isMap(value) || isEncrypted(value)) return [{ path, leaf: value }];
  return Object.entries(value).flatMap(([key, item]) => leavesOf(item, [...path, key]));
}

/** Whether anything in a value is encrypted. */
export function hasEncrypted(value: unknown): boolean {
  return leavesOf(value).some(({ leaf }) => isEncrypted(leaf));
}

/** A value with each of its leaves changed. */
export function withLeaves(value: unknown, change: (leaf: unknown, path: Path) => unknown, path: Path = []): unknown {
  if (Array.isArray(value)) return value.map((item: unknown, index) => withLeaves(item, change, [...path, index]));
  if (!isMap(value) || isEncrypted(value)) return change(value, path);
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, withLeaves(item, change, [...path, key])]),
  );
}

/** As problems have it: `security.api_keys[0].key`. */
export function textOf(path: Path): string {
  return path.map((key, index) => (typeof key === "number" ? `[${key}]` : index === 0 ? key : `.${key}`)).join("");
}

/** Finds the options of a cluster as files have it. */
export function optionsOf(wire: unknown): (path: Path) => ReturnType<typeof schemaAt> {
  const named = fromWire(clusterSpecSchema, wire).value;
  return (path) =>
    schemaAt(
      clusterSpecSchema,
      path.map((key) => (typeof key === "string" ? camelCase(key) : key)),
      named,
    );
}
