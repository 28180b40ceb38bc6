/** Finds the tests that set each option, by the keys of their object literals and by dotted paths. */
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import ts from "typescript";
import { camelCase } from "../kit/naming.ts";

const root = join(import.meta.dirname, "..", "..");

/** Tests of parsing, rules and imports show that a value is accepted, not that it has an effect. */
const testFiles = {
  include: ["**/*.test.ts", "**/testing/**/*.ts", "test/**/*.ts"],
  exclude: [
    "**/node_modules",
    "dist",
    "test/bench",
    "schema/{concerns,emit,import,kit,presets,rules,testing}",
    "toolchain",
  ],
};

/**
 * Scans the tests once, and returns a lookup by option path. A test sets an option if it has the option's key under its
 * section's key. Helpers often take one section, so the key alone counts if the file also has the section's key, or is beside
 * one of the option's `readers`.
 */
export function findTests(): (path: readonly string[], readers: readonly string[]) => string[] {
  const files = globSync(testFiles.include, { cwd: root, exclude: testFiles.exclude });
  const keysByFile = files.map((file) => ({ file, keys: listKeys(file) }));
  return (path, readers) => {
    const [key = "", section = ""] = path.filter((name) => name !== "[]" && name !== "*").reverse();
    const sets = (file: string, keys: ReadonlySet<string>) => {
      if (keys.has(`${section}.${key}`)) return true;
      if (!keys.has(key)) return false;
      return keys.has(section) || readers.some((reader) => dirname(reader) === dirname(file));
    };
    return keysByFile.filter(({ file, keys }) => sets(file, keys)).map(({ file }) => file);
  };
}

/** Returns each key of a file in camelCase, alone and after its parent: `port` and `api.port`. */
function listKeys(file: string): Set<string> {
  const keys = new Set<string>();
  const add = (parent: string, dotted: string): string =>
    dotted
      .split(".")
      .map(camelCase)
      .reduce((outer, key) => {
        keys.add(key).add(`${outer}.${key}`);
        return key;
      }, parent);
  const visit = (node: ts.Node, parent: string): void => {
    let key = parent;
    if (ts.isPropertyAssignment(node) || ts.isShorthandPropertyAssignment(node) || ts.isVariableDeclaration(node)) {
      if (ts.isIdentifier(node.name) || ts.isStringLiteral(node.name)) key = add(parent, node.name.text);
    } else if (ts.isStringLiteral(node) && /^\w+(\.\w+)+$/.test(node.text)) add("", node.text);
    ts.forEachChild(node, (child) => {
      visit(child, key);
    });
  };
  visit(ts.createSourceFile(file, readFileSync(join(root, file), "utf8"), ts.ScriptTarget.Latest), "");
  return keys;
}
