/** Keeps what a node never uses out of its memory: three kinds of imports would bring it along. */
import { readFileSync } from "node:fs";
import http from "node:http";
import { join } from "node:path";
import type { Plugin } from "esbuild";

const schema = join(import.meta.dirname, "..", "schema");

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
    // Importing node:http reads all its members, and three of them load the whole of fetch. Here each is read where it is used.
    builder.onResolve({ filter: /^(node:)?http$/ }, ({ kind }) =>
      kind === "import-statement" ? { path: "http", namespace: "builtin" } : undefined,
    );
    builder.onLoad({ filter: /./, namespace: "builtin" }, () => ({
      contents: [
        'const http = process.getBuiltinModule("node:http");',
        "const member = (name) => http[name];",
        "export default http;",
        ...Object.keys(http).map((name) => `export const ${name} = /* @__PURE__ */ member("${name}");`),
      ].join("\n"),
    }));
  },
};
