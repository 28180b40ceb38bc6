/** Maintains a single comment or issue: finds it by its marker and updates it, but never overwrites a newer run. */
import type { Entry, Platform, Shelf, Surroundings, Written } from "./forge.ts";
import { compareRuns, digestOf, type Marker, type Purpose, readMarker, writeMarker } from "./marker.ts";

/** In ms. Another run may have changed a list that was requested longer ago than this. */
const fresh = 5000;

/** The result for a run that a newer run has superseded. */
export const overtaken: Written = { written: false, reason: "a newer run has written there already" };

/** Creates or updates the entry. Removes it if `text` is undefined. */
export async function keep(
  { key, purpose, title, text }: { key: string; purpose: Purpose; title: string; text: string | undefined },
  shelf: Shelf,
  { commits, run }: Pick<Platform, "commits" | "run">,
  now: Surroundings["now"],
): Promise<Written> {
  const { number, attempt } = run;
  const marker = { key: digestOf(key), purpose, commit: commits.head, number, attempt, digest: digestOf(text ?? "") };
  // List first in every round: a write may have succeeded despite an error, or a user may have deleted the entry.
  for (;;) {
    const [kept, ...others] = await find(shelf, marker, now);
    // Concurrent runs may each have created an entry.
    for (const { id } of others) await shelf.remove(id);
    if (kept !== undefined && compareRuns(kept.marker, marker) > 0) return overtaken;
    if (text === undefined) {
      if (kept === undefined || (await shelf.remove(kept.id))) return { written: true, url: kept?.url ?? "" };
      continue;
    }
    if (kept?.marker.digest === marker.digest && compareRuns(kept.marker, marker) === 0) {
      return { written: true, url: kept.url };
    }
    const marked = `${writeMarker(marker)}\n\n${text}`;
    const saved = await (kept === undefined ? shelf.create(marked, title) : shelf.edit(kept.id, marked, title));
    if (saved !== undefined) return { written: true, url: saved.url };
  }
}

type Marked = Entry & { marker: Marker };

/** Returns the newest run's entry first. */
async function find(shelf: Shelf, own: Marker, now: Surroundings["now"]): Promise<Marked[]> {
  let entries: Entry[] = [];
  for (let look = 0; look < 3; look++) {
    const asked = now();
    entries = await shelf.list();
    if (now() - asked < fresh) break;
  }
  return entries
    .flatMap((entry) => {
      const marker = readMarker(entry.text);
      return marker !== undefined && isOwn(marker, own) ? [{ ...entry, marker }] : [];
    })
    .sort((one, other) => compareRuns(other.marker, one.marker) || one.id - other.id);
}

/** An entry without a key is adopted only if it is outdated: for this commit, it may be another project's verdict. */
function isOwn({ key, purpose, commit }: Marker, own: Marker): boolean {
  return purpose === own.purpose && (key === own.key || (key === "" && commit !== own.commit));
}
