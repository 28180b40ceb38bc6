/** Bundles the node program with all its dependencies, so that a host needs neither npm nor a registry. */
import { createHash } from "node:crypto";
import { cp, mkdir, mkdtemp, readFile, readdir, symlink } from "node:fs/promises";
import { realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join, relative, sep } from "node:path";
import type { Runtime } from "../process/programs.ts";
import { getScratchDirectory } from "./scratch.ts";

/** A directory that is ready to be copied to a host. */
export interface Bundle {
  directory: string;
  /** Entry file, relative to the directory. */
  entry: string;
  /** SHA-256 of paths and contents, so that equal bundles get the same name on the host. */
  checksum: string;
}

interface PackageManifest {
  name: string;
  dependencies?: Record<string, string>;
}

/** Files that a node never runs. */
const excludedPaths =
  /(?:^|\/)(?:node_modules|test|tests|docs|examples|benchmarks?|\.github)(?:\/|$)|\.test\.[cm]?[jt]s$|\.d\.[cm]?ts$|\.map$|\.md$/;

const bundles = new Map<string, Promise<Bundle>>();

/** Every unit compares its runtime with the bundle, so a run creates it only once. */
export function getBundle(runtime: Runtime): Promise<Bundle> {
  const bundle = bundles.get(runtime.directory) ?? createBundle(runtime);
  bundles.set(runtime.directory, bundle);
  return bundle;
}

/**
 * Copies the runtime and its production dependencies. The kit's packages go to `packages/` and are linked from
 * `node_modules/`, because in a checkout they are TypeScript, which Node.js does not run under `node_modules/`.
 */
async function createBundle(runtime: Runtime): Promise<Bundle> {
  const directory = await mkdtemp(join(getScratchDirectory(), "bundle-"));
  const root = realpathSync(runtime.directory);
  await mkdir(join(directory, "node_modules", "@quorumkit"), { recursive: true });
  await mkdir(join(directory, "packages"));
  await copyTree(root, directory, new Map());
  const entry = join("packages", "node-runtime", relative(root, realpathSync(runtime.entry)));
  return { directory, entry, checksum: await checksumTree(directory) };
}

/**
 * Copies a package and its dependencies.
 *
 * @param copied the sources of the top-level packages, by name
 * @param nestedPath the destination of a second version of a package, which is below its dependent
 */
async function copyTree(
  source: string,
  directory: string,
  copied: Map<string, string>,
  nestedPath?: string,
): Promise<void> {
  const manifest = JSON.parse(await readFile(join(source, "package.json"), "utf8")) as PackageManifest;
  const isKitPackage = nestedPath === undefined && (copied.size === 0 || manifest.name.startsWith("@quorumkit/"));
  const modulePath = nestedPath ?? join(directory, "node_modules", manifest.name);
  const destination = isKitPackage ? join(directory, "packages", basename(manifest.name)) : modulePath;
  if (nestedPath === undefined) copied.set(manifest.name, source);
  await cp(source, destination, {
    recursive: true,
    dereference: true,
    filter: (path) => path === source || !excludedPaths.test(relative(source, path).split(sep).join("/")),
  });
  if (isKitPackage) await symlink(relative(dirname(modulePath), destination), modulePath);

  for (const name of Object.keys(manifest.dependencies ?? {})) {
    const dependency = locatePackage(source, name);
    const known = copied.get(name);
    if (known === undefined) await copyTree(dependency, directory, copied);
    else if (known !== dependency)
      await copyTree(dependency, directory, copied, join(destination, "node_modules", name));
  }
}

function locatePackage(from: string, name: string): string {
  const paths = createRequire(join(from, "package.json")).resolve.paths(name) ?? [];
  for (const path of paths) {
    try {
      return dirname(realpathSync(join(path, name, "package.json")));
    } catch {
      // Not found here; try the next directory up.
    }
  }
  throw new Error(`cannot bundle the node runtime: its dependency ${name} is not installed. Fix: npm install`);
}

async function checksumTree(directory: string): Promise<string> {
  const hash = createHash("sha256");
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  for (const file of files.sort()) {
    hash.update(`${relative(directory, file)}\0`);
    hash.update(await readFile(file));
  }
  return hash.digest("hex");
}
