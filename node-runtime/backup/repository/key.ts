/** The repository key. The object `key` holds it encrypted with the password; `passwords/` holds it for additional passwords. */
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

/** Returns undefined if there is no key. @throws BackupError backup-wrong-key, backup-damaged, object store errors */
export async function readKey(place: ObjectStore, password: string): Promise<Cipher | undefined> {
  const key = await readKeyText(place, password);
  return key === undefined ? undefined : cipherOf(key);
}

/**
 * Decrypts the key with a former password and re-encrypts it with only the new one. All backups stay readable.
 * @throws BackupError backup-wrong-key if no former password matches, backup-damaged, object store errors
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
  // Always read it back: another node may have rekeyed too, and the stored key is authoritative.
  return readKeyText(place, password);
}

function ignoreWrongKey(error: unknown): undefined {
  if (!(error instanceof BackupError && error.code === "backup-wrong-key")) throw error;
}

function encryptKey(key: string, passphrase: string): Promise<Uint8Array> {
  return inThread({ kind: "encrypt", to: { passphrase }, bytes: new TextEncoder().encode(`${key}\n`) });
}

/** Returns undefined if there is no key. @throws BackupError backup-wrong-key, backup-damaged, object store errors */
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

/** Returns undefined if the object is missing, or null if the password is wrong. */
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

/** Adds a password that opens the repository until the next password rotation. Idempotent. @throws BackupError */
export async function storePassword(place: ObjectStore, key: string, password: string): Promise<void> {
  if ((await readKeyText(place, password).catch(ignoreWrongKey)) === key) return;
  await place.put(`${passwordsFolder}/${randomBytes(8).toString("hex")}`, only(await encryptKey(key, password)));
}

/** Creates the key. If another node has just created one, that key wins. @throws BackupError */
export async function createKey(place: ObjectStore, password: string): Promise<string> {
  await place.putIfAbsent(keyName, await encryptKey(newKey(), password));
  // Always read it back, because the stored key is authoritative.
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
