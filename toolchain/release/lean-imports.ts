/** Keeps what a node never uses out of its memory: four kinds of imports would bring it along. */
import { readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { join } from "node:path";
import type { Plugin } from "esbuild";

const schema = join(import.meta.dirname, "..", "..", "schema");

/** `import { a, type B } from "place"`, or `export`. */
const namesFrom = /^(?:import|export) \{([^}]*)\} from "([^"]+)";/gm;

function namesIn(list: string): string[] {
  return list
    .split(",")
    .map((name) => name.trim())
    .filter((name) => name !== "" && !name.startsWith("type "));
}

/** The file that has each export of the schema. */
const homes = new Map(
  [...readFileSync(join(schema, "index.ts"), "utf8").matchAll(namesFrom)].flatMap(([, list = "", file = ""]) =>
    namesIn(list).map((name) => [name, join(schema, file)] as const),
  ),
);

/**
 * The text of a module for the bundle. Through the schema's index a node would build the options of all targets and the import of
 * other formats, since commands need them; through zod's `z` it would hold its messages in all languages.
 */
export function leanText(path: string): string {
  return readFileSync(path, "utf8")
    .replace('import { z } from "zod";', 'import * as z from "zod";')
    .replaceAll(namesFrom, (whole, list: string, place: string) => {
      if (place !== "@quorumkit/schema") return whole;
      const keyword = whole.slice(0, whole.indexOf(" "));
      return namesIn(list)
        .map((name) => `${keyword} { ${name} } from ${JSON.stringify(homes.get(name.split(" ")[0] ?? "") ?? place)};`)
        .join(" ");
    });
}

/** Comes after the plug-ins that load modules themselves; those take {@link leanText}. */
export const leanImports: Plugin = {
  name: "lean-imports",
  setup(builder) {
    builder.onLoad({ filter: /\.ts$/ }, ({ path }) => ({ contents: leanText(path), loader: "ts" }));
    // Fastify asks for its own compilers of schemas only where it is given none; their text is a fifth of the program's.
    builder.onResolve({ filter: /^@fastify\/(ajv|fast-json-stringify)-compiler$/ }, ({ path }) => ({
      path,
      namespace: "left-out",
    }));
    builder.onLoad({ filter: /./, namespace: "left-out" }, ({ path }) => ({
      contents: `throw new Error("${path} is not in the bundle: give fastify the compilers of zod");`,
    }));
    // Importing a module of Node.js reads all its members, and some load much: those of node:http the whole of fetch, those
    // of node:tls all root certificates. Here only those are read that are used.
    builder.onResolve({ filter: /^(node:)?[a-z0-9_/]+$/ }, ({ path, kind }) =>
      kind === "import-statement" && isBuiltin(path)
        ? { path: path.replace(/^(node:)?/, "node:"), namespace: "builtin" }
        : undefined,
    );
    builder.onLoad({ filter: /./, namespace: "builtin" }, ({ path }) => ({
      contents: [
        `const whole = /* @__PURE__ */ process.getBuiltinModule("${path}");`,
        "const member = (name) => whole[name];",
        "export default whole;",
        ...Object.keys(process.getBuiltinModule(path) ?? {}).map(
          (name) => `const ${name}$ = /* @__PURE__ */ member("${name}"); export { ${name}$ as ${name} };`,
        ),
      ].join("\n"),
    }));
  },
};
