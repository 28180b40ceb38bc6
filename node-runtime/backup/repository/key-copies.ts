/** Copies of the keyring, each encrypted for a recovery recipient whose private key is kept outside the cluster. */
import { BackupError } from "../errors.ts";
import { readAll, singleChunk } from "./content.ts";
import { runInWorker, isWrongKeyError } from "./password.ts";
import type { ObjectStore } from "../../object-store/object-store.ts";
import { decodeKeyring, encodeKeyring, type Keyring, maxKeyringBytes } from "./keyring.ts";
import type { Identity } from "./location.ts";

const folder = "keys";

/**
 * Names a key copy after the end of the public key. The full public key is not stored, because an attacker with write access
 * to the location could use it to plant backups that the private key opens.
 */
function recipientSuffix(recipient: string): string {
  return recipient.slice(-12);
}

/**
 * Replaces the set of recipients that can open the repository.
 * @throws BackupError
 */
export async function writeKeyCopies(
  store: ObjectStore,
  keyring: Keyring,
  recipients: readonly string[],
): Promise<void> {
  const wanted = new Map(recipients.map((recipient) => [`${folder}/${recipientSuffix(recipient)}`, recipient]));
  for (const [name, recipient] of wanted) {
    const bytes = encodeKeyring(keyring);
    await store.put(name, singleChunk(await runInWorker({ kind: "encrypt", to: { recipient }, bytes })));
  }
  for (const { name } of await store.list(folder)) if (!wanted.has(name)) await store.remove(name);
}

/** @throws BackupError backup-wrong-key if none of the private keys opens the repository */
export async function readKeyCopy(store: ObjectStore, { file, keys }: Identity): Promise<Keyring> {
  let failure: BackupError | undefined;
  for (const { name } of await store.list(folder)) {
    try {
      const stored = await store.get(name);
      if (stored === undefined) continue;
      const bytes = await readAll(stored, maxKeyringBytes);
      return decodeKeyring(await runInWorker({ kind: "decrypt", by: { identities: keys }, bytes }));
    } catch (error) {
      if (isWrongKeyError(error)) continue;
      // This may be the copy of a different recipient, so try the others first.
      failure ??=
        error instanceof BackupError
          ? error
          : new BackupError("backup-damaged", `the object ${name} in ${store.description} is corrupted`, {
              cause: error,
            });
    }
  }
  if (failure !== undefined) throw failure;
  const others = await describeRecipients(store);
  throw new BackupError(
    "backup-wrong-key",
    `no private key in ${file} decrypts the backups in ${store.description}: use their password${others === undefined ? "" : ` or ${others}`}`,
  );
}

/** Describes the private keys that open the repository; undefined if there are none. */
export async function describeRecipients(store: ObjectStore): Promise<string | undefined> {
  const suffixes = (await store.list(folder)).map(({ name }) => `age1…${name.slice(folder.length + 1)}`);
  return suffixes.length === 0 ? undefined : `the private key of ${suffixes.join(" or ")} (--identity)`;
}
