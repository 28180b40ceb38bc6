/** Revisions as a watch of etcd gives them: put together again, and the latest ones kept. */
import type { WatchEvent } from "../store.ts";
import { revisionOf } from "../watcher.ts";
import { entryBytes } from "./cache.ts";
import { toWatchEvent } from "./convert.ts";
import type { WatchResponse } from "./generated/messages.ts";

export interface RevisionEvents {
  readonly revision: number;
  readonly events: readonly WatchEvent[];
}

/** Puts the answers of a watch together again, so that each revision comes whole and once. */
export class RevisionJoiner {
  #revision = 0;
  #events: WatchEvent[] = [];

  /** @returns the revisions that are complete */
  add(response: WatchResponse): RevisionEvents[] {
    const complete: RevisionEvents[] = [];
    for (const wire of response.events) {
      const event = toWatchEvent(wire);
      const revision = revisionOf(event);
      if (revision !== this.#revision) {
        if (this.#events.length > 0) complete.push({ revision: this.#revision, events: this.#events });
        this.#events = [];
        this.#revision = revision;
      }
      this.#events.push(event);
    }
    // Where more fragments follow, they may go on with the last revision.
    if (!response.fragment && this.#events.length > 0) {
      complete.push({ revision: this.#revision, events: this.#events });
      this.#events = [];
    }
    return complete;
  }
}

const maximumRevisions = 1024;

function bytesOf({ events }: RevisionEvents): number {
  return events.reduce((sum, event) => {
    const own = event.type === "put" ? entryBytes(event.entry) : 0;
    return sum + own + (event.previous === null ? 0 : entryBytes(event.previous));
  }, 0);
}

/** The latest revisions with their events, for watches that are a little behind. */
export class RecentRevisions {
  /** Every revision from here on is in it. */
  #first: number;
  #items: { readonly item: RevisionEvents; readonly bytes: number }[] = [];
  #bytes = 0;

  constructor(tail: number) {
    this.#first = tail + 1;
  }

  /** @param maximumBytes of all that are kept from now on */
  push(item: RevisionEvents, maximumBytes: number): void {
    const bytes = bytesOf(item);
    this.#items.push({ item, bytes });
    this.#bytes += bytes;
    while (this.#items.length > maximumRevisions || this.#bytes > maximumBytes) {
      const oldest = this.#items.shift();
      if (oldest === undefined) return;
      this.#bytes -= oldest.bytes;
      this.#first = oldest.item.revision + 1;
    }
  }

  /** Forgets everything, as revisions up to `tail` were missed. */
  reset(tail: number): void {
    this.#items = [];
    this.#bytes = 0;
    this.#first = tail + 1;
  }

  /** The revisions from `revision` on; null where older ones are needed than it has. */
  since(revision: number): readonly RevisionEvents[] | null {
    if (revision < this.#first) return null;
    const last = this.#items.findLastIndex(({ item }) => item.revision < revision);
    return this.#items.slice(last + 1).map(({ item }) => item);
  }
}
