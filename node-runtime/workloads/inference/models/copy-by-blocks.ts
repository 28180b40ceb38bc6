/** Copies a model from other nodes: the manifest, then its blobs as blocks, each checked against its digest. */
import { lstat, mkdir, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { z } from "zod";
import { parseJson } from "../../../common/calls.ts";
import type { P2pView } from "../../../p2p/view.ts";
import type { BackendClient } from "../proxy/backend-client.ts";
import { hasBlob, type Layer, layersOf, placeBlob, placeManifest, removeLink } from "./files.ts";
import { askManifest, type FoundManifest } from "./offers.ts";
import { freeBytes, reservedBytes } from "./room.ts";

// Notes of copies that have begun: a file beside the blocks names those that belong to one model. What a failed transfer
// left stays for the next attempt, and goes when nobody wants that model any more.

const suffix = ".incoming";
const note = z.array(z.string().regex(/^[0-9a-f]{64}$/));

/** @param digest of the manifest @param layers digests of the blocks */
export async function noteIncoming(blocksDirectory: string, digest: string, layers: readonly string[]): Promise<void> {
  await mkdir(blocksDirectory, { recursive: true, mode: 0o750 });
  await writeFile(join(blocksDirectory, `${digest}${suffix}`), JSON.stringify(layers), { mode: 0o640 });
}

/** The copy is whole, and its blocks are where they belong. */
async function forgetIncoming(blocksDirectory: string, digest: string): Promise<void> {
  await rm(join(blocksDirectory, `${digest}${suffix}`), { force: true });
}

/** Removes what is left of transfers of models that are not wanted any more. @returns how many there were */
export async function clearIncoming(blocksDirectory: string, isWanted: (digest: string) => boolean): Promise<number> {
  const names = await readdir(blocksDirectory).catch(() => []);
  const given = names
    .filter((name) => name.endsWith(suffix))
    .map((name) => name.slice(0, -suffix.length))
    .filter((digest) => !isWanted(digest));
  for (const digest of given) {
    const text = await readFile(join(blocksDirectory, `${digest}${suffix}`), "utf8");
    for (const layer of readNote(text)) {
      await rm(join(blocksDirectory, `${layer}.partial`), { force: true });
      // A link leads to a model that this node has.
      if ((await lstat(join(blocksDirectory, layer)).catch(() => undefined))?.isFile() === true) {
        await rm(join(blocksDirectory, layer), { force: true });
      }
    }
    await forgetIncoming(blocksDirectory, digest);
  }
  return given.length;
}

function readNote(text: string): readonly string[] {
  return note.safeParse(parseJson(text)).data ?? [];
}

/** A node that has the model. */
export interface CopySource {
  nodeId: string;
  /** Of its API. */
  nodeUrl: string;
}

interface CopyRequest {
  /** With its tag. */
  model: string;
  /** Of its manifest. */
  digest: string;
  sources: readonly CopySource[];
  /** Of the backend that gets it. */
  modelsDirectory: string;
}

interface CopyDeps {
  client: BackendClient;
  p2p: () => Pick<P2pView, "fetchBlock">;
  /** Where peer-to-peer puts blocks: `<data_dir>/blocks`. */
  blocksDirectory: string;
  /** Whether the model is still wanted; asked before it is made visible. */
  isWanted: () => boolean;
  /** Told how many bytes came. */
  onBytes: (bytes: number) => void;
  /** Replaced in tests. */
  measure?: (directory: string) => Promise<number>;
}

/**
 * Blobs that are there aren't fetched again, and what a failed attempt left is gone on with.
 * @throws Error naming what is wrong; the model is there whole, or not at all
 */
export async function copyByBlocks(request: CopyRequest, deps: CopyDeps, signal: AbortSignal): Promise<void> {
  const { model, digest, modelsDirectory } = request;
  const { p2p, blocksDirectory } = deps;
  const { bytes, modifiedAt, providers } = await manifestFrom(request, deps, signal);
  const layers = layersOf(bytes);
  const missing: Layer[] = [];
  for (const layer of layers) if (!(await hasBlob(modelsDirectory, layer))) missing.push(layer);
  await requireSpace(modelsDirectory, blocksDirectory, missing, deps.measure ?? freeBytes);
  await noteIncoming(
    blocksDirectory,
    digest,
    missing.map((layer) => layer.digest),
  );
  const fetched: { digest: string; path: string }[] = [];
  for (const { digest: block, sizeBytes } of missing) {
    await removeLink(join(blocksDirectory, block));
    const answer = await p2p().fetchBlock({ digest: block, size: sizeBytes, providers }, signal);
    deps.onBytes(sizeBytes - answer.resumedFrom);
    fetched.push({ digest: block, path: answer.path });
  }
  if (!deps.isWanted()) throw new Error("it was deleted meanwhile");
  // All at once at the end: an Ollama that starts removes blobs that no manifest names yet.
  for (const block of fetched) await placeBlob(modelsDirectory, block.digest, block.path);
  await placeManifest(modelsDirectory, { model, bytes, modifiedAt, layers });
  await forgetIncoming(blocksDirectory, digest);
}

/** From the first source that has it. The blocks may come from any of those that were asked, this one first. */
async function manifestFrom(
  { model, digest, sources }: CopyRequest,
  { client }: CopyDeps,
  signal: AbortSignal,
): Promise<FoundManifest & { providers: readonly string[] }> {
  const failures: string[] = [];
  let found: FoundManifest | undefined;
  const providers: string[] = [];
  for (const { nodeId, nodeUrl } of sources) {
    try {
      // Whoever is asked has its blobs as blocks from then on.
      const manifest = await askManifest(client, { nodeUrl, model, digest }, signal);
      found ??= manifest;
      providers.push(nodeId);
    } catch (error) {
      signal.throwIfAborted();
      failures.push(`${nodeId}: ${(error as Error).message}`);
    }
  }
  if (found === undefined) throw new Error(`no node gave its manifest: ${failures.join("; ")}`);
  return { ...found, providers };
}

async function requireSpace(
  modelsDirectory: string,
  blocksDirectory: string,
  missing: readonly Layer[],
  measure: (directory: string) => Promise<number>,
): Promise<void> {
  const bytes = missing.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  if (bytes === 0) return;
  for (const directory of await distinctDisks([modelsDirectory, dirname(blocksDirectory)])) {
    const free = await measure(directory);
    if (free - bytes < reservedBytes) {
      throw new Error(
        `${directory} has ${free} bytes free; the model takes ${bytes}, and ${reservedBytes} are to stay free. Make room, or give the node a larger disk`,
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
