/**
 * How Ollama keeps models on disk: a manifest for each name, which names blobs by their digest. They are put there so that
 * it never sees half of a model.
 */
import { createHash } from "node:crypto";
import { constants } from "node:fs";
import { chmod, copyFile, lstat, mkdir, open, rename, rm, stat, utimes, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { z } from "zod";
import { parseJson } from "../../../common/calls.ts";
import { syncDirectories } from "../../../common/files.ts";
import { parseModelName } from "../model-name.ts";

/** A blob of a model. */
export interface Layer {
  /** SHA-256, 64 lower-case hex digits. */
  digest: string;
  sizeBytes: number;
}

const layer = z.looseObject({
  digest: z.string().regex(/^sha256:[0-9a-f]{64}$/),
  size: z.int().nonnegative(),
});
const manifest = z.looseObject({ config: layer, layers: z.array(layer).max(1_000) });

/** A manifest that isn't one, or a name that Ollama would refuse. */
export class ManifestError extends Error {
  override readonly name = "ManifestError";
}

/** SHA-256 of a manifest's bytes: what Ollama calls the digest of the model. */
export function manifestDigest(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}

/** The blobs that a manifest names, each once. @throws ManifestError */
export function layersOf(bytes: Uint8Array): Layer[] {
  const value = parseJson(Buffer.from(bytes).toString("utf8"));
  if (value === undefined) throw new ManifestError("the manifest is not JSON");
  const parsed = manifest.safeParse(value);
  if (!parsed.success) {
    const places = parsed.error.issues.map(({ path }) => path.join(".")).join(", ");
    throw new ManifestError(`the manifest has another form than Ollama's (${places})`);
  }
  const { config, layers } = parsed.data;
  const sizes = new Map([config, ...layers].map(({ digest, size }) => [digest.slice("sha256:".length), size]));
  return [...sizes].map(([digest, sizeBytes]) => ({ digest, sizeBytes }));
}

/** Where the manifest of a model lies. @throws ManifestError for what is no name of a model */
export function manifestFile(modelsDirectory: string, model: string): string {
  const parts = parseModelName(model);
  // A host may be made of dots; the other parts of a path have to begin with a letter, a digit or an underscore.
  if (parts === undefined || parts.host.includes("..")) {
    throw new ManifestError(`${JSON.stringify(model.slice(0, 300))} is no name of a model`);
  }
  const { host, namespace, model: name, tag } = parts;
  return join(modelsDirectory, "manifests", host, namespace, name, tag);
}

/** Where a blob lies. @param digest 64 lower-case hex digits */
export function blobFile(modelsDirectory: string, digest: string): string {
  return join(modelsDirectory, "blobs", `sha256-${digest}`);
}

/** Whether a blob is there. Its digest was checked when it came: by this node, or by Ollama. */
export async function hasBlob(modelsDirectory: string, { digest, sizeBytes }: Layer): Promise<boolean> {
  return (await stat(blobFile(modelsDirectory, digest)).catch(() => undefined))?.size === sizeBytes;
}

/** Moves a block, which is durable already, among the blobs; copies it where they lie on another file system. */
export async function placeBlob(modelsDirectory: string, digest: string, from: string): Promise<void> {
  const to = blobFile(modelsDirectory, digest);
  await mkdir(dirname(to), { recursive: true, mode: 0o755 });
  // As Ollama itself has them: it may run as another user.
  await chmod(from, 0o644);
  try {
    await rename(from, to);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EXDEV") throw error;
    const made = join(modelsDirectory, `.incoming-${digest}`);
    await copyFile(from, made, constants.COPYFILE_FICLONE);
    await syncFile(made);
    await rename(made, to);
    await rm(from);
  }
  await syncDirectories([dirname(to)]);
}

/**
 * Writes the manifest last of all: with it the model is there.
 * @param modifiedAt when the model was made; the copy is not younger, so that the newest of several stays the newest
 * @throws Error where a blob is missing, as when the model was deleted meanwhile; there is no manifest then
 */
export async function placeManifest(
  modelsDirectory: string,
  { model, bytes, modifiedAt, layers }: { model: string; bytes: Buffer; modifiedAt: Date; layers: readonly Layer[] },
): Promise<void> {
  const to = manifestFile(modelsDirectory, model);
  // Beside the manifests it would be taken for one.
  const made = join(modelsDirectory, ".incoming-manifest");
  await requireBlobs(modelsDirectory, layers);
  await writeFile(made, bytes, { mode: 0o644 });
  await syncFile(made);
  await utimes(made, modifiedAt, modifiedAt);
  await makeDirectories(dirname(to));
  await rename(made, to);
  await syncDirectories([dirname(to)]);
  try {
    // An Ollama that started just now removes blobs that no manifest names.
    await requireBlobs(modelsDirectory, layers);
  } catch (error) {
    await rm(to, { force: true });
    throw error;
  }
}

async function requireBlobs(modelsDirectory: string, layers: readonly Layer[]): Promise<void> {
  for (const layer of layers) {
    if (!(await hasBlob(modelsDirectory, layer))) throw new Error(`blob ${layer.digest} went away while it was copied`);
  }
}

/** Removes a link to a blob: a block is to lie there. */
export async function removeLink(path: string): Promise<void> {
  if ((await lstat(path).catch(() => undefined))?.isSymbolicLink() === true) await rm(path, { force: true });
}

async function makeDirectories(directory: string): Promise<void> {
  const first = await mkdir(directory, { recursive: true, mode: 0o755 });
  if (first !== undefined) await syncDirectories([dirname(first)]);
}

async function syncFile(path: string): Promise<void> {
  const file = await open(path, "r+");
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
