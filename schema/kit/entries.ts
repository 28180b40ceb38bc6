/** Matches the entries of two versions of a list. Pure. */
import { canonicalJson } from "./canonical.ts";
import type { EntryNaming } from "./impact.ts";
import { valueAt } from "./problems.ts";

interface EntryDiff {
  /** The old and the new version of each entry that has changed. */
  changed: [unknown, unknown][];
  removed: unknown[];
  added: unknown[];
}

/** The order of the entries does not count. Those without a name, or with the same one, are matched in their order. */
export function diffEntries(before: unknown, after: unknown, naming: EntryNaming | undefined): EntryDiff {
  let removed = toList(before);
  let added = toList(after);
  const match = (identify: (entry: unknown) => string | undefined): [unknown, unknown][] => {
    const candidates = Map.groupBy(added.keys(), (index) => identify(added[index]));
    const partners = removed.map((entry) => {
      const identity = identify(entry);
      return identity === undefined ? undefined : candidates.get(identity)?.shift();
    });
    const pairs = partners.flatMap((partner, index): [unknown, unknown][] =>
      partner === undefined ? [] : [[removed[index], added[partner]]],
    );
    const taken = new Set(partners);
    removed = removed.filter((_entry, index) => partners[index] === undefined);
    added = added.filter((_entry, index) => !taken.has(index));
    return pairs;
  };
  match(canonicalJson);
  const changed = [...match((entry) => naming?.identify?.(entry)), ...match((entry) => getEntryName(entry, naming))];
  return { changed, removed, added };
}

export function getEntryName(entry: unknown, naming: EntryNaming | undefined): string {
  const name = naming && valueAt(entry, [naming.field]);
  return typeof name === "string" ? name : "";
}

/** An unset list is empty. */
export function toList<Item = unknown>(value: unknown): Item[] {
  return Array.isArray(value) ? (value as Item[]) : [];
}
