/** Applies a format's mapping table to a config file. Every key is mapped, dropped with a reason, or reported as an error. */
import { isMap } from "../kit/maps.ts";
import { clusterSpecSchema } from "../cluster-spec.ts";
import { camelCase, formatPath } from "../kit/naming.ts";
import { hidden, isSecret, nearest, show } from "../kit/problems.ts";
import { schemaAt } from "../kit/walk.ts";
import { parsePath, type Draft } from "./draft.ts";
import type { Entry, Format } from "./types.ts";

interface MappingTree {
  children: Map<string, MappingTree>;
  entries: Entry[];
}

interface WalkContext {
  draft: Draft;
  /** The actual keys and indexes. */
  path: readonly (string | number)[];
  /** The indexes that replace each `[]` in `to`, outermost first. */
  positions: readonly number[];
}

/** Placeholders in the systems' example configs: `NODE_1_IP`, `PEER_ID`, `$2b$12$...`. */
const placeholder = /(?:^|[^A-Za-z0-9])[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)*_(?:IP|ID)(?:$|[^A-Za-z0-9])|\.\.\.$/;

export function applyTable(format: Format, draft: Draft): void {
  walk(buildTree(format.entries), draft.source, { draft, path: [], positions: [] });
}

/** Counts the values in a file that a format recognizes. */
export function countKnown(format: Format, source: unknown): number {
  return count(buildTree(format.entries), source);
}

function buildTree(entries: readonly Entry[]): MappingTree {
  const root: MappingTree = { children: new Map(), entries: [] };
  for (const entry of entries) {
    let node = root;
    for (const part of parsePath(entry.from)) {
      const next = node.children.get(String(part)) ?? { children: new Map<string, MappingTree>(), entries: [] };
      node.children.set(String(part), next);
      node = next;
    }
    node.entries.push(entry);
  }
  return root;
}

function findChild(tree: MappingTree, name: string): MappingTree | undefined {
  return tree.children.get(name) ?? tree.children.get("*");
}

function count(tree: MappingTree, value: unknown): number {
  if (tree.entries.some((entry) => entry.action !== "key")) return 1;
  const item = tree.children.get("[]");
  if (Array.isArray(value))
    return item === undefined ? 0 : value.reduce<number>((sum, each) => sum + count(item, each), 0);
  if (!isMap(value)) return 0;
  return Object.entries(value).reduce((sum, [name, each]) => {
    const child = findChild(tree, name);
    return child === undefined ? sum : sum + count(child, each);
  }, 0);
}

function walk(tree: MappingTree, value: unknown, context: WalkContext): void {
  if (value === null || (tree.children.has("[]") && Array.isArray(value) && value.length === 0)) {
    noteEmpty(context);
    return;
  }
  for (const entry of tree.entries) if (entry.action === "key") apply(entry, context.path.at(-1), context);
  const entries = tree.entries.filter((entry) => entry.action !== "key");
  if (entries.length > 0) {
    for (const entry of entries) apply(entry, value, context);
    return;
  }
  const item = tree.children.get("[]");
  if (item !== undefined && Array.isArray(value)) {
    value.forEach((each, index) => {
      walk(item, each, { ...context, path: [...context.path, index], positions: [...context.positions, index] });
    });
    return;
  }
  if (item !== undefined || !isMap(value)) {
    const want = item === undefined ? "a section" : "a list";
    const path = formatPath(context.path);
    context.draft.problem({ path, message: `${leafName(context)} must be ${want}`, got: hidden, want, rule: "type" });
    return;
  }
  Object.entries(value).forEach(([name, each], index) => {
    const child = findChild(tree, name);
    const path = [...context.path, name];
    if (child === undefined) reportUnknownKey(tree, name, context);
    else if (tree.children.has(name)) walk(child, each, { ...context, path });
    else walk(child, each, { ...context, path, positions: [...context.positions, index] });
  });
}

function apply(entry: Entry, value: unknown, context: WalkContext): void {
  const { draft } = context;
  const from = formatPath(context.path);
  if (entry.action === "handled") return;
  if (entry.action === "dropped" || entry.to === undefined) {
    draft.note({ kind: "dropped", from: entry.from, reason: entry.reason ?? "", ...rulingField(entry) });
    return;
  }
  const to = fillPositions(entry.to, context.positions);
  const secret = isSecret(schemaAt(clusterSpecSchema, parsePath(to).map(schemaName), draft.spec)) || isSecretName(to);
  const got = secret ? hidden : value;
  const converted = entry.conversion === undefined ? value : entry.conversion.convert(value);
  if (entry.conversion !== undefined && converted === undefined) {
    const want = entry.conversion.expected;
    const message = `${leafName(context)} must be ${want}, got ${show(got)}`;
    draft.problem({ path: from, message, got, want, rule: "type", ...rulingField(entry) });
    return;
  }
  if (containsPlaceholder(value)) {
    const message = `${leafName(context)} contains a placeholder`;
    const want = "the actual value";
    draft.problem({ path: from, message, got, want, rule: "placeholder", ruling: "import.placeholders" });
  }
  draft.set(to, converted, [from]);
  noteChange(entry, { changed: JSON.stringify(converted) !== JSON.stringify(value), draft });
  if (secret) {
    const reason = "the file contains this secret in plain text; store it with `pulumi config set --secret`";
    draft.note({ kind: "secret", from: entry.from, to: entry.to, reason, ruling: "import.secrets" });
  }
}

function noteChange(entry: Entry, { changed, draft }: { changed: boolean; draft: Draft }): void {
  const to = entry.to ?? "";
  if (changed) {
    const reason = entry.reason ?? "converted to the spec's format";
    draft.note({ kind: "converted", from: entry.from, to, reason, ...rulingField(entry) });
  } else if (entry.group !== undefined) {
    draft.note({ kind: "renamed", ...entry.group, reason: "the section has a different path in the spec" });
  } else if (entry.action === "key" || entry.from !== to) {
    draft.note({ kind: "renamed", from: entry.from, to, reason: "the option has a different name in the spec" });
  }
}

function noteEmpty({ draft, path }: WalkContext): void {
  const reason = "the value is empty, so the default applies";
  draft.note({ kind: "dropped", from: formatPath(path), reason, ruling: "import.empty-values" });
}

function reportUnknownKey(tree: MappingTree, name: string, { draft, path }: WalkContext): void {
  const known = [...tree.children.keys()].filter((child) => child !== "[]" && child !== "*");
  const suggestion = nearest(name, known);
  const owner = path.length === 0 ? "the file" : formatPath(path);
  const message = `${name} is not a key of ${owner}${suggestion === undefined ? "" : `; did you mean ${suggestion}?`}`;
  const want = suggestion ?? (known.length > 0 && known.length <= 12 ? `one of ${known.join(", ")}` : "it removed");
  draft.problem({ path: formatPath([...path, name]), message, got: hidden, want, rule: "unknown-key" });
}

function fillPositions(to: string, positions: readonly number[]): string {
  let next = 0;
  return to.replace(/\[\]/g, () => `[${positions[next++] ?? 0}]`);
}

function schemaName(part: string | number): string | number {
  return typeof part === "number" ? part : camelCase(part);
}

/** Providers are a union whose branch is unknown until their type is set, so their secrets are detected by name. */
function isSecretName(to: string): boolean {
  return /(?:^|[._])secret$/.test(to);
}

function containsPlaceholder(value: unknown): boolean {
  if (typeof value === "string") return placeholder.test(value);
  return Array.isArray(value) && value.some((item) => containsPlaceholder(item));
}

function rulingField(entry: Entry): { ruling?: string } {
  return entry.ruling === undefined ? {} : { ruling: entry.ruling };
}

function leafName({ path }: WalkContext): string {
  return path.length === 0 ? "the file" : formatPath(path.slice(-1));
}
