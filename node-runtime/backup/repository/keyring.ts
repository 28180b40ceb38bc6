/** The encryption keys of a repository. Each password rotation adds one, and older backups need the older keys. */
import { createHmac } from "node:crypto";
import { stretchPassword } from "./password.ts";

/** Newest first. Only the first key encrypts. */
export type Keyring = readonly [string, ...string[]];

/** Enough for more than 20,000 rotations. */
export const maxKeyringBytes = 1024 * 1024;

/** One key per line, so that a keyring that was never rotated is readable by releases that know only one key. */
export function encodeKeyring(keyring: Keyring): Uint8Array {
  return new TextEncoder().encode(`${keyring.join("\n")}\n`);
}

export function decodeKeyring(bytes: Uint8Array): Keyring {
  const [newest = "", ...older] = new TextDecoder().decode(bytes).trim().split("\n");
  return [newest, ...older];
}

export function isSameKeyring(one: Keyring | undefined, other: Keyring): boolean {
  return one?.join() === other.join();
}

/**
 * Adds a key that cannot be computed without the password, unless the newest key already is one. The key is derived instead
 * of random because storage has no compare-and-swap: two nodes that rotate at once must not overwrite each other's key.
 */
export async function rotateKeyring(keyring: Keyring, password: string): Promise<Keyring> {
  const salt = `quorumkit backup key/${keyring.at(-1) ?? ""}`;
  const secret = await stretchPassword(password, salt);
  // A password that is used again needs a new key, because the passwords in between have opened its previous one.
  for (let use = 1; ; use += 1) {
    const key = createHmac("sha256", secret).update(String(use)).digest("base64url");
    if (key === keyring[0]) return keyring;
    if (!keyring.includes(key)) return [key, ...keyring];
  }
}
