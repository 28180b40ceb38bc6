/** Maintains a single comment or issue: finds it by its marker and updates it, but never overwrites a newer run. */
import type { Entry, Platform, EntryStore, ForgeContext, WriteResult } from "./forge.ts";
import { compareRuns, shortDigest, type Marker, type Purpose, parseMarker, formatMarker } from "./marker.ts";

/** In ms. Another run may have changed a list that was requested longer ago than this. */
const maxListAge = 5000;

/** The result for a run that a newer run has superseded. */
export const superseded: WriteResult = { written: false, reason: "a newer run has already posted its result" };

/** Creates or updates the entry. Removes it if `text` is undefined. */
export async function upsertEntry(
  { key, purpose, title, text }: { key: string; purpose: Purpose; title: string; text: string | undefined },
  store: EntryStore,
  { commits, run }: Pick<Platform, "commits" | "run">,
  now: ForgeContext["now"],
): Promise<WriteResult> {
  const { number, attempt } = run;
  const marker = {
    key: shortDigest(key),
    purpose,
    commit: commits.head,
    number,
    attempt,
    digest: shortDigest(text ?? ""),
  };
  // List first in every round: a write may have succeeded despite an error, or a user may have deleted the entry.
  for (;;) {
    const [existing, ...others] = await findOwnEntries(store, marker, now);
    // Concurrent runs may each have created an entry.
    for (const { id } of others) await store.remove(id);
    if (existing !== undefined && compareRuns(existing.marker, marker) > 0) return superseded;
    if (text === undefined) {
      if (existing === undefined || (await store.remove(existing.id)))
        return { written: true, url: existing?.url ?? "" };
      continue;
    }
    if (existing?.marker.digest === marker.digest && compareRuns(existing.marker, marker) === 0) {
      return { written: true, url: existing.url };
    }
    const marked = `${formatMarker(marker)}\n\n${text}`;
    const saved = await (existing === undefined ? store.create(marked, title) : store.edit(existing.id, marked, title));
    if (saved !== undefined) return { written: true, url: saved.url };
  }
}

type MarkedEntry = Entry & { marker: Marker };

/** Returns the newest run's entry first. */
async function findOwnEntries(store: EntryStore, own: Marker, now: ForgeContext["now"]): Promise<MarkedEntry[]> {
  let entries: Entry[] = [];
  for (let round = 0; round < 3; round++) {
    const requestedAt = now();
    entries = await store.list();
    if (now() - requestedAt < maxListAge) break;
  }
  return entries
    .flatMap((entry) => {
      const marker = parseMarker(entry.text);
      return marker !== undefined && isOwn(marker, own) ? [{ ...entry, marker }] : [];
    })
    .sort((one, other) => compareRuns(other.marker, one.marker) || one.id - other.id);
}

/** An entry without a key is adopted only if it is outdated: for this commit, it may be another project's verdict. */
function isOwn({ key, purpose, commit }: Marker, own: Marker): boolean {
  return purpose === own.purpose && (key === own.key || (key === "" && commit !== own.commit));
}
