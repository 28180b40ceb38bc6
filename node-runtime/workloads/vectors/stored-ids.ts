import { getPrefixEnd } from "../../store/keys.ts";
import type { Store } from "../../store/store.ts";
import { documentKey } from "./layout.ts";
import type { ListQuery } from "./local-index/protocol.ts";

/** Reads a page of a collection's IDs from the store, without the documents. */
export async function listStoredIds(
  store: Pick<Store, "range">,
  { uid, after, limit, allowsStale }: Pick<ListQuery, "uid" | "after" | "limit" | "allowsStale">,
): Promise<{ ids: string[]; more: boolean }> {
  const prefix = documentKey(uid);
  const { entries, more } = await store.range({
    start: `${prefix}${after}\0`,
    end: getPrefixEnd(prefix) ?? "",
    limit,
    keysOnly: true,
    consistency: allowsStale === true ? "stale" : "linearizable",
  });
  return { ids: entries.map(({ key }) => key.slice(prefix.length)), more };
}
