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
import { formatPath } from "@quorumkit/schema/internal/kit/naming.ts";
import { mapLeaves, type Path } from "../args/leaves.ts";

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
      ? [{ path: formatPath(path), value: leaf }]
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

/** Like `mapLeaves`, but an encrypted value is a leaf. */
export function mapConfigLeaves(value: unknown, change: (leaf: unknown, path: Path) => unknown): unknown {
  return mapLeaves(value, change, (inner) => isMap(inner) && !isEncrypted(inner));
}

/** Everything in a value that is neither a list nor a map. What is encrypted is one. */
export function leavesOf(value: unknown, start: Path = []): { path: Path; leaf: unknown }[] {
  const leaves: { path: Path; leaf: unknown }[] = [];
  mapConfigLeaves(value, (leaf, path) => leaves.push({ path: [...start, ...path], leaf }));
  return leaves;
}

/** Whether anything in a value is encrypted. */
export function hasEncrypted(value: unknown): boolean {
  return leavesOf(value).some(({ leaf }) => isEncrypted(leaf));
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
