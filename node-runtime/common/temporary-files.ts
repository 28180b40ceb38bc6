/** A node's temporary files. `storage.temp_dir` may be shared with other nodes and users, read-only, or a small tmpfs. */
import { createHash } from "node:crypto";
import { lstat, mkdir, mkdtemp, readdir, rm, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { type NodeConfig, parseDuration } from "@quorumkit/schema";
import { formatSize } from "./format-size.ts";

type Config = Pick<NodeConfig, "node" | "storage">;

export class NoTemporarySpaceError extends Error {
  override readonly name = "NoTemporarySpaceError";
}

export interface TemporaryDirectory extends AsyncDisposable {
  readonly path: string;
}

/** The directories of this process that are in use. */
const inUse = new Set<string>();

function getPrefix({ node, storage }: Config): string {
  return `quorumkit-tmp-${createHash("sha256").update(`${node.id}\n${storage.dataDir}`).digest("hex").slice(0, 16)}-`;
}

/** In order of preference. */
function getParents({ storage }: Config): string[] {
  return [storage.tempDir, join(storage.dataDir, "tmp")];
}

/** Whether no other user can replace an entry of the directory, or redirect its path. */
async function isTrusted(directory: string): Promise<boolean> {
  const [entry, { uid, mode }] = await Promise.all([lstat(directory), stat(directory)]);
  const isOwned = [entry.uid, uid].every((owner) => owner === 0 || owner === process.getuid?.());
  const isSticky = (mode & 0o1000) !== 0;
  return isOwned && ((mode & 0o002) === 0 || isSticky);
}

/**
 * Creates a private directory, which is deleted on disposal. It is in the data directory if temp_dir is unusable.
 * @param bytes the expected size of its contents; twice as much must be free
 * @throws NoTemporarySpaceError
 */
export async function createTemporaryDirectory(config: Config, bytes: number): Promise<TemporaryDirectory> {
  const reasons: string[] = [];
  for (const parent of getParents(config)) {
    try {
      await mkdir(parent, { recursive: true, mode: 0o700 });
      if (!(await isTrusted(parent))) throw new Error("another user controls it");
      const { bavail, bsize } = await statfs(parent);
      if (bavail * bsize < 2 * bytes) throw new Error(`less than ${formatSize(2 * bytes)} is free`);
      const path = await mkdtemp(join(parent, getPrefix(config)));
      inUse.add(path);
      return { path, [Symbol.asyncDispose]: () => remove(path).finally(() => inUse.delete(path)) };
    } catch (error) {
      reasons.push(`${parent}: ${(error as Error).message}`);
    }
  }
  throw new NoTemporarySpaceError(`cannot create temporary files (${reasons.join("; ")}); set storage.temp_dir`);
}

/** Deletes the directories that this node left behind in a crash, once they are older than storage.retention_period. */
export async function deleteExpiredTemporaryFiles(config: Config, now: number): Promise<string[]> {
  const deleted: string[] = [];
  const prefix = getPrefix(config);
  for (const parent of getParents(config)) {
    if (!(await isTrusted(parent).catch(() => false))) continue;
    for (const name of await readdir(parent).catch(() => [])) {
      const path = join(parent, name);
      if (!name.startsWith(prefix) || inUse.has(path)) continue;
      const found = await lstat(path).catch(() => undefined);
      if (found?.isDirectory() !== true || found.uid !== process.getuid?.()) continue;
      if (now - found.mtimeMs < parseDuration(config.storage.retentionPeriod)) continue;
      await remove(path);
      deleted.push(path);
    }
  }
  return deleted;
}

function remove(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true });
}
