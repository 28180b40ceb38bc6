/** Assembles the build context of node-runtime/Dockerfile: executables, the runtime bundle and their inventories. */
import { execFileSync } from "node:child_process";
import {
  constants,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { releasedImages } from "@quorumkit/schema/internal/concerns/default-images.ts";
import {
  Problem,
  contentKey,
  engineTools,
  ensureEngine,
  ensureEtcd,
  ensureNode,
  load,
  toolchainDirectory,
} from "../installer/scripts.ts";
import { checkBuildHost } from "./build-host.ts";
import type { Inventory } from "./sbom/cyclonedx.ts";
import { mergeInventories } from "./sbom/document.ts";
import { describeGoProgram, describeNode } from "./sbom/programs.ts";

export interface ImageParts {
  /** The runtime bundle and the packages in it. */
  bundle: Inventory;
  /** The version of the Node.js that runs the bundle. */
  node: string;
}

/** The published package's folder of files that only a checkout can generate. */
const packagedPartsDirectory = join(toolchainDirectory, "image");

const etcdPrograms = {
  etcd: "the replicated key-value store of a cluster",
  etcdctl: "the command-line client for etcd",
  etcdutl: "the offline administration tool for etcd data",
} as const;

/** Creates the build context in a folder, which is emptied first. */
export async function createBuildContext(folder: string, parts: string = packagedPartsDirectory): Promise<void> {
  checkBuildHost();
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(join(folder, "bin"), { recursive: true });
  const { bundle, node: version } = await ensureImageParts(folder, parts);
  const node = await ensureNode(version);
  copyProgram(node, join(folder, "bin", "node"));
  const common = [bundle, describeNode(node, readNodeVersions(node))];
  writeInventory(join(folder, "load-balancer.json"), common);

  const etcd = (await findEtcdPrograms()).map((program) => {
    copyProgram(program.file, join(folder, "bin", program.name));
    return describeGoProgram(program.name, program.file, program.version, program.description);
  });
  mkdirSync(join(folder, "engines"));
  const engines: Inventory[] = [];
  const { findCachedBuild } = await load("provide-tool.mjs");
  for (const tool of engineTools.filter(({ inNodeImage }) => inNodeImage === true)) {
    const file = await ensureEngine(tool);
    copyProgram(file, join(folder, "engines", tool.name));
    const isBuilt = dirname(file) === (await findCachedBuild(tool));
    const pinnedVersion = isBuilt ? (tool.builtVersion ?? tool.version) : tool.version;
    // The variable can name any build, and Weaviate cannot print its version.
    const engineVersion = process.env[tool.variable] ? "unknown" : pinnedVersion;
    engines.push(describeGoProgram(tool.name, file, engineVersion, `${tool.title}, the cluster engine of a workload`));
  }
  writeInventory(join(folder, "node.json"), [...common, ...etcd, ...engines]);
}

/** Identifies the code and the pinned versions that go into the images. It needs neither Docker nor Linux. */
export async function getImageRevision(): Promise<string> {
  if (releasedImages !== undefined) return contentKey([], Object.values(releasedImages));
  const folder = mkdtempSync(join(tmpdir(), "quorumkit-images-"));
  try {
    const { node } = await ensureImageParts(folder, packagedPartsDirectory);
    const tools = [
      (await load("tools.mjs")).etcdTool,
      ...engineTools.filter(({ inNodeImage }) => inNodeImage === true),
    ];
    return contentKey([folder], [node, ...tools.map(({ name, version }) => `${name} ${version}`)]);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Copies the prebuilt parts in the published package, or builds them in a checkout. */
async function ensureImageParts(folder: string, directory: string): Promise<ImageParts> {
  const description = join(directory, "parts.json");
  if (!existsSync(description)) {
    // The path is computed so that the package, which has no release/, does not bundle it.
    const module = pathToFileURL(join(toolchainDirectory, "release", "image-parts.ts")).href;
    const { buildImageParts } = (await import(module)) as { buildImageParts: (folder: string) => Promise<ImageParts> };
    return buildImageParts(folder);
  }
  cpSync(join(directory, "context"), folder, { recursive: true });
  cpSync(join(directory, "..", "..", "runtime"), join(folder, "runtime"), { recursive: true });
  return JSON.parse(readFileSync(description, "utf8")) as ImageParts;
}

async function findEtcdPrograms(): Promise<{ name: string; file: string; version: string; description: string }[]> {
  const etcd = await ensureEtcd();
  const version = /^etcd Version: (\S+)$/m.exec(execFileSync(etcd, ["--version"], { encoding: "utf8" }))?.[1] ?? "";
  return Object.entries(etcdPrograms).map(([name, description]) => {
    const file = join(dirname(etcd), name);
    if (existsSync(file)) return { name, file, version, description };
    throw new Problem("Building the images", `${name} is not in the same directory as ${etcd}`, [
      "add it: the archives at https://github.com/etcd-io/etcd/releases contain all three binaries",
      "unset QUORUMKIT_ETCD, so that etcd and its tools are located, downloaded or built automatically",
    ]);
  });
}

/** A hard link would set the change time of the cached file, which fails the `tar` of a concurrent deployment to hosts. */
function copyProgram(from: string, to: string): void {
  copyFileSync(from, to, constants.COPYFILE_FICLONE);
}

function readNodeVersions(node: string): Record<string, string> {
  const text = execFileSync(node, ["-p", "JSON.stringify(process.versions)"], { encoding: "utf8" });
  return JSON.parse(text) as Record<string, string>;
}

function writeInventory(file: string, inventories: readonly Inventory[]): void {
  writeFileSync(file, `${JSON.stringify(mergeInventories(inventories), null, 2)}\n`);
}
