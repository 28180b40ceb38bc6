/**
 * `node toolchain/release/bundle.ts`: bundles the node runtime and its dependencies into dist/runtime/. That folder runs on
 * any Node.js 24 without node_modules, and is shipped to container images and hosts.
 */
import { createHash } from "node:crypto";
import { chmodSync, cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, extname, join, relative, sep } from "node:path";
import process from "node:process";
import { build, type Plugin } from "esbuild";
import { copyNativeAddons, findNativeAddons, relocateNativeAddons } from "./native-addons.ts";
import { preserveImportMeta, bundlePreamble } from "./import-meta.ts";

const root = join(import.meta.dirname, "..", "..");
const source = join(root, "node-runtime");
const defaultOutput = join(root, "dist", "runtime");

/** Maps each entry point to its output file. A worker thread needs its own file. */
const entries = {
  "bin/quorumkit-node.ts": "quorumkit-node.mjs",
  "index.ts": "index.mjs",
  "common/loop-guard-thread.ts": "common/loop-guard-thread.js",
  "store/embedded/worker.ts": "store/embedded/worker.js",
  "p2p/worker/worker.ts": "p2p/worker/worker.js",
  "http/access/password-worker.ts": "http/access/password-worker.js",
  "backup/repository/passphrase-worker.ts": "backup/repository/passphrase-worker.js",
  "workloads/artifacts/blocks/worker.ts": "workloads/artifacts/blocks/worker.js",
  "workloads/vectors/local-index/worker.ts": "workloads/vectors/local-index/worker.js",
  "workloads/vectors/input/parse-worker.ts": "workloads/vectors/input/parse-worker.js",
} as const;

export interface RuntimeBundle {
  directory: string;
  /** The path of the script that starts a node. */
  entry: string;
  /** The total size of all files. */
  bytes: number;
  /** The bundled modules, relative to the repository's root. */
  inputs: string[];
}

/** Builds the bundle in a folder, which is emptied first. */
export async function bundleRuntime(directory: string = defaultOutput): Promise<RuntimeBundle> {
  rmSync(directory, { recursive: true, force: true });
  const addons = findNativeAddons(source);
  const plugins = [preserveImportMeta(source), relocateNativeAddons(addons)];
  const inputs = new Set<string>();
  for (const [top, files] of Map.groupBy(Object.entries(entries), ([, to]) => dirname(to))) {
    for (const input of await bundleFolder(top, files, directory, plugins)) inputs.add(input);
  }
  copyNativeAddons(addons, directory);
  copyStatusPage(join(directory, "status-page"));
  writeManifest(join(directory, "package.json"));
  writeTypes(join(directory, "index.d.mts"));
  const entry = join(directory, entries["bin/quorumkit-node.ts"]);
  chmodSync(entry, 0o755);
  return { directory, entry, bytes: directorySize(directory), inputs: [...inputs].sort() };
}

/** Bundles the entry points of one output folder. Returns the modules that survive tree shaking. */
async function bundleFolder(
  folder: string,
  files: readonly (readonly [string, string])[],
  directory: string,
  plugins: Plugin[],
): Promise<string[]> {
  const pathToRoot = relative(join(directory, folder), directory).replaceAll(sep, "/");
  const extension = extname(files[0]?.[1] ?? "");
  const { metafile } = await build({
    // Module paths in the bundle are relative to this, so the output does not depend on the checkout's location.
    absWorkingDir: root,
    metafile: true,
    entryPoints: files.map(([from, to]) => ({ in: join(source, from), out: to.slice(0, -extension.length) })),
    outdir: directory,
    outExtension: { ".js": extension },
    bundle: true,
    // Code that only some nodes import (an engine, the S3 client) stays out of the memory of the others. Chunks are written
    // next to the entry point, so that their relative paths have the same base.
    splitting: pathToRoot === "",
    chunkNames: "part-[name]-[hash]",
    platform: "node",
    target: "node24",
    format: "esm",
    logLevel: "warning",
    // V8 keeps the source in memory, at two bytes per character if even one comment has a non-ASCII character. Identifiers
    // are not minified, for stack traces: `keepNames` would set a name on each closure of each request.
    minifyWhitespace: true,
    lineLimit: 200,
    legalComments: "external",
    plugins,
    banner: { js: bundlePreamble(pathToRoot) },
  });
  return Object.values(metafile.outputs).flatMap(({ inputs }) =>
    Object.keys(inputs).filter((input) => (inputs[input]?.bytesInOutput ?? 0) > 0 && isFile(input)),
  );
}

/** A plugin's virtual modules are named `namespace:path`. */
function isFile(input: string): boolean {
  return !/^[\w-]+:/.test(input);
}

function copyStatusPage(directory: string): void {
  cpSync(join(source, "status-page"), directory, {
    recursive: true,
    filter: (path) => !/\.(test\.[^/]*|ts)$/.test(path),
  });
}

/**
 * The node reports this manifest's version, and `type` lets a worker's file load as an ES module. The version ends with a
 * digest of the code, so that an update detects an outdated node even between releases.
 */
function writeManifest(file: string): void {
  const directory = dirname(file);
  const digest = createHash("sha256");
  for (const name of readdirSync(directory, { recursive: true, encoding: "utf8" }).sort()) {
    if (/\.(?:m?js|node)$/.test(name)) digest.update(readFileSync(join(directory, name)));
  }
  const {
    name,
    version: release,
    license,
    engines,
  } = JSON.parse(readFileSync(join(source, "package.json"), "utf8")) as Partial<Record<string, unknown>>;
  const version = `${String(release)}+${digest.digest("hex").slice(0, 8)}`;
  const bin = { "quorumkit-node": entries["bin/quorumkit-node.ts"] };
  const program = { main: entries["index.ts"], types: "index.d.mts", bin };
  writeFileSync(file, `${JSON.stringify({ name, version, license, type: "module", engines, ...program }, null, 2)}\n`);
}

/** Writes the types for programs that embed a node. They import the schema from the package `quorumkit`. */
function writeTypes(file: string): void {
  const text = readFileSync(join(source, "published.ts"), "utf8");
  writeFileSync(file, text.replace("@quorumkit/schema", "quorumkit/schema"));
}

function directorySize(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .map((name) => statSync(join(directory, name)))
    .reduce((sum, file) => sum + (file.isFile() ? file.size : 0), 0);
}

if (import.meta.main) {
  const { directory, bytes } = await bundleRuntime();
  console.log(`built ${relative(process.cwd(), directory)} (${(bytes / 1024 / 1024).toFixed(1)} MiB)`);
}
