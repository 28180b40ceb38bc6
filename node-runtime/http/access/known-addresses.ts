/**
 * The addresses that each user has logged in from, cluster-wide. Only successful logins are recorded, so attackers cannot
 * fill the store. Addresses are hashed with a cluster secret, so the store and its backups do not reveal them.
 */
import { createHash, createHmac } from "node:crypto";
import * as z from "zod";
import type { Store } from "../../store/store.ts";

const prefix = "logins/";
/** Per user. The most recent ones are kept. */
const maxAddresses = 8;
const digests = z.array(z.string());

export interface LoginSource {
  username: string;
  address: string;
}

export class KnownAddresses {
  readonly #store: Pick<Store, "get" | "txn">;

  constructor(store: Pick<Store, "get" | "txn">) {
    this.#store = store;
  }

  /** Whether the user has logged in from this address. Returns false if the store is unavailable. */
  async has(source: LoginSource, secret: string): Promise<boolean> {
    try {
      return (await this.#read(source)).includes(computeDigest(source, secret));
    } catch {
      return false;
    }
  }

  /** Records a login. Never fails: if the store is unavailable, the next login records it. */
  async add(source: LoginSource, secret: string): Promise<void> {
    const digest = computeDigest(source, secret);
    try {
      const known = await this.#read(source);
      if (known.includes(digest)) return;
      const value = JSON.stringify([digest, ...known].slice(0, maxAddresses));
      await this.#store.txn({ then: [{ operation: "put", key: toStoreKey(source), value }] });
    } catch {
      // Best effort: the login itself has succeeded.
    }
  }

  async #read(source: LoginSource): Promise<readonly string[]> {
    const entry = await this.#store.get(toStoreKey(source), { consistency: "stale" });
    return entry === null ? [] : digests.parse(JSON.parse(entry.value));
  }
}

/** Usernames are arbitrary input, so they are hashed to get a valid store key. */
function toStoreKey({ username }: LoginSource): string {
  return prefix + createHash("sha256").update(username).digest("hex");
}

function computeDigest({ username, address }: LoginSource, secret: string): string {
  return createHmac("sha256", secret).update(`address\0${username}\0${address}`).digest("base64url");
}
