/**
 * A digest of the clients' data, which compares a restored cluster with its source. It omits the keys that a read-only
 * cluster still changes, such as events and quotas. It is a hash chain, so that many short requests can compute it.
 */
import { hash } from "node:crypto";
import type * as z from "zod";
import { type DataDigest, restoredData } from "@quorumkit/schema/internal/node-api/move.ts";
import { keyspaces } from "@quorumkit/schema/internal/workloads.ts";
import { compareKeys, getPrefixEnd } from "../store/keys.ts";
import { pagesBetween } from "../store/pages.ts";
import type { Store } from "../store/store.ts";
import type { StateEntry } from "./types.ts";

const prefixes = ["kv/", ...keyspaces.filter(({ backup }) => backup).map(({ prefix }) => prefix)].sort(compareKeys);

const restoredKey = "backups/restored-data";
const pagesPerRequest = 16;

type RestoredData = z.output<typeof restoredData>;

export class DataDigester {
  #keys = 0;
  #digest: string;

  /** @param digest of the preceding keys */
  constructor(digest = "") {
    this.#digest = digest;
  }

  get result(): DataDigest {
    return { keys: this.#keys, digest: this.#digest };
  }

  /** Entries must be added in key order. */
  add(entries: readonly StateEntry[]): void {
    for (const { key, value } of entries) {
      if (!prefixes.some((prefix) => key.startsWith(prefix))) continue;
      this.#digest = hash("sha256", `${this.#digest} ${key.length} ${key}${value}`);
      this.#keys += 1;
    }
  }
}

/**
 * Continues a digest with a limited number of keys from `start` on. The result is meaningful only without concurrent writes.
 * @param store resolves offloaded values
 * @throws StoreError
 */
export async function continueDataDigest(
  store: Pick<Store, "range">,
  { start, digest }: { start: string; digest: string },
): Promise<DataDigest & { next: string | null }> {
  const digester = new DataDigester(digest);
  let pages = 0;
  for (const prefix of prefixes) {
    const first = compareKeys(start, prefix) > 0 ? start : prefix;
    const last = getPrefixEnd(prefix) ?? prefix;
    if (compareKeys(first, last) >= 0) continue;
    for await (const { entries, end } of pagesBetween(store, first, last)) {
      // Backups omit keys with a lease.
      digester.add(entries.filter(({ lease }) => lease === null));
      pages += 1;
      if (pages === pagesPerRequest) return { ...digester.result, next: end };
    }
  }
  return { ...digester.result, next: null };
}

/** Background work changes a restored cluster as soon as it starts, so the restore records what it has verified. */
export async function recordRestoredData(store: Pick<Store, "txn">, restored: RestoredData): Promise<void> {
  await store.txn({ then: [{ operation: "put", key: restoredKey, value: JSON.stringify(restored) }] });
}

/** @throws StoreError */
export async function readRestoredData(store: Pick<Store, "get">): Promise<RestoredData | null> {
  const entry = await store.get(restoredKey);
  return entry && restoredData.parse(JSON.parse(entry.value));
}
