/**
 * Spools a snapshot to the local disk before it is uploaded. An open snapshot blocks the store's WAL checkpoints or is
 * eventually compacted, so its lifetime must not depend on the upload speed.
 */
import { randomBytes } from "node:crypto";
import { open, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { BackupError } from "../errors.ts";
import { readBlocks } from "../../object-store/filesystem-store.ts";
import { DiskReserve } from "./disk-reserve.ts";

const prefix = "backup-on-its-way-";

/**
 * Yields the same content, but reads it to the end before the first block. If the disk fills up, the rest is streamed from
 * the source on demand.
 * @param directory the node's data directory
 */
export async function* spooled(
  content: AsyncIterable<Uint8Array>,
  directory: string,
  reserve: Pick<DiskReserve, "take"> = new DiskReserve(directory, directory),
): AsyncGenerator<Uint8Array> {
  const path = join(directory, prefix + randomBytes(6).toString("hex"));
  const rest = content[Symbol.asyncIterator]();
  try {
    const surplus = await fill(path, rest, reserve);
    yield* readBlocks(path);
    if (surplus === undefined) return;
    yield surplus;
    for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value;
  } finally {
    await rest.return?.();
    await rm(path, { force: true });
  }
}

/** @returns the first block that did not fit */
async function fill(
  path: string,
  content: AsyncIterator<Uint8Array>,
  reserve: Pick<DiskReserve, "take">,
): Promise<Uint8Array | undefined> {
  const file = await open(path, "wx", 0o600);
  try {
    for (let next = await content.next(); next.done !== true; next = await content.next()) {
      if (!(await hasSpace(reserve, next.value.length))) return next.value;
      await file.writeFile(next.value);
    }
    return undefined;
  } finally {
    await file.close();
  }
}

async function hasSpace(reserve: Pick<DiskReserve, "take">, bytes: number): Promise<boolean> {
  try {
    await reserve.take(bytes);
    return true;
  } catch (error) {
    if (error instanceof BackupError) return false;
    throw error;
  }
}

/** Removes spool files left behind by a killed node. */
export async function removeSpooled(directory: string): Promise<void> {
  const names = await readdir(directory);
  for (const name of names) if (name.startsWith(prefix)) await rm(join(directory, name), { force: true });
}
