/**
 * Modules find files beside themselves by `import.meta.url` and `import.meta.dirname`. In a bundle these keep the values that
 * they would have if every module still stood in its own file, as JavaScript.
 */
import { readFileSync } from "node:fs";
import { dirname, relative, sep } from "node:path";
import type { Plugin } from "esbuild";

/**
 * What each file of a bundle begins with: the folder that places count from, and what CommonJS packages expect to find. Names
 * begin with `bundle`, because the modules of the bundle share this scope.
 *
 * @param top the way from the file's folder to that one
 */
export function placesPreamble(top: string): string {
  return [
    'import { createRequire as bundleCreateRequire } from "node:module";',
    'import { fileURLToPath as bundlePathOf } from "node:url";',
    `const bundleRoot = new URL("${top === "" ? "." : top}/", import.meta.url).href;`,
    "const require = bundleCreateRequire(import.meta.url);",
    "const __filename = import.meta.filename;",
    "const __dirname = import.meta.dirname;",
  ].join("\n");
}

/** Puts the places of the modules below `source` into them. */
export function keepPlaces(source: string, read = (path: string) => readFileSync(path, "utf8")): Plugin {
  return {
    name: "keep-places",
    setup(builder) {
      builder.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const place = relative(source, path).replaceAll(sep, "/");
        if (place.startsWith("..") || place.includes("node_modules/")) return undefined;
        const urlOf = (name: string) => `new URL(${JSON.stringify(name)}, bundleRoot)`;
        const contents = read(path)
          .replaceAll("import.meta.url", `${urlOf(place.replace(/\.ts$/, ".js"))}.href`)
          .replaceAll("import.meta.dirname", `bundlePathOf(${urlOf(dirname(place))})`);
        return { contents, loader: "ts" };
      });
    },
  };
}
