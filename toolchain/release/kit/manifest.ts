/** Generates the published package.json, and shims for the former `@quorumkit/*` package names. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { kit, libraries, root } from "./paths.ts";

/** npm warns about scripts in an installed package. */
const repositoryOnlyFields = ["private", "workspaces", "scripts", "devDependencies", "allowScripts"];

/**
 * The provider SDKs are peers and also dependencies, because Yarn does not install missing peers. The former package names are
 * optional, because pnpm 10 cannot resolve folders inside a package.
 */
export function publishedManifest(): Record<string, unknown> {
  const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as Record<string, unknown>;
  return Object.fromEntries(Object.entries(manifest).filter(([field]) => !repositoryOnlyFields.includes(field)));
}

/**
 * Writes packages with the former names that re-export `quorumkit`. They import it by name, because some package managers
 * copy them.
 */
export function writeLegacyPackages(): void {
  const { version, license } = publishedManifest();
  for (const [name, subpath] of Object.entries(libraries)) {
    const folder = join(kit, "names", name);
    const target = JSON.stringify(["quorumkit", subpath].filter((part) => part !== "").join("/"));
    mkdirSync(folder, { recursive: true });
    writeJson(join(folder, "package.json"), { name: `@quorumkit/${name}`, version, license, main: "index.js" });
    writeFileSync(join(folder, "index.js"), `module.exports = require(${target});\n`);
    writeFileSync(join(folder, "index.d.ts"), `export * from ${target};\n`);
  }
  // Projects of earlier releases name this folder in Pulumi.yaml.
  const provider = join("provider", "pulumi-resource-quorumkit");
  const launcher = join(kit, "names", "components", provider);
  mkdirSync(dirname(launcher));
  const here = '$(cd "$(dirname "$0")" && pwd -P)';
  writeFileSync(launcher, `#!/bin/sh\nexec "${here}/../../../components/${provider}" "$@"\n`, { mode: 0o755 });
  // `--policy-pack` points to this folder.
  cpSync(join(root, "policy", "PulumiPolicy.yaml"), join(kit, "names", "policy", "PulumiPolicy.yaml"));
}

export function writeJson(file: string, value: unknown): void {
  writeFileSync(file, `${JSON.stringify(value, null, 2)}\n`);
}
