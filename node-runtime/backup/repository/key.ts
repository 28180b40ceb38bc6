/** The key of a repository. The object `key` holds it encrypted with the password, and `passwords/` with further ones. */
import { randomBytes } from "node:crypto";
import { BackupError } from "../errors.ts";
import { type Cipher, cipherOf, newKey } from "./cipher.ts";
import { gather, only } from "./content.ts";
import { keyHolders } from "./key-copies.ts";
import { inThread, isUnfitting } from "./password.ts";
import type { ObjectStore } from "../../storage/object-store.ts";

export const keyName = "key";
const passwordsFolder = "passwords";
const mostBytes = 64 * 1024;

/**
 * Reads the key. Undefined where there is none.
 * @throws BackupError backup-wrong-key, backup-damaged, those of the place
 */
export async function readKey(place: ObjectStore, password: string): Promise<Cipher | undefined> {
  const key = await readKeyText(place, password);
  return key === undefined ? undefined : cipherOf(key);
}

/**
 * Reads the key with one of the passwords before, and encrypts it with only the new one from now on: all backups stay readable.
 * @throws BackupError backup-wrong-key where none of them fits, backup-damaged, those of the place
 */
export async function rekey(
  place: ObjectStore,
  password: string,
  former: readonly string[],
  readOnly: boolean,
): Promise<string | undefined> {
  for (const each of former) {
    const key = await readKeyText(place, each).catch(ignoreWrongKey);
    if (key === undefined) continue;
    if (readOnly) return key;
    await place.put(keyName, only(await encryptKey(key, password)));
    for (const { name } of await place.list(passwordsFolder)) await place.remove(name);
    break;
  }
  // Read back in any case: another node may have done the same, and what is stored is what others will use.
  return readKeyText(place, password);
}

function ignoreWrongKey(error: unknown): undefined {
  if (!(error instanceof BackupError && error.code === "backup-wrong-key")) throw error;
}

function encryptKey(key: string, passphrase: string): Promise<Uint8Array> {
  return inThread({ kind: "encrypt", to: { passphrase }, bytes: new TextEncoder().encode(`${key}\n`) });
}

/** Undefined if there is no key. @throws BackupError backup-wrong-key, backup-damaged, those of the place */
export async function readKeyText(place: ObjectStore, passphrase: string): Promise<string | undefined> {
  const key = await decryptKey(place, keyName, passphrase);
  if (key !== null) return key;
  for (const { name } of await place.list(passwordsFolder)) {
    const further = await decryptKey(place, name, passphrase);
    if (typeof further === "string") return further;
  }
  const others = await keyHolders(place);
  throw new BackupError(
    "backup-wrong-key",
    `the password doesn't open the backups in ${place.description}: give the one that they were made with (backup.storage.password_file), or put back their object ${keyName} if that was changed${others === undefined ? "" : `; ${others} opens them, too`}`,
  );
}

/** Undefined if the object is missing; null if the password does not fit. */
async function decryptKey(place: ObjectStore, name: string, passphrase: string): Promise<string | null | undefined> {
  const stored = await place.get(name);
  if (stored === undefined) return undefined;
  const bytes = await gather(stored, mostBytes).catch((error: unknown) => {
    throw error instanceof RangeError ? damaged(place, name, error) : error;
  });
  try {
    return new TextDecoder().decode(await inThread({ kind: "decrypt", by: { passphrase }, bytes })).trim();
  } catch (error) {
    if (isUnfitting(error)) return null;
    throw damaged(place, name, error);
  }
}

/** Lets one more password open the repository, until a password is next replaced. Idempotent. @throws BackupError */
export async function storePassword(place: ObjectStore, key: string, password: string): Promise<void> {
  if ((await readKeyText(place, password).catch(ignoreWrongKey)) === key) return;
  await place.put(`${passwordsFolder}/${randomBytes(8).toString("hex")}`, only(await encryptKey(key, password)));
}

/** Makes the key, unless another node has just made one: then that one counts. @throws BackupError */
export async function createKey(place: ObjectStore, password: string): Promise<string> {
  await place.putIfAbsent(keyName, await encryptKey(newKey(), password));
  // Read back in any case: the one that is stored is the one that others will use.
  const key = await readKeyText(place, password);
  if (key !== undefined) return key;
  throw new BackupError(
    "backup-storage-unavailable",
    `the key that was just written to ${place.description} isn't there: check that nothing else clears that place`,
  );
}

function damaged(place: ObjectStore, name: string, cause: unknown): BackupError {
  return new BackupError(
    "backup-damaged",
    `the object ${name} in ${place.description} is damaged: put it back from a copy, since nothing opens the backups without it`,
    { cause },
  );
}
