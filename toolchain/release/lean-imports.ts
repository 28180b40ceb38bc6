/** Rewrites the imports that would load code into memory that a node never uses. */
import { readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { join } from "node:path";
import type { Plugin } from "esbuild";

const schema = join(import.meta.dirname, "..", "..", "schema");

/** Matches `import { a, type B } from "module"`, and the same with `export`. */
const namedImportPattern = /^(?:import|export) \{([^}]*)\} from "([^"]+)";/gm;

function parseValueNames(list: string): string[] {
  return list
    .split(",")
    .map((name) => name.trim())
    .filter((name) => name !== "" && !name.startsWith("type "));
}

/** Maps each export of the schema to the file that defines it. */
const schemaExportFiles = new Map(
  [...readFileSync(join(schema, "index.ts"), "utf8").matchAll(namedImportPattern)].flatMap(([, list = "", file = ""]) =>
    parseValueNames(list).map((name) => [name, join(schema, file)] as const),
  ),
);

/**
 * Returns a module's source with narrower imports. The schema's index would load the options of all targets and the
 * importers of other formats, which only commands need. zod's `z` would load the messages of all locales.
 */
export function readWithLeanImports(path: string): string {
  return readFileSync(path, "utf8")
    .replace('import { z } from "zod";', 'import * as z from "zod";')
    .replaceAll(namedImportPattern, (statement, list: string, specifier: string) => {
      if (specifier !== "@quorumkit/schema") return statement;
      const keyword = statement.slice(0, statement.indexOf(" "));
      return parseValueNames(list)
        .map(
          (name) =>
            `${keyword} { ${name} } from ${JSON.stringify(schemaExportFiles.get(name.split(" ")[0] ?? "") ?? specifier)};`,
        )
        .join(" ");
    });
}

/** Must come after plugins that load modules themselves. Those use {@link readWithLeanImports}. */
export const leanImports: Plugin = {
  name: "lean-imports",
  setup(builder) {
    // undici's switch for leaving out its second, experimental HTTP parser.
    builder.initialOptions.define = { ...builder.initialOptions.define, esbuildDetection: '"bundled"' };
    builder.onLoad({ filter: /\.ts$/ }, ({ path }) => ({ contents: readWithLeanImports(path), loader: "ts" }));
    // Fastify loads its default schema compilers only if it is given none. They are a fifth of the bundle's size.
    builder.onResolve({ filter: /^@fastify\/(ajv|fast-json-stringify)-compiler$/ }, ({ path }) => ({
      path,
      namespace: "left-out",
    }));
    builder.onLoad({ filter: /./, namespace: "left-out" }, ({ path }) => ({
      contents: `throw new Error("${path} is not in the bundle: give fastify the compilers of zod");`,
    }));
    // Importing a Node.js builtin evaluates all its exports, and some are expensive: node:http loads all of fetch, and
    // node:tls all root certificates. This shim reads only the exports that are used.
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
