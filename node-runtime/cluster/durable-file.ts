/** Small files in the data directory. Writes are atomic and crash-safe. */
import { mkdir } from "node:fs/promises";
import { dirname } from "node:path";
import { ignoreMissing, replaceFile } from "../common/files.ts";
import { fileError } from "../etcd/errors.ts";

export function writeJsonDurably(path: string, value: unknown): Promise<void> {
  return writeTextDurably(path, `${JSON.stringify(value, null, 2)}\n`);
}

/**
 * Writes a file that only its owner can read.
 * @throws EtcdError etcd-disk-full, etcd-permission, etcd-failed
 */
export async function writeTextDurably(path: string, text: string): Promise<void> {
  try {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await replaceFile(path, text, 0o600);
  } catch (error) {
    throw fileError(error, path, "storage.data_dir");
  }
}

/**
 * Returns the result of an operation on a path, or undefined if the path does not exist.
 * @throws EtcdError that names the option
 */
export function ifExists<Result>(
  path: string,
  operation: Promise<Result>,
  option = "storage.data_dir",
): Promise<Result | undefined> {
  return operation.catch(ignoreMissing).catch((error: unknown) => {
    throw fileError(error, path, option);
  });
}
