/** Which writes a store rejects at its size limit. Both engines apply the same rule. */
import type { Entry, PutOperation } from "./store.ts";

/** By key prefix. All other writes are allowed, because deletions and recovery need them. */
export interface GrowthRestrictions {
  /** No key may be created under these prefixes. */
  readonly keys: readonly string[];
  /** No value may grow under these prefixes, which must also be in `keys`. */
  readonly values: readonly string[];
  /** A key under these prefixes updates a record under `keys`, so it may be created, but not fill etcd's reserve. */
  readonly updates?: readonly string[];
}

export function addsData(
  { keys, values }: GrowthRestrictions,
  { key, value }: PutOperation,
  before: Entry | null,
): boolean {
  const hasPrefix = (prefix: string): boolean => key.startsWith(prefix);
  if (before === null) return keys.some(hasPrefix);
  return values.some(hasPrefix) && Buffer.byteLength(value) > Buffer.byteLength(before.value);
}
