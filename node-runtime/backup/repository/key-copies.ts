/** Copies of the repository key, each encrypted for a recovery recipient whose private key is kept outside the cluster. */
import { BackupError } from "../errors.ts";
import { gather, only } from "./content.ts";
import { inThread, isUnfitting } from "./password.ts";
import type { ObjectStore } from "../../storage/object-store.ts";
import type { Identity } from "./location.ts";

const folder = "keys";
const mostBytes = 64 * 1024;

/**
 * Names a key copy after the end of the public key. The full public key is not stored, because an attacker with write access
 * to the location could use it to plant backups that the private key opens.
 */
function markOf(recipient: string): string {
  return recipient.slice(-12);
}

/** Replaces the set of recipients that can open the repository. @throws BackupError */
export async function writeCopies(place: ObjectStore, key: string, recipients: readonly string[]): Promise<void> {
  const wanted = new Map(recipients.map((recipient) => [`${folder}/${markOf(recipient)}`, recipient]));
  for (const [name, recipient] of wanted) {
    const bytes = new TextEncoder().encode(`${key}\n`);
    await place.put(name, only(await inThread({ kind: "encrypt", to: { recipient }, bytes })));
  }
  for (const { name } of await place.list(folder)) if (!wanted.has(name)) await place.remove(name);
}

/** @throws BackupError backup-wrong-key if none of the private keys opens the repository */
export async function readCopy(place: ObjectStore, { file, keys }: Identity): Promise<string> {
  let failure: BackupError | undefined;
  for (const { name } of await place.list(folder)) {
    try {
      const stored = await place.get(name);
      if (stored === undefined) continue;
      const bytes = await gather(stored, mostBytes);
      const key = await inThread({ kind: "decrypt", by: { identities: keys }, bytes });
      return new TextDecoder().decode(key).trim();
    } catch (error) {
      if (isUnfitting(error)) continue;
      // This may be the copy of a different recipient, so try the others first.
      failure ??=
        error instanceof BackupError
          ? error
          : new BackupError("backup-damaged", `the object ${name} in ${place.description} is damaged`, {
              cause: error,
            });
    }
  }
  if (failure !== undefined) throw failure;
  const others = await keyHolders(place);
  throw new BackupError(
    "backup-wrong-key",
    `no private key in ${file} opens the backups in ${place.description}: their password does${others === undefined ? "" : `, and ${others}`}`,
  );
}

/** Describes the private keys that open the repository; undefined if there are none. */
export async function keyHolders(place: ObjectStore): Promise<string | undefined> {
  const marks = (await place.list(folder)).map(({ name }) => `age1…${name.slice(folder.length + 1)}`);
  return marks.length === 0 ? undefined : `the private key of ${marks.join(" or ")} (--identity)`;
}
