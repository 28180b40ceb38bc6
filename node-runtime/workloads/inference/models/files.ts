/**
 * Ollama's on-disk layout: one manifest per name, which references blobs by digest. Files are installed so that Ollama never
 * sees a partial model.
 */
import { createHash } from "node:crypto";
import { constants } from "node:fs";
import { chmod, copyFile, lstat, mkdir, open, rename, rm, stat, utimes, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { syncDirectories } from "../../../common/files.ts";
import { parseModelName } from "../model-name.ts";

/** A blob of a model. */
export interface Layer {
  /** SHA-256, 64 lower-case hex digits. */
  digest: string;
  sizeBytes: number;
}

const layerSchema = z.looseObject({
  digest: z.string().regex(/^sha256:[0-9a-f]{64}$/),
  size: z.int().nonnegative(),
});
const manifestSchema = z.looseObject({ config: layerSchema, layers: z.array(layerSchema).max(1_000) });

/** An invalid manifest, or a name that Ollama would reject. */
export class ManifestError extends Error {
  override readonly name = "ManifestError";
}

/** Returns the SHA-256 of a manifest's bytes, which Ollama calls the model's digest. */
export function manifestDigest(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}

/**
 * Returns the distinct blobs that a manifest references.
 * @throws ManifestError
 */
export function parseLayers(bytes: Uint8Array): Layer[] {
  const value = parseJson(Buffer.from(bytes).toString("utf8"));
  if (value === undefined) throw new ManifestError("the manifest is not valid JSON");
  const parsed = manifestSchema.safeParse(value);
  if (!parsed.success) {
    const paths = parsed.error.issues.map(({ path }) => path.join(".")).join(", ");
    throw new ManifestError(`the manifest is not in Ollama's format (${paths})`);
  }
  const { config, layers } = parsed.data;
  const sizes = new Map([config, ...layers].map(({ digest, size }) => [digest.slice("sha256:".length), size]));
  return [...sizes].map(([digest, sizeBytes]) => ({ digest, sizeBytes }));
}

/**
 * Returns the path of a model's manifest.
 * @throws ManifestError if the name is invalid
 */
export function manifestFile(modelsDirectory: string, model: string): string {
  const parts = parseModelName(model);
  // Only the host needs the dot check. The other path segments must start with a letter, digit or underscore.
  if (parts === undefined || parts.host.includes("..")) {
    throw new ManifestError(`${JSON.stringify(model.slice(0, 300))} is not a valid model name`);
  }
  const { host, namespace, model: name, tag } = parts;
  return join(modelsDirectory, "manifests", host, namespace, name, tag);
}

/**
 * Returns the path of a blob.
 * @param digest 64 lower-case hex digits
 */
export function blobFile(modelsDirectory: string, digest: string): string {
  return join(modelsDirectory, "blobs", `sha256-${digest}`);
}

/** Returns whether a blob exists. This node or Ollama verified its digest on arrival. */
export async function hasBlob(modelsDirectory: string, { digest, sizeBytes }: Layer): Promise<boolean> {
  return (await stat(blobFile(modelsDirectory, digest)).catch(() => undefined))?.size === sizeBytes;
}

/** Moves an already durable block into the blob directory, or copies it if that is on another file system. */
export async function installBlob(modelsDirectory: string, digest: string, from: string): Promise<void> {
  const to = blobFile(modelsDirectory, digest);
  await createDirectories(dirname(to));
  // The mode that Ollama uses. Ollama may run as a different user.
  await chmod(from, 0o644);
  try {
    await rename(from, to);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EXDEV") throw error;
    const temporary = join(modelsDirectory, `.incoming-${digest}`);
    await copyFile(from, temporary, constants.COPYFILE_FICLONE);
    await syncFile(temporary);
    await rename(temporary, to);
    await rm(from);
  }
  await syncDirectories([dirname(to)]);
}

/**
 * Writes the manifest, which must come last because it publishes the model.
 * @param modifiedAt the source's modification time, so that copying does not change which build is newest
 * @throws Error if a blob is missing, for example after a concurrent delete; no manifest is left then
 */
export async function installManifest(
  modelsDirectory: string,
  { model, bytes, modifiedAt, layers }: { model: string; bytes: Buffer; modifiedAt: Date; layers: readonly Layer[] },
): Promise<void> {
  const to = manifestFile(modelsDirectory, model);
  // In the manifests directory, Ollama would mistake the temporary file for a manifest.
  const temporary = join(modelsDirectory, ".incoming-manifest");
  await requireBlobs(modelsDirectory, layers);
  await writeFile(temporary, bytes);
  await chmod(temporary, 0o644);
  await syncFile(temporary);
  await utimes(temporary, modifiedAt, modifiedAt);
  await createDirectories(dirname(to));
  await rename(temporary, to);
  await syncDirectories([dirname(to)]);
  try {
    // If Ollama has just started, it may have removed the blobs as unreferenced.
    await requireBlobs(modelsDirectory, layers);
  } catch (error) {
    await rm(to, { force: true });
    throw error;
  }
}

async function requireBlobs(modelsDirectory: string, layers: readonly Layer[]): Promise<void> {
  for (const layer of layers) {
    if (!(await hasBlob(modelsDirectory, layer))) throw new Error(`blob ${layer.digest} was deleted during the copy`);
  }
}

export async function isLink(path: string): Promise<boolean> {
  return (await lstat(path).catch(() => undefined))?.isSymbolicLink() === true;
}

/** Sets the mode explicitly, because a unit's umask would hide the directories from an Ollama that runs as a different user. */
async function createDirectories(directory: string): Promise<void> {
  const first = await mkdir(directory, { recursive: true });
  if (first === undefined) return;
  for (let created = directory; created.length >= first.length; created = dirname(created)) await chmod(created, 0o755);
  await syncDirectories([dirname(first)]);
}

async function syncFile(path: string): Promise<void> {
  const file = await open(path, "r+");
  await file.sync().finally(() => file.close());
}
