/** Builds the images and prints their details. */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import process from "node:process";
import { withProgress } from "../installer/scripts.ts";
import { buildImage, checkDockerEngine, copyFromImage, hasImage, type BuiltImage } from "./build.ts";
import { createBuildContext } from "./context.ts";
import { imageNames, imageTargets, type ImageTarget } from "./names.ts";

export interface ImagesRequest {
  targets?: readonly ImageTarget[];
  /** In the format of DOCKER_HOST. Defaults to the Docker CLI's own engine. */
  host?: string | undefined;
  /** Disables the build cache. */
  fresh?: boolean;
  /** The folder in which to keep the build context and the SBOMs. By default, neither is kept. */
  output?: string;
}

/** Builds the images and returns a summary to print. */
export async function buildImages({ targets = imageTargets, host, fresh = false, output }: ImagesRequest) {
  await checkDockerEngine(host);
  const folder = output ?? mkdtempSync(join(tmpdir(), "quorumkit-images-"));
  try {
    const context = join(folder, "image");
    await withProgress("preparing the build context", () => createBuildContext(context));
    const summaries: string[] = [];
    for (const target of targets) {
      const image: BuiltImage = await withProgress(`building ${imageNames()[target]}`, (onProgress) =>
        buildImage({ target, context, host, fresh, onProgress }),
      );
      const sbom = `/usr/share/sbom/quorumkit-${target}.cdx.json`;
      summaries.push(
        formatImage(image, output === undefined ? `${sbom} in the image` : await copySbom(image, sbom, output)),
      );
    }
    return summaries.join("\n");
  } finally {
    if (output === undefined) rmSync(folder, { recursive: true, force: true });
  }
}

/** Builds the images that a stack's containers need and that their engine lacks. @param text the stack file, or the program */
export async function buildMissingImages(text: string): Promise<void> {
  // A stack that names images supplies its own.
  if (/\bimage["']?\s*:/.test(text)) return;
  const host = /\bdocker_?host["']?\s*:\s*["']?([^\s"',}]+)/i.exec(text)?.[1] ?? "unix:///var/run/docker.sock";
  const required = /\bcompose\b|ComposeCluster/.test(text) ? imageTargets : (["node"] as const);
  const found = await Promise.all(required.map((target) => hasImage(imageNames()[target], host)));
  const targets = required.filter((_target, index) => found[index] === false);
  if (targets.length > 0) await buildImages({ targets, host });
}

async function copySbom({ name }: BuiltImage, sbom: string, output: string): Promise<string> {
  mkdirSync(output, { recursive: true });
  await copyFromImage(name, sbom, output);
  return relative(process.cwd(), join(output, sbom.slice(sbom.lastIndexOf("/") + 1)));
}

function formatImage({ name, id, size, layers }: BuiltImage, sbom: string): string {
  return [
    `${name}  ${(size / 1e6).toFixed(0)} MB`,
    `  image   ${id}`,
    ...layers.map((layer) => `  layer   ${layer}`),
    `  SBOM    ${sbom}`,
  ].join("\n");
}
