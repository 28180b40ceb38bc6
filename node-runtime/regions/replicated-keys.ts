/** The keys that are replicated to standby regions. Events, quotas and logins are regional. */
import { keyspaces, type ReplicatedKeyspace } from "@quorumkit/schema/internal/workloads.ts";
import { StateDigest } from "../backup/repository/state-digest.ts";
import { deletionPauseKey, readOnlyKey } from "../cluster/keys.ts";
import { compareKeys } from "../store/keys.ts";
import { type Page, pagesWithPrefix } from "../store/pages.ts";
import type { Store } from "../store/store.ts";

/** The keyspace of the key-value API, which every system has, and the keyspaces that workloads declare. */
const replicated: readonly ({ prefix: string } & Pick<ReplicatedKeyspace, "isClientWrite" | "formatValue">)[] = [
  { prefix: "kv/", isClientWrite: () => true },
  // Read-only mode and the deletion pause must survive a failover.
  { prefix: readOnlyKey, isClientWrite: () => false },
  { prefix: deletionPauseKey, isClientWrite: () => false },
  ...keyspaces.filter((keyspace) => keyspace.replication === "standby"),
];

/** In key order, which the digest of a replica depends on. */
export const replicatedPrefixes: readonly string[] = replicated.map(({ prefix }) => prefix).sort(compareKeys);

/** @param value null if the key was deleted */
export function isClientWrite(key: string, value: string | null): boolean {
  return replicated.some((keyspace) => key.startsWith(keyspace.prefix) && keyspace.isClientWrite(key, value));
}

export function formatValue(key: string, value: string): string {
  return replicated.find(({ prefix }) => key.startsWith(prefix))?.formatValue?.(key, value) ?? value;
}

export function isReplicated(key: string): boolean {
  return replicatedPrefixes.some((prefix) => key.startsWith(prefix));
}

export async function* replicatedPages(store: Store): AsyncGenerator<Page, void> {
  for (const prefix of replicatedPrefixes) yield* pagesWithPrefix(store, prefix);
}

export async function isEmpty(store: Store): Promise<boolean> {
  for await (const { entries } of replicatedPages(store)) if (entries.length > 0) return false;
  return true;
}

/** The digest depends only on keys and values. There must be no concurrent writes. */
export async function digestReplicatedKeys(store: Store): Promise<{ keys: number; digest: string }> {
  const digest = new StateDigest();
  for await (const { entries } of replicatedPages(store)) for (const entry of entries) digest.add(entry);
  return { keys: digest.items, digest: digest.finish() };
}
