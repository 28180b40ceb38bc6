/** Stores the keyring. The object `key` holds it encrypted with the password; `passwords/` holds it for additional passwords. */
import { randomBytes } from "node:crypto";
import type { ObjectStore } from "../../object-store/object-store.ts";
import { BackupError } from "../errors.ts";
import { generateKey } from "./cipher.ts";
import { readAll, singleChunk } from "./content.ts";
import { describeRecipients, writeKeyCopies } from "./key-copies.ts";
import { decodeKeyring, encodeKeyring, isSameKeyring, type Keyring, maxKeyringBytes } from "./keyring.ts";
import { runInWorker, isWrongKeyError } from "./password.ts";

export const keyName = "key";
const passwordsFolder = "passwords";

/**
 * One atomic write changes both the password and the keys, so a crash cannot separate them.
 * @throws BackupError
 */
export async function replaceKey(store: ObjectStore, keyring: Keyring, password: string): Promise<void> {
  await store.put(keyName, singleChunk(await encryptKey(keyring, password)));
}

/**
 * Gives the keyring to the recovery recipients, and removes the additional passwords from before the latest rotation. Every
 * new writer calls it, which completes an interrupted rotation.
 * @throws BackupError
 */
export async function updateAccess(store: ObjectStore, keyring: Keyring, recipients: readonly string[]): Promise<void> {
  await writeKeyCopies(store, keyring, recipients);
  if (keyring.length === 1) return;
  for (const { name } of await store.list(passwordsFolder)) {
    const keyCount = Number(/\/(\d+)-/.exec(name)?.[1] ?? 1);
    if (keyCount < keyring.length) await store.remove(name);
  }
}

function ignoreWrongKey(error: unknown): undefined {
  if (!(error instanceof BackupError && error.code === "backup-wrong-key")) throw error;
}

function encryptKey(keyring: Keyring, passphrase: string): Promise<Uint8Array> {
  return runInWorker({ kind: "encrypt", to: { passphrase }, bytes: encodeKeyring(keyring) });
}

/**
 * Returns the keyring and the first password that opens it, or undefined if there is no key.
 * @throws BackupError backup-wrong-key, backup-damaged, object store errors
 */
export async function readKeyring(
  store: ObjectStore,
  passwords: readonly string[],
): Promise<{ keyring: Keyring; password: string; isAdditional: boolean } | undefined> {
  // Read once, because another node may rotate the password between two attempts.
  const main = await readStoredKey(store);
  if (main === undefined) return undefined;
  for (const password of passwords) {
    let keyring = await decryptKey(store, keyName, main, password);
    const isAdditional = keyring === undefined;
    for (const { name } of isAdditional ? await store.list(passwordsFolder) : []) {
      keyring ??= await readStoredKey(store, name).then((bytes) => bytes && decryptKey(store, name, bytes, password));
    }
    if (keyring !== undefined) return { keyring, password, isAdditional };
  }
  const others = await describeRecipients(store);
  throw new BackupError(
    "backup-wrong-key",
    `the password does not decrypt the backups in ${store.description}: use the password that they were written with (backup.storage.password_file), or restore their object ${keyName} if it was modified${others === undefined ? "" : `; ${others} also decrypts them`}`,
  );
}

/**
 * Returns the encrypted object, or undefined if it is missing.
 * @throws BackupError
 */
export async function readStoredKey(store: ObjectStore, name = keyName): Promise<Buffer | undefined> {
  const stored = await store.get(name);
  if (stored === undefined) return undefined;
  return readAll(stored, maxKeyringBytes).catch((error: unknown) => {
    throw error instanceof RangeError ? corruptKeyError(store, name, error) : error;
  });
}

/** Returns undefined if the password is wrong. */
async function decryptKey(
  store: ObjectStore,
  name: string,
  bytes: Uint8Array,
  passphrase: string,
): Promise<Keyring | undefined> {
  try {
    return decodeKeyring(await runInWorker({ kind: "decrypt", by: { passphrase }, bytes }));
  } catch (error) {
    if (isWrongKeyError(error)) return undefined;
    throw corruptKeyError(store, name, error);
  }
}

/**
 * Adds a password that opens the repository until the next password rotation. Idempotent.
 * @throws BackupError
 */
export async function storePassword(store: ObjectStore, keyring: Keyring, password: string): Promise<void> {
  if (isSameKeyring((await readKeyring(store, [password]).catch(ignoreWrongKey))?.keyring, keyring)) return;
  const name = `${passwordsFolder}/${keyring.length}-${randomBytes(8).toString("hex")}`;
  await store.put(name, singleChunk(await encryptKey(keyring, password)));
}

/**
 * Stores the key again if the location was emptied, because later backups would be unreadable.
 * @throws BackupError
 */
export async function restoreKey(
  store: ObjectStore,
  keyring: Keyring,
  password: string,
  recipients: readonly string[],
): Promise<void> {
  if ((await readStoredKey(store)) !== undefined) return;
  if (!isSameKeyring(await createKey(store, password, keyring), keyring)) {
    throw new BackupError("backup-wrong-key", `the object ${keyName} in ${store.description} has been replaced`);
  }
  await writeKeyCopies(store, keyring, recipients);
}

/**
 * Creates the key. If another node has just created one, that key wins.
 * @throws BackupError
 */
export async function createKey(
  store: ObjectStore,
  password: string,
  proposed: Keyring = [generateKey()],
): Promise<Keyring> {
  await store.putIfAbsent(keyName, await encryptKey(proposed, password));
  return readBackKey(store, password);
}

/**
 * The stored key is authoritative, because another node may have written it too.
 * @throws BackupError
 */
export async function readBackKey(store: ObjectStore, password: string): Promise<Keyring> {
  const found = await readKeyring(store, [password]);
  if (found !== undefined) return found.keyring;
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
