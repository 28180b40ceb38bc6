/** Decides whether an executable of Weaviate may open this member's data, and prepares the data of the previous version. */
import { createReadStream, globSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { weaviate } from "@quorumkit/schema/internal/workloads/vectors/engine.ts";

/** The minor version that clusters of format version 2 run. */
export const previousMinor = 33;
export const supportedMinor = 39;

/**
 * Weaviate has no `--version` flag, so this reads the API description in the executable.
 * @returns undefined for a wrapper script
 */
export async function readExecutableVersion(
  executable: string,
): Promise<{ version: string; minor: number } | undefined> {
  let previous = "";
  for await (const chunk of createReadStream(executable, { encoding: "latin1", highWaterMark: 1 << 20 })) {
    const text = previous + (chunk as string);
    const [, version, minor] = /"email": "hello@weaviate\.io"\s*\},\s*"version": "(1\.(\d+)\.[^"]*)"/.exec(text) ?? [];
    if (version !== undefined) return { version, minor: Number(minor) };
    previous = text.slice(-100);
  }
  return undefined;
}

/**
 * Several versions between the two lose vectors when they save a graph, and an earlier one cannot read a later one's graphs.
 * @throws unless the version may run
 */
export function requireSupported(minor: number | undefined, isUpgraded: boolean): void {
  if (minor === undefined || minor >= supportedMinor || (minor === previousMinor && !isUpgraded)) return;
  throw new Error(`Weaviate 1.${minor} cannot run this cluster. ${weaviate.installHint}`);
}

/**
 * Weaviate 1.39 refuses to load a shard that has a graph snapshot of 1.33. That version keeps all logs of the graph too.
 * @param directory of an instance that is not running
 */
export async function deleteOldSnapshots(directory: string): Promise<void> {
  for (const name of globSync("*/*/main.hnsw.snapshot.d", { cwd: directory }))
    await rm(join(directory, name), { recursive: true });
}
