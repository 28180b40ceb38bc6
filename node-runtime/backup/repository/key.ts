/** The repository key. The object `key` holds it encrypted with the password; `passwords/` holds it for additional passwords. */
import { randomBytes } from "node:crypto";
import { BackupError } from "../errors.ts";
import { type Cipher, createCipher, generateKey } from "./cipher.ts";
import { readAll, singleChunk } from "./content.ts";
import { describeRecipients, writeKeyCopies } from "./key-copies.ts";
import { runInWorker, isWrongKeyError } from "./password.ts";
import type { ObjectStore } from "../../storage/object-store.ts";

export const keyName = "key";
const passwordsFolder = "passwords";
const maxBytes = 64 * 1024;

/** Returns undefined if there is no key. @throws BackupError backup-wrong-key, backup-damaged, object store errors */
export async function readKey(store: ObjectStore, password: string): Promise<Cipher | undefined> {
  const key = await readKeyText(store, password);
  return key === undefined ? undefined : createCipher(key);
}

/**
 * Decrypts the key with a former password and re-encrypts it with only the new one. All backups stay readable.
 * @throws BackupError backup-wrong-key if no former password matches, backup-damaged, object store errors
 */
export async function rekey(
  store: ObjectStore,
  password: string,
  former: readonly string[],
  readOnly: boolean,
): Promise<string | undefined> {
  for (const each of former) {
    const key = await readKeyText(store, each).catch(ignoreWrongKey);
    if (key === undefined) continue;
    if (readOnly) return key;
    await replaceKey(store, key, password);
    break;
  }
  // Always read it back: another node may have rekeyed too, and the stored key is authoritative.
  return readKeyText(store, password);
}

/** Stores the key so that only this password opens it. @throws BackupError */
export async function replaceKey(store: ObjectStore, key: string, password: string): Promise<void> {
  await store.put(keyName, singleChunk(await encryptKey(key, password)));
  for (const { name } of await store.list(passwordsFolder)) await store.remove(name);
}

function ignoreWrongKey(error: unknown): undefined {
  if (!(error instanceof BackupError && error.code === "backup-wrong-key")) throw error;
}

function encryptKey(key: string, passphrase: string): Promise<Uint8Array> {
  return runInWorker({ kind: "encrypt", to: { passphrase }, bytes: new TextEncoder().encode(`${key}\n`) });
}

/** Returns undefined if there is no key. @throws BackupError backup-wrong-key, backup-damaged, object store errors */
export async function readKeyText(store: ObjectStore, passphrase: string): Promise<string | undefined> {
  const key = await decryptKey(store, keyName, passphrase);
  if (key !== null) return key;
  for (const { name } of await store.list(passwordsFolder)) {
    const additional = await decryptKey(store, name, passphrase);
    if (typeof additional === "string") return additional;
  }
  const others = await describeRecipients(store);
  throw new BackupError(
    "backup-wrong-key",
    `the password does not decrypt the backups in ${store.description}: use the password that they were written with (backup.storage.password_file), or restore their object ${keyName} if it was modified${others === undefined ? "" : `; ${others} also decrypts them`}`,
  );
}

/** Returns undefined if the object is missing, or null if the password is wrong. */
async function decryptKey(store: ObjectStore, name: string, passphrase: string): Promise<string | null | undefined> {
  const stored = await store.get(name);
  if (stored === undefined) return undefined;
  const bytes = await readAll(stored, maxBytes).catch((error: unknown) => {
    throw error instanceof RangeError ? corruptKeyError(store, name, error) : error;
  });
  try {
    return new TextDecoder().decode(await runInWorker({ kind: "decrypt", by: { passphrase }, bytes })).trim();
  } catch (error) {
    if (isWrongKeyError(error)) return null;
    throw corruptKeyError(store, name, error);
  }
}

/** Adds a password that opens the repository until the next password rotation. Idempotent. @throws BackupError */
export async function storePassword(store: ObjectStore, key: string, password: string): Promise<void> {
  if ((await readKeyText(store, password).catch(ignoreWrongKey)) === key) return;
  await store.put(`${passwordsFolder}/${randomBytes(8).toString("hex")}`, singleChunk(await encryptKey(key, password)));
}

/** Stores the key again if the location was emptied, because later backups would be unreadable. @throws BackupError */
export async function restoreKey(
  store: ObjectStore,
  key: string,
  password: string,
  recipients: readonly string[],
): Promise<void> {
  const stored = await store.get(keyName);
  if (stored !== undefined) {
    await readAll(stored, maxBytes);
    return;
  }
  if ((await createKey(store, password, key)) !== key) {
    throw new BackupError("backup-wrong-key", `the object ${keyName} in ${store.description} has been replaced`);
  }
  await writeKeyCopies(store, key, recipients);
}

/** Creates the key. If another node has just created one, that key wins. @throws BackupError */
export async function createKey(store: ObjectStore, password: string, proposed = generateKey()): Promise<string> {
  await store.putIfAbsent(keyName, await encryptKey(proposed, password));
  // Always read it back, because the stored key is authoritative.
  const key = await readKeyText(store, password);
  if (key !== undefined) return key;
  throw new BackupError(
    "backup-storage-unavailable",
    `the encryption key that was just written to ${store.description} is missing: check that nothing else deletes files there`,
  );
}

function corruptKeyError(store: ObjectStore, name: string, cause: unknown): BackupError {
  return new BackupError(
    "backup-damaged",
    `the object ${name} in ${store.description} is corrupted: restore it from a copy, because the backups cannot be decrypted without it`,
    { cause },
  );
}
