/** Maps paths to positions in a YAML or JSON text, so that errors can include file, line and column. */
import { Document, isAlias, isMap, isNode, isScalar, isSeq, type Pair } from "yaml";
import { type Dialect, type Location, readDocuments, type SyntaxProblem } from "./read-yaml.ts";

/** A parsed YAML document that can locate paths. */
export interface LocatedDocument {
  /** The parsed value, or undefined if there are syntax errors. */
  value: unknown;
  /** The syntax tree including comments, for editing the document. */
  tree: Document;
  /** Syntax errors, including duplicate keys. Each has a location and never quotes the content. */
  syntaxErrors: readonly SyntaxProblem[];
  /**
   * Returns the location of a path such as `fault_tolerance.retry_attempts` or `regions.list[2].name`, or of its nearest
   * existing parent. The path is relative to `from`.
   */
  locate: (path: string, from?: readonly string[]) => Location;
}

/** Parses a single document. Paths are relative to `prefix`. */
export function readLocated(text: string, prefix: readonly string[] = [], dialect?: Dialect): LocatedDocument {
  const { documents, syntaxErrors: found, toLocation } = readDocuments(text, dialect);
  const [{ tree, value } = { tree: new Document(), value: null }, ...others] = documents;
  const syntaxErrors = [...found];
  // A trailing `---` starts an empty document.
  const second = others.find((document) => document.value !== null);
  if (second !== undefined) {
    syntaxErrors.push({
      message: "a second YAML document starts here; the file must contain only one",
      ...toLocation(second.tree.range?.[0] ?? 0),
    });
  }
  return {
    value: syntaxErrors.length === 0 ? value : undefined,
    tree,
    syntaxErrors,
    locate: (path, from = prefix) => toLocation(findOffset(tree, [...from, ...splitPath(path)])),
  };
}

/** `a.b[2].c` -> `a`, `b`, `2`, `c`. */
function splitPath(path: string): string[] {
  return path === "" ? [] : path.replace(/\[(\d+)\]/g, ".$1").split(".");
}

function findOffset(tree: Document, path: readonly string[]): number {
  let node: unknown = tree.contents;
  let offset = tree.contents?.range?.[0] ?? 0;
  for (const key of path) {
    const parent = resolveAlias(tree, node);
    const pair = findPair(tree, parent, key);
    node = isSeq(parent) ? parent.items[Number(key)] : pair?.value;
    const found = pair?.key ?? node;
    if (!isNode(found)) break;
    offset = found.range?.[0] ?? offset;
  }
  return offset;
}

/** Finds a key in a map, including keys inherited through a merge key. */
function findPair(tree: Document, map: unknown, name: string): Pair | undefined {
  if (!isMap(map)) return undefined;
  const own = map.items.find(({ key }) => isScalar(key) && String(key.value) === name);
  const merged = map.items
    .filter(({ key }) => isScalar(key) && typeof key.value === "symbol")
    .flatMap(({ value }) => (isSeq(value) ? value.items : [value]));
  return own ?? merged.map((source) => findPair(tree, resolveAlias(tree, source), name)).find(Boolean);
}

function resolveAlias(tree: Document, node: unknown): unknown {
  return isAlias(node) ? node.resolve(tree) : node;
}
