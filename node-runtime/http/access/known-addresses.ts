/**
 * The addresses that each user has logged in from, cluster-wide. Only successful logins are recorded, so attackers cannot
 * fill the store. Addresses are hashed with a cluster secret, so the store and its backups do not reveal them.
 */
import { createHash, createHmac } from "node:crypto";
import { z } from "zod";
import type { Store } from "../../store/store.ts";

const prefix = "logins/";
/** Per user. The most recent ones are kept. */
const mostAddresses = 8;
const digests = z.array(z.string());

export interface Place {
  username: string;
  address: string;
}

export class KnownAddresses {
  readonly #store: Pick<Store, "get" | "txn">;

  constructor(store: Pick<Store, "get" | "txn">) {
    this.#store = store;
  }

  /** Whether the user has logged in from this address. Returns false if the store is unavailable. */
  async has(place: Place, secret: string): Promise<boolean> {
    try {
      return (await this.#read(place)).includes(digestOf(place, secret));
    } catch {
      return false;
    }
  }

  /** Records a login. Never fails: if the store is unavailable, the next login records it. */
  async add(place: Place, secret: string): Promise<void> {
    const digest = digestOf(place, secret);
    try {
      const known = await this.#read(place);
      if (known.includes(digest)) return;
      const value = JSON.stringify([digest, ...known].slice(0, mostAddresses));
      await this.#store.txn({ then: [{ operation: "put", key: keyOf(place), value }] });
    } catch {
      // Best effort: the login itself has succeeded.
    }
  }

  async #read(place: Place): Promise<readonly string[]> {
    const entry = await this.#store.get(keyOf(place), { consistency: "stale" });
    return entry === null ? [] : digests.parse(JSON.parse(entry.value));
  }
}

/** Usernames are arbitrary input, so they are hashed to get a valid store key. */
function keyOf({ username }: Place): string {
  return prefix + createHash("sha256").update(username).digest("hex");
}

function digestOf({ username, address }: Place, secret: string): string {
  return createHmac("sha256", secret).update(`address\0${username}\0${address}`).digest("base64url");
}
