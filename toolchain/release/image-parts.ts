/** The image inputs that only a checkout can generate. The package `quorumkit` ships them prebuilt. */
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { valueAt } from "@quorumkit/schema";
import { volumePath, workloads } from "@quorumkit/schema/internal/workloads.ts";
import { bundleRuntime } from "./bundle.ts";
import type { ImageParts } from "../image/context.ts";
import { describeBundle } from "../image/sbom/programs.ts";
import { sourceDate } from "../image/source-date.ts";

const root = join(import.meta.dirname, "..", "..");

/** The scripts that run during the image build. */
const scripts = [
  "debian-packages.ts",
  "make-root.ts",
  "finish-root.sh",
  "fix-times.sh",
  "install-runtime.sh",
  "sbom/cyclonedx.ts",
  "sbom/document.ts",
  "sbom/write.ts",
] as const;

/** Writes the runtime bundle, the Dockerfile and its scripts to a folder. */
export async function buildImageParts(folder: string): Promise<ImageParts> {
  const { inputs } = await bundleRuntime(join(folder, "runtime"));
  copyBuildFiles(folder);
  return describeParts(inputs);
}

/**
 * Fills `toolchain/image` of the package, whose `runtime` folder is the bundle.
 * @param inputs as returned by `bundleRuntime`
 */
export function writeImageParts(directory: string, inputs: readonly string[]): void {
  rmSync(directory, { recursive: true, force: true });
  copyBuildFiles(join(directory, "context"));
  writeFileSync(join(directory, "parts.json"), `${JSON.stringify(describeParts(inputs))}\n`);
  writeFileSync(join(directory, "source-date"), `${sourceDate()}\n`);
}

function copyBuildFiles(folder: string): void {
  for (const name of scripts) cpSync(join(root, "toolchain", "image", name), join(folder, "scripts", name));
  writeFileSync(join(folder, "scripts", "package.json"), '{ "type": "module" }\n');
  cpSync(join(root, "node-runtime", "Dockerfile"), join(folder, "Dockerfile"));
  writeFileSync(join(folder, "data-directories"), `${listDataDirectories().join("\n")}\n`);
}

/** The default data directory of each system, and the mount points of the workloads' volumes. */
function listDataDirectories(): string[] {
  return workloads.flatMap(({ system, engine, volumes = [] }) => {
    const dataDirectory = valueAt(system.preset, ["storage", "data_dir"]);
    const mountPoints = [...volumes, ...(engine?.volumes ?? [])].map((volume) => volumePath(volume));
    return typeof dataDirectory === "string" ? [dataDirectory, ...mountPoints] : mountPoints;
  });
}

function describeParts(inputs: readonly string[]): ImageParts {
  const manifest = readFileSync(join(root, "node_modules", "node", "package.json"), "utf8");
  return { bundle: describeBundle(root, inputs), node: (JSON.parse(manifest) as { version: string }).version };
}
