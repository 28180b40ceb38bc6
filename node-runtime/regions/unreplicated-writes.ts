/** Writes that a region has but the new primary never received. They stay in that region until an operator clears them. */
import { createHash } from "node:crypto";
import type { z } from "zod";
import { getPrefixEnd } from "../store/keys.ts";
import type { Store } from "../store/store.ts";
import { pagesWithPrefix } from "../store/pages.ts";
import { formatValue, isClientWrite } from "./replicated-keys.ts";
import type { ReplicaWriter } from "./replica-writer.ts";
import type { Change, unreplicatedWritesSchema } from "./schemas.ts";

const root = "regions/set-aside/";
/**
 * Each has `<epoch>/<digest of the key>` below it. They are separate because both key and value may reach the store's size
 * limit.
 */
const keysPrefix = `${root}keys/`;
const valuesPrefix = `${root}values/`;
/** Marks the certain entries, so that entries from versions without this distinction count as uncertain. */
const certainPrefix = `${root}certain/`;
const countKey = `${root}count`;
const pageWrites = 32;

export interface UnreplicatedWrite {
  readonly key: string;
  /** Null if the key was deleted. */
  readonly value: string | null;
  /** False if the history cannot prove that the primary never received this write. */
  readonly certain: boolean;
}

/** Idempotent. */
export async function saveUnreplicated(
  replica: ReplicaWriter,
  epoch: number,
  writes: readonly UnreplicatedWrite[],
): Promise<void> {
  const listed = writes
    .filter(({ key, value }) => isClientWrite(key, value))
    .map((write) => {
      const digest = createHash("sha256").update(write.key).digest("base64url");
      return { ...write, name: `${String(epoch).padStart(10, "0")}/${digest}` };
    });
  // Values come first: after a crash, a key without its value would be listed as a deletion.
  await replica.write(listed.map(({ name, value }) => [valuesPrefix + name, value]));
  await replica.write(
    listed.flatMap(({ name, key, certain }): Change[] => [
      [keysPrefix + name, key],
      [certainPrefix + name, certain ? "true" : null],
    ]),
  );
}

/** Recounts the writes and stores the count for the status and metrics. */
export async function recountUnreplicated(store: Store, replica: ReplicaWriter): Promise<number> {
  let count = 0;
  for await (const { entries } of pagesWithPrefix(store, keysPrefix)) count += entries.length;
  await replica.write([[countKey, String(count)]]);
  return count;
}

export async function readUnreplicatedCount(store: Store): Promise<number> {
  return Number((await store.get(countKey, { consistency: "stale" }))?.value ?? 0);
}

export async function listUnreplicated(store: Store, cursor = ""): Promise<z.output<typeof unreplicatedWritesSchema>> {
  const interval = { start: `${keysPrefix}${cursor}\0`, end: getPrefixEnd(keysPrefix) ?? "" };
  const { entries, more } = await store.range({ ...interval, limit: pageWrites });
  const names = entries.map(({ key }) => key.slice(keysPrefix.length));
  const writes = await Promise.all(
    names.map(async (name, index) => {
      const key = entries[index]?.value ?? "";
      const stored = await store.get(valuesPrefix + name);
      const uncertain = (await store.get(certainPrefix + name)) === null;
      return { epoch: Number.parseInt(name, 10), key, uncertain, value: stored && formatValue(key, stored.value) };
    }),
  );
  return { writes, next_cursor: more ? (names.at(-1) ?? null) : null };
}

/**
 * Clears the writes only if their number matches `expectedCount` and no more are being saved.
 * @returns whether they were cleared
 */
export async function clearUnreplicated(store: Store, expectedCount: number): Promise<boolean> {
  let count = 0;
  let newest = 0;
  const counted = await store.get(countKey);
  for await (const { entries } of pagesWithPrefix(store, keysPrefix)) {
    count += entries.length;
    newest = Math.max(newest, ...entries.map(({ modRevision }) => modRevision));
  }
  if (count !== expectedCount || newest > (counted?.modRevision ?? 0)) return false;
  await store.txn({ then: [{ operation: "deleteRange", prefix: root }] });
  return true;
}
