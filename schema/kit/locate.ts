/** Finds where in a YAML (or JSON) text a problem is, so that an error can say file, line and column. */
import { Document, isAlias, isMap, isNode, isScalar, isSeq, type Pair } from "yaml";
import { type Dialect, type Location, readDocuments, type SyntaxProblem } from "./read-yaml.ts";

/** A YAML text that was read once and can be asked for places. */
export interface LocatedDocument {
  /** The value; undefined where the text has syntax errors. */
  value: unknown;
  /** The same with its comments, for those who change it. */
  tree: Document;
  /** Syntax errors, duplicate keys among them, each with its place and without the content. */
  syntaxErrors: readonly SyntaxProblem[];
  /**
   * The place of a path such as `fault_tolerance.retry_attempts` or `regions.list[2].name`; of its nearest parent where it
   * is missing. `from` leads to the value that it starts at.
   */
  locate: (path: string, from?: readonly string[]) => Location;
}

/** Reads a text of one document. `prefix` leads from its root to the value that paths start from. */
export function readLocated(text: string, prefix: readonly string[] = [], dialect?: Dialect): LocatedDocument {
  const { documents, syntaxErrors: found, placeOf } = readDocuments(text, dialect);
  const [{ tree, value } = { tree: new Document(), value: null }, ...more] = documents;
  const syntaxErrors = [...found];
  // A `---` at the end begins one that is empty.
  const second = more.find((document) => document.value !== null);
  if (second !== undefined) {
    syntaxErrors.push({ message: "a second document begins here; want one", ...placeOf(second.tree.range?.[0] ?? 0) });
  }
  return {
    value: syntaxErrors.length === 0 ? value : undefined,
    tree,
    syntaxErrors,
    locate: (path, from = prefix) => placeOf(offsetOf(tree, [...from, ...splitPath(path)])),
  };
}

/** `a.b[2].c` -> `a`, `b`, `2`, `c`. */
function splitPath(path: string): string[] {
  return path === "" ? [] : path.replace(/\[(\d+)\]/g, ".$1").split(".");
}

function offsetOf(tree: Document, path: readonly string[]): number {
  let node: unknown = tree.contents;
  let offset = tree.contents?.range?.[0] ?? 0;
  for (const key of path) {
    const parent = resolved(tree, node);
    const pair = pairIn(tree, parent, key);
    node = isSeq(parent) ? parent.items[Number(key)] : pair?.value;
    const found = pair?.key ?? node;
    if (!isNode(found)) break;
    offset = found.range?.[0] ?? offset;
  }
  return offset;
}

/** A key of a map: its own, or one that it has by a merge key. */
function pairIn(tree: Document, map: unknown, name: string): Pair | undefined {
  if (!isMap(map)) return undefined;
  const own = map.items.find(({ key }) => isScalar(key) && String(key.value) === name);
  const merged = map.items
    .filter(({ key }) => isScalar(key) && typeof key.value === "symbol")
    .flatMap(({ value }) => (isSeq(value) ? value.items : [value]));
  return own ?? merged.map((source) => pairIn(tree, resolved(tree, source), name)).find(Boolean);
}

function resolved(tree: Document, node: unknown): unknown {
  return isAlias(node) ? node.resolve(tree) : node;
}
