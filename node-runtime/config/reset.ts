/** Resets a section of a config file to its defaults, preserving comments and all other content. */
import { realpath, stat } from "node:fs/promises";
import {
  configChecksum,
  isMap as isPlainMap,
  listChanges,
  nearest,
  nodeConfigSchema,
  readNodeConfig,
  snakeCase,
  toWire,
  type Change,
  type NodeConfig,
  dialectOf,
  documentText,
} from "@quorumkit/schema";
import { isMap, isScalar, type Document } from "yaml";
import { replaceFile } from "../common/files.ts";
import { readConfigFile } from "./file.ts";
import { type LocatedProblem, requireConfig } from "./problems.ts";

/** These sections identify the node and have no defaults. */
const identitySections: ReadonlySet<string> = new Set(["system", "node", "cluster"]);

/** Valid values of `reset-config --component`. */
export const components: readonly string[] = Object.keys(nodeConfigSchema.shape)
  .map(snakeCase)
  .filter((name) => !identitySections.has(name))
  .map((name) => name.replaceAll("_", "-"));

/** The file is written only if the outcome is `written`. */
type ResetResult =
  | { outcome: "written"; changes: readonly Change[] }
  | { outcome: "unchanged" }
  | { outcome: "unknown"; message: string; known: readonly string[] }
  | { outcome: "invalid"; problems: readonly LocatedProblem[] }
  | { outcome: "not-hot"; changes: readonly Change[]; message: string };

/**
 * Resets a component and replaces the file atomically.
 * @param onlyHot reject a reset that would require a restart
 * @throws ConfigError if the file is unreadable, already invalid, or cannot be written
 */
export async function resetComponent(
  file: string,
  component: string,
  { onlyHot }: { onlyHot: boolean },
): Promise<ResetResult> {
  const name = component.replaceAll("_", "-");
  if (!components.includes(name)) {
    const near = nearest(name, components);
    const message = `unknown component ${JSON.stringify(component)}${near === undefined ? "" : `; did you mean ${near}?`}`;
    return { outcome: "unknown", message, known: components };
  }
  // Preserve symlinks (as in Kubernetes volume mounts) by replacing their target.
  const path = await realpath(file).catch(() => file);
  const { tree: document, value, where } = await readConfigFile(path);
  const before = requireConfig(value, where);
  const section = name.replaceAll("-", "_");
  const defaults = toWire(nodeConfigSchema, getDefaults(before)) as Record<string, unknown>;
  const present = document.get(section, true);
  if (isMap(present)) resetMap(document, [section], defaults[section]);
  const { value: after, errors } = readNodeConfig(document.toJS());
  if (after === undefined) {
    return { outcome: "invalid", problems: errors.map((problem) => ({ ...problem, where: where(problem.path) })) };
  }
  const changes = listChanges(nodeConfigSchema, before, after);
  if (changes.length === 0 || configChecksum(before) === configChecksum(after)) return { outcome: "unchanged" };
  const restartRequired = changes.filter(({ apply }) => apply !== "hot");
  if (onlyHot && restartRequired.length > 0) {
    const list = restartRequired.map((change) => `${change.path} (${change.apply})`).join(", ");
    return { outcome: "not-hot", changes: restartRequired, message: `needs a restart: ${list}; nothing was changed` };
  }
  await writeDocument(path, document);
  return { outcome: "written", changes };
}

function getDefaults(config: NodeConfig): NodeConfig {
  const { value } = readNodeConfig({ system: config.system, node: { id: config.node.id } });
  if (value === undefined) throw new Error(`the defaults of system ${config.system} are not valid`);
  return value;
}

/** Resets each key in the file to its default, or removes it if it has none. Adds no keys. */
function resetMap(document: Document, path: readonly string[], defaults: unknown): void {
  const map = document.getIn(path, true);
  if (!isMap(map)) return;
  for (const { key } of [...map.items]) {
    const name = isScalar(key) ? String(key.value) : String(key);
    const keyPath = [...path, name];
    const defaultValue = getOwnValue(defaults, name);
    const node = document.getIn(keyPath, true);
    if (defaultValue === undefined) document.deleteIn(keyPath);
    else if (isMap(node) && isPlainMap(defaultValue)) resetMap(document, keyPath, defaultValue);
    // Updating a scalar in place preserves its comment.
    else if (isScalar(node) && !isPlainMap(defaultValue) && !Array.isArray(defaultValue)) node.value = defaultValue;
    else document.setIn(keyPath, document.createNode(defaultValue));
  }
}

function getOwnValue(map: unknown, name: string): unknown {
  return isPlainMap(map) && Object.hasOwn(map, name) ? map[name] : undefined;
}

/** Replaces a file with the document, in the file's format: JSON stays JSON. */
export async function writeDocument(path: string, document: Document, replace = replaceFile): Promise<void> {
  const text =
    dialectOf(path) === "json"
      ? `${JSON.stringify(document.toJS(), null, 2)}\n`
      : documentText(document, { lineWidth: 0 });
  await replace(path, text, (await stat(path)).mode & 0o777);
}
