/**
 * Takes a state to this node's disk before it goes to a place elsewhere. What a state is read from keeps the store's log from
 * being tidied, or is compacted after a while: neither may depend on how fast that place is.
 */
import { randomBytes } from "node:crypto";
import { open, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { BackupError } from "../errors.ts";
import { readBlocks } from "../../storage/filesystem-store.ts";
import { Room } from "./room.ts";

const prefix = "backup-on-its-way-";

/**
 * The same content, read to its end before the first block is given. Where the disk has no more room for it, the rest comes
 * from its source as it is asked for.
 * @param directory of the node's data
 */
export async function* spooled(
  content: AsyncIterable<Uint8Array>,
  directory: string,
  room: Pick<Room, "take"> = new Room(directory, directory),
): AsyncGenerator<Uint8Array> {
  const path = join(directory, prefix + randomBytes(6).toString("hex"));
  const rest = content[Symbol.asyncIterator]();
  try {
    const surplus = await fill(path, rest, room);
    yield* readBlocks(path);
    if (surplus === undefined) return;
    yield surplus;
    for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value;
  } finally {
    await rest.return?.();
    await rm(path, { force: true });
  }
}

/** @returns the first block that there was no room for */
async function fill(
  path: string,
  content: AsyncIterator<Uint8Array>,
  room: Pick<Room, "take">,
): Promise<Uint8Array | undefined> {
  const file = await open(path, "wx", 0o600);
  try {
    for (let next = await content.next(); next.done !== true; next = await content.next()) {
      if (!(await hasRoom(room, next.value.length))) return next.value;
      await file.writeFile(next.value);
    }
    return undefined;
  } finally {
    await file.close();
  }
}

async function hasRoom(room: Pick<Room, "take">, bytes: number): Promise<boolean> {
  try {
    await room.take(bytes);
    return true;
  } catch (error) {
    if (error instanceof BackupError) return false;
    throw error;
  }
}

/** What a node that was killed has left. */
export async function removeSpooled(directory: string): Promise<void> {
  const names = await readdir(directory);
  for (const name of names) if (name.startsWith(prefix)) await rm(join(directory, name), { force: true });
}
