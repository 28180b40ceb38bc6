/** Builds, pushes or copies the images, and describes the result. */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import process from "node:process";
import { releasedImages } from "@quorumkit/schema/internal/concerns/default-images.ts";
import { withProgress } from "../installer/scripts.ts";
import { buildImage, checkDockerEngine, copyFromImage, hasImage, type BuiltImage } from "./build.ts";
import { checkBuildHost } from "./build-host.ts";
import { createBuildContext } from "./context.ts";
import { type Architecture, imageNames, imageTargets, type ImageTarget } from "./names.ts";
import { checkRegistryName, checkSourceImage, copyImage, pushImage, type Registry } from "./push.ts";

export interface ImagesRequest {
  targets?: readonly ImageTarget[];
  /** In the format of DOCKER_HOST. Defaults to the Docker CLI's own engine. */
  host?: string | undefined;
  /** Disables the build cache. */
  fresh?: boolean;
  /** The folder in which to keep the build context and the SBOMs. By default, neither is kept. */
  output?: string;
  /** Where to push the images. By default, they are not pushed. */
  registry?: Registry | undefined;
  /** The CPU architecture of the hosts that will run the images. Default: that of this host. */
  architecture?: Architecture | undefined;
}

export interface ImagesResult {
  /** For printing. */
  summary: string;
  /** The pushed images, by digest. */
  references: Partial<Record<ImageTarget, string>>;
}

/**
 * Checks that this host can run {@link provideImages} with a registry.
 * @throws Problem with remedies
 */
export async function checkImageTools(architecture: Architecture): Promise<void> {
  if (releasedImages === undefined) {
    checkBuildHost(architecture);
    await checkDockerEngine();
  } else for (const source of Object.values(releasedImages)) await checkSourceImage(source);
}

/** Like {@link buildImages}, but a released package copies its images to the registry, unless the request is `fresh`. */
export async function provideImages(request: ImagesRequest): Promise<ImagesResult> {
  const { targets = imageTargets, registry, fresh = false } = request;
  if (releasedImages === undefined || registry === undefined || fresh) return buildImages(request);
  checkRegistryName(registry.name);
  const references: ImagesResult["references"] = {};
  for (const target of targets) {
    const source = imageNames(releasedImages)[target];
    await checkSourceImage(source);
    references[target] = await withProgress(`copying ${source}`, () => copyImage(source, target, registry));
  }
  return {
    summary: Object.values(references)
      .map((reference) => `pushed  ${reference}`)
      .join("\n"),
    references,
  };
}

export async function buildImages(request: ImagesRequest): Promise<ImagesResult> {
  const { targets = imageTargets, host, fresh = false, output, registry, architecture } = request;
  if (registry !== undefined) checkRegistryName(registry.name);
  checkBuildHost(architecture);
  await checkDockerEngine(host);
  const folder = output ?? mkdtempSync(join(tmpdir(), "quorumkit-images-"));
  try {
    const context = join(folder, "image");
    await withProgress("preparing the build context", () => createBuildContext(context));
    const summaries: string[] = [];
    const references: ImagesResult["references"] = {};
    for (const target of targets) {
      const image: BuiltImage = await withProgress(`building ${imageNames()[target]}`, (onProgress) =>
        buildImage({ target, context, host, fresh, onProgress }),
      );
      const sbom = `/usr/share/sbom/quorumkit-${target}.cdx.json`;
      summaries.push(
        formatImage(image, output === undefined ? `${sbom} in the image` : await copySbom(image, sbom, output)),
      );
      if (registry === undefined) continue;
      references[target] = await withProgress(`pushing ${registry.name}/${target}`, () =>
        pushImage(image, target, registry, host),
      );
      summaries.push(`  pushed  ${references[target]}`);
    }
    return { summary: summaries.join("\n"), references };
  } finally {
    if (output === undefined) rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Builds the images that a stack's containers need and that their engine lacks.
 * @param text the stack file, or the program
 */
export async function buildMissingImages(text: string): Promise<void> {
  // A stack that names images supplies its own, and Docker pulls those of a release.
  if (releasedImages !== undefined || /\bimage["']?\s*:/.test(text)) return;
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
