/** Compares lists whose items have ids, such as `cluster.peers`. Pure. */
import { isMap } from "@quorumkit/schema";

type Items = ReadonlyMap<string, Readonly<Record<string, unknown>>>;

/** Returns undefined unless the value is a list in which every item has an id. */
export function indexById(value: unknown): Items | undefined {
  if (!Array.isArray(value)) return undefined;
  const items = value.flatMap((item) =>
    isMap(item) && typeof item["id"] === "string" ? [[item["id"], item] as const] : [],
  );
  return items.length === value.length ? new Map(items) : undefined;
}

export function diffIds(before: Items, after: Items): { added: string[]; dropped: string[] } {
  return {
    added: [...after.keys()].filter((id) => !before.has(id)),
    dropped: [...before.keys()].filter((id) => !after.has(id)),
  };
}
