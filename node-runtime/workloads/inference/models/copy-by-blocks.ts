/** Copies a model from other nodes: first the manifest, then its blobs as blocks, each verified against its digest. */
import { lstat, mkdir, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import type { InferenceContext } from "../types.ts";
import { hasBlob, installBlob, installManifest, isLink, type Layer, parseLayers } from "./files.ts";
import { fetchManifest, type FetchedManifest } from "./offers.ts";
import { freeBytes, reservedBytes } from "./disk-space.ts";

// A marker file next to the blocks lists the blocks of a transfer in progress. Leftovers of a failed transfer are kept for
// the next attempt, and removed once the model is no longer wanted.

const suffix = ".incoming";
const markerSchema = z.array(z.string().regex(/^[0-9a-f]{64}$/));

/**
 * @param digest digest of the manifest
 * @param layers digests of the blocks
 */
export async function writeTransferMarker(
  blocksDirectory: string,
  digest: string,
  layers: readonly string[],
): Promise<void> {
  await mkdir(blocksDirectory, { recursive: true, mode: 0o750 });
  await writeFile(join(blocksDirectory, `${digest}${suffix}`), JSON.stringify(layers), { mode: 0o640 });
}

/** Called when the copy is complete and its blocks are in place. */
async function removeTransferMarker(blocksDirectory: string, digest: string): Promise<void> {
  await rm(join(blocksDirectory, `${digest}${suffix}`), { force: true });
}

/**
 * Removes the leftovers of transfers whose models are no longer wanted.
 * @returns the number of such transfers
 */
export async function cleanUpTransfers(
  blocksDirectory: string,
  isWanted: (digest: string) => boolean,
): Promise<number> {
  const names = await readdir(blocksDirectory).catch(() => []);
  const abandoned = names
    .filter((name) => name.endsWith(suffix))
    .map((name) => name.slice(0, -suffix.length))
    .filter((digest) => !isWanted(digest));
  for (const digest of abandoned) {
    const text = await readFile(join(blocksDirectory, `${digest}${suffix}`), "utf8");
    for (const layer of parseMarker(text)) {
      await rm(join(blocksDirectory, `${layer}.partial`), { force: true });
      // A symlink points to a model that this node has.
      if ((await lstat(join(blocksDirectory, layer)).catch(() => undefined))?.isFile() === true) {
        await rm(join(blocksDirectory, layer), { force: true });
      }
    }
    await removeTransferMarker(blocksDirectory, digest);
  }
  return abandoned.length;
}

function parseMarker(text: string): readonly string[] {
  return markerSchema.safeParse(parseJson(text)).data ?? [];
}

/** A node that has the model. */
export interface CopySource {
  nodeId: string;
  nodeUrl: string;
}

interface CopyRequest {
  /** Includes the tag. */
  model: string;
  /** Digest of the manifest. */
  digest: string;
  sources: readonly CopySource[];
  /** Models directory of the destination backend. */
  modelsDirectory: string;
}

interface CopyDeps extends Pick<InferenceContext, "client" | "p2p"> {
  /** Where p2p stores blocks: `<data_dir>/blocks`. */
  blocksDirectory: string;
  /** Rejects if the copy is no longer wanted. Called before the model becomes visible. */
  requireWanted: () => Promise<void>;
  /** Called with the number of bytes received. */
  onBytes: (bytes: number) => void;
}

/**
 * Skips existing blobs and resumes failed attempts. The model appears atomically.
 * @throws Error that describes the problem
 */
export async function copyByBlocks(request: CopyRequest, deps: CopyDeps, signal: AbortSignal): Promise<void> {
  const { model, digest, modelsDirectory } = request;
  const { p2p, blocksDirectory } = deps;
  const { bytes, modifiedAt, providers } = await fetchManifests(request, deps, signal);
  const layers = parseLayers(bytes);
  const missing: Layer[] = [];
  for (const layer of layers) if (!(await hasBlob(modelsDirectory, layer))) missing.push(layer);
  await requireSpace(modelsDirectory, blocksDirectory, missing);
  await writeTransferMarker(
    blocksDirectory,
    digest,
    missing.map((layer) => layer.digest),
  );
  const fetched: { digest: string; path: string }[] = [];
  for (const { digest: block, sizeBytes } of missing) {
    // A symlink to a blob must be removed before the block can be stored at its path.
    if (await isLink(join(blocksDirectory, block))) await rm(join(blocksDirectory, block), { force: true });
    const result = await p2p().fetchBlock({ digest: block, size: sizeBytes, providers }, signal);
    deps.onBytes(sizeBytes - result.resumedFrom);
    fetched.push({ digest: block, path: result.path });
  }
  await deps.requireWanted();
  // Install all blobs at the end, because Ollama removes unreferenced blobs when it starts.
  for (const block of fetched) await installBlob(modelsDirectory, block.digest, block.path);
  // Moving the blobs to another file system can take minutes.
  await deps.requireWanted();
  await installManifest(modelsDirectory, { model, bytes, modifiedAt, layers });
  await removeTransferMarker(blocksDirectory, digest);
}

/** Returns the first source's manifest that can be fetched. Every source that responded can provide blocks, that one first. */
async function fetchManifests(
  { model, digest, sources }: CopyRequest,
  { client }: CopyDeps,
  signal: AbortSignal,
): Promise<FetchedManifest & { providers: readonly string[] }> {
  const failures: string[] = [];
  let found: FetchedManifest | undefined;
  const providers: string[] = [];
  for (const { nodeId, nodeUrl } of sources) {
    try {
      // Requesting the manifest causes a node to offer the model's blobs as blocks.
      const manifest = await fetchManifest(client, { nodeUrl, model, digest }, signal);
      found ??= manifest;
      providers.push(nodeId);
    } catch (error) {
      signal.throwIfAborted();
      failures.push(`${nodeId}: ${(error as Error).message}`);
    }
  }
  if (found === undefined) throw new Error(`no node returned its manifest: ${failures.join("; ")}`);
  return { ...found, providers };
}

async function requireSpace(
  modelsDirectory: string,
  blocksDirectory: string,
  missing: readonly Layer[],
): Promise<void> {
  const bytes = missing.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  if (bytes === 0) return;
  for (const directory of await distinctDisks([modelsDirectory, dirname(blocksDirectory)])) {
    const free = await freeBytes(directory);
    if (free - bytes < reservedBytes) {
      throw new Error(
        `${directory} has ${free} bytes free, but the model requires ${bytes} and ${reservedBytes} are reserved. Free disk space, or give the node a larger disk`,
      );
    }
  }
}

async function distinctDisks(directories: readonly string[]): Promise<string[]> {
  const disks = new Map<number | string, string>();
  for (const directory of directories) {
    const disk = (await stat(directory).catch(() => undefined))?.dev ?? directory;
    if (!disks.has(disk)) disks.set(disk, directory);
  }
  return [...disks.values()];
}
