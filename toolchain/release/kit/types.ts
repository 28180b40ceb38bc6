/**
 * Vendors the declaration files of two dependencies. A program must compile with any settings, but their types need newer
 * settings than `pulumi new typescript` writes.
 */
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, posix, relative, sep } from "node:path";
import { kit, root } from "./paths.ts";

const grafana = "@grafana/grafana-foundation-sdk";

/** The source of each module's declarations, and their path in the package. */
const vendoredTypes: Readonly<Record<string, { from: string; to: string }>> = {
  [`${grafana}/dashboard`]: { from: `${grafana}/dist/dashboard/index.d.ts`, to: "types/grafana/dashboard/index.d.ts" },
  [`${grafana}/cog`]: { from: `${grafana}/dist/cog/index.d.ts`, to: "types/grafana/cog/index.d.ts" },
  zod: { from: "zod/index.d.cts", to: "types/zod/index.d.cts" },
  "zod/v4/core": { from: "zod/v4/core/index.d.cts", to: "types/zod/v4/core/index.d.cts" },
};

/** The messages of sixty locales, whose files do not compile with older settings. */
const localesExport = /^export \* as locales .*\n/gm;

const imports = /(from |import\()(["'])([^"']+)\2/g;

/** Copies the vendored declarations into the package, and removes declaration files that no import reaches. */
export function finalizeTypes(entries: readonly string[]): void {
  for (const { from, to } of Object.values(vendoredTypes)) vendorTypes(join(root, "node_modules", from), join(kit, to));
  const used = new Set<string>();
  for (const entry of entries) markReachable(join(kit, entry), used);
  for (const file of globSync("**/*.d.{ts,cts}", { cwd: kit })) if (!used.has(join(kit, file))) rmSync(join(kit, file));
}

/** Returns the specifier that a declaration file must use for `module`. */
export function resolveTypesSpecifier(file: string, module: string): string {
  const vendoredPath = vendoredTypes[module]?.to;
  if (vendoredPath === undefined) return module;
  return posix.relative(posix.dirname(file), vendoredPath).replace(/\.d\.(c?)ts$/, ".$1js");
}

function vendorTypes(from: string, to: string): void {
  if (existsSync(to)) return;
  const text = readFileSync(from, "utf8").replace(localesExport, "");
  mkdirSync(dirname(to), { recursive: true });
  writeFileSync(to, text);
  for (const target of listRelativeImports(from, text))
    vendorTypes(target, join(dirname(to), relative(dirname(from), target)));
}

function markReachable(file: string, used: Set<string>): void {
  if (used.has(file)) return;
  used.add(file);
  for (const target of listRelativeImports(file, readFileSync(file, "utf8"))) markReachable(target, used);
}

function listRelativeImports(file: string, text: string): string[] {
  const names = [...text.matchAll(imports)].map(([, , , name = ""]) => name).filter((name) => name.startsWith("."));
  return names.map((name) => {
    const target = join(dirname(file), name.replace(/\.(c?)js$/, ".d.$1ts"));
    const found = [target, `${target}.d.ts`, join(target, "index.d.ts")].find(
      (path) => /\.c?ts$/.test(path) && existsSync(path),
    );
    if (found === undefined)
      throw new Error(`${relative(root, file).split(sep).join("/")}: no type declarations found for ${name}`);
    return found;
  });
}
