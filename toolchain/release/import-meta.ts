/**
 * Modules locate files through `import.meta.url` and `import.meta.dirname`. In a bundle, these keep the values that they
 * would have if each module were a separate JavaScript file.
 */
import { readFileSync } from "node:fs";
import { dirname, relative, sep } from "node:path";
import type { Plugin } from "esbuild";

/**
 * Returns the banner of each bundle file: the bundle's root URL, and the globals that CommonJS packages expect. Names start
 * with `bundle` because all bundled modules share this scope.
 * @param pathToRoot the path from the file's folder to the bundle's root
 */
export function bundlePreamble(pathToRoot: string): string {
  return [
    'import { createRequire as bundleCreateRequire } from "node:module";',
    'import { fileURLToPath as bundlePathOf } from "node:url";',
    `const bundleRoot = new URL("${pathToRoot === "" ? "." : pathToRoot}/", import.meta.url).href;`,
    "const require = bundleCreateRequire(import.meta.url);",
    "const __filename = import.meta.filename;",
    "const __dirname = import.meta.dirname;",
  ].join("\n");
}

/** Replaces `import.meta` paths in the modules under `source` with their original locations. */
export function preserveImportMeta(source: string): Plugin {
  return {
    name: "preserve-import-meta",
    setup(builder) {
      builder.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const modulePath = relative(source, path).replaceAll(sep, "/");
        if (modulePath.startsWith("..") || modulePath.includes("node_modules/")) return undefined;
        const urlExpression = (name: string) => `new URL(${JSON.stringify(name)}, bundleRoot)`;
        const contents = readFileSync(path, "utf8")
          .replaceAll("import.meta.url", `${urlExpression(modulePath.replace(/\.ts$/, ".js"))}.href`)
          .replaceAll("import.meta.dirname", `bundlePathOf(${urlExpression(dirname(modulePath))})`);
        return { contents, loader: "ts" };
      });
    },
  };
}
