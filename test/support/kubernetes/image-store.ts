/**
 * A cached containerd store with a cluster's preloaded images. Each worker gets a hard-linked copy, so no image is unpacked
 * twice. A Docker daemon is needed only to build the store. Measured on 2 busy cores with all images: 45 s to build from
 * docker.ts's cache (1.4 GB), 1 s to copy.
 */
import { createHash } from "node:crypto";
import { existsSync, readFileSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { createBuildContext } from "../../../toolchain/image/context.ts";
import { imageNames, imageTargets, type ImageTarget } from "../../../toolchain/image/names.ts";
import { run } from "../command.ts";
import { buildImages, provideDocker, pruneImageCache } from "../docker.ts";
import { imageKinds, observabilityImages, provideImages, type ImageKind } from "../images.ts";
import { temporaryFolder } from "../temporary.ts";
import { cacheDirectory, contentKey, publishDirectory, withLock } from "../toolchain.ts";
import { importImages, podImage, startContainerd, writeProgramImage } from "./containerd.ts";
import { SimulatedHost } from "./simulated-host.ts";

/** An image that can be preloaded, in addition to the test pod image. */
export type PreloadedImage = ImageTarget | ImageKind;

export const preloadedImages: readonly PreloadedImage[] = [...imageTargets, ...imageKinds];

const name = "containerd";

/** Returns the folder of a containerd store with these images and {@link podImage}. Do not modify it. */
export async function provideImageStore(images: readonly PreloadedImage[], podProgram: string): Promise<string> {
  const directory = join(cacheDirectory("images"), `${name}-${await storeKey(images, podProgram)}`);
  await withLock(
    `${directory}.lock`,
    (pid) => {
      console.error(`waiting for process ${pid}, which is making ${directory}`);
    },
    async () => {
      if (existsSync(directory)) return;
      await publishDirectory(directory, (temporary) => buildStore(temporary, images, podProgram));
      // Keep several: tests use different sets, and another test may be copying one.
      pruneImageCache(name, 3);
    },
  );
  utimesSync(directory, new Date(), new Date());
  return directory;
}

/** Copies a store to a containerd's data directory. */
export async function copyStore(store: string, folder: string): Promise<void> {
  // Image files are immutable and can be hard-linked; the databases change and must be copied.
  const script = `cp -a --link "$1" "$2" 2>/dev/null || { rm -rf "$2" && cp -a "$1" "$2"; }
cd "$2"
find . -name '*.db' -exec cp --preserve=all {} {}.own \\; -exec mv {}.own {} \\;`;
  await run("sh", ["-euc", script, "sh", store, folder]);
}

/** Hashes everything that affects the images, except the current versions of Debian packages. */
async function storeKey(images: readonly PreloadedImage[], podProgram: string): Promise<string> {
  using folder = temporaryFolder();
  const hash = createHash("sha256").update(JSON.stringify([...images].sort()));
  if (images.some(isTarget)) {
    const context = join(folder.path, "image");
    await createBuildContext(context);
    hash.update(contentKey([context], []));
  }
  if (images.some((image) => !isTarget(image))) {
    for (const file of ["images.ts", "stand-ins/grafana.ts"])
      hash.update(readFileSync(join(import.meta.dirname, "..", file)));
    hash.update(JSON.stringify(observabilityImages()));
  }
  return hash.update(readFileSync(podProgram)).digest("hex").slice(0, 16);
}

async function buildStore(folder: string, images: readonly PreloadedImage[], podProgram: string): Promise<void> {
  const scratch = temporaryFolder();
  const machine = new SimulatedHost("images", scratch.path);
  try {
    const files = [await writeProgramImage(join(scratch.path, "pod"), podImage, podProgram)];
    if (images.length > 0) files.push(await saveImages(join(scratch.path, "images.tar"), images));
    await machine.start();
    await startContainerd(machine, { data: folder });
    for (const file of files) await importImages(machine, file);
  } finally {
    await machine.stop();
    scratch[Symbol.dispose]();
  }
}

async function saveImages(file: string, images: readonly PreloadedImage[]): Promise<string> {
  const docker = await provideDocker();
  try {
    const targets = images.filter(isTarget);
    const kinds = images.filter((image) => !isTarget(image));
    if (targets.length > 0) await buildImages(docker, targets);
    if (kinds.length > 0) await provideImages(docker, kinds);
    const others = observabilityImages();
    const names = [...targets.map((target) => imageNames()[target]), ...kinds.map((kind) => others[kind])];
    await docker.docker("save", "--output", file, ...names);
    return file;
  } finally {
    await docker.stop();
  }
}

function isTarget(image: PreloadedImage): image is ImageTarget {
  return imageTargets.some((target) => target === image);
}
