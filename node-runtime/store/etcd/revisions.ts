/** Reassembles revisions from etcd watch responses and buffers the most recent ones. */
import type { WatchEvent } from "../store.ts";
import { getEventRevision } from "../watcher.ts";
import { entryBytes } from "./cache.ts";
import { toWatchEvent } from "./convert.ts";
import type { WatchResponse } from "./generated/messages.ts";

export interface RevisionEvents {
  readonly revision: number;
  readonly events: readonly WatchEvent[];
}

/** Reassembles fragmented watch responses, so that each revision is emitted complete and once. */
export class RevisionJoiner {
  #revision = 0;
  #events: WatchEvent[] = [];

  /** @returns the revisions that are complete */
  add(response: WatchResponse): RevisionEvents[] {
    const complete: RevisionEvents[] = [];
    for (const wire of response.events) {
      const event = toWatchEvent(wire);
      const revision = getEventRevision(event);
      if (revision !== this.#revision) {
        if (this.#events.length > 0) complete.push({ revision: this.#revision, events: this.#events });
        this.#events = [];
        this.#revision = revision;
      }
      this.#events.push(event);
    }
    // Further fragments may continue the last revision.
    if (!response.fragment && this.#events.length > 0) {
      complete.push({ revision: this.#revision, events: this.#events });
      this.#events = [];
    }
    return complete;
  }
}

const maximumRevisions = 1024;

function getRevisionBytes({ events }: RevisionEvents): number {
  return events.reduce((sum, event) => {
    const own = event.type === "put" ? entryBytes(event.entry) : 0;
    return sum + own + (event.previous === null ? 0 : entryBytes(event.previous));
  }, 0);
}

/** The most recent revisions and their events, for watches that lag slightly. */
export class RecentRevisions {
  /** The buffer contains every revision from this one on. */
  #first: number;
  #items: { readonly item: RevisionEvents; readonly bytes: number }[] = [];
  #bytes = 0;

  constructor(tail: number) {
    this.#first = tail + 1;
  }

  /** @param maximumBytes the new size limit of the whole buffer */
  push(item: RevisionEvents, maximumBytes: number): void {
    const bytes = getRevisionBytes(item);
    this.#items.push({ item, bytes });
    this.#bytes += bytes;
    while (this.#items.length > maximumRevisions || this.#bytes > maximumBytes) {
      const oldest = this.#items.shift();
      if (oldest === undefined) return;
      this.#bytes -= oldest.bytes;
      this.#first = oldest.item.revision + 1;
    }
  }

  /** Clears the buffer, because revisions up to `tail` were missed. */
  reset(tail: number): void {
    this.#items = [];
    this.#bytes = 0;
    this.#first = tail + 1;
  }

  /** Returns the revisions from `revision` on, or null if the buffer does not reach back that far. */
  since(revision: number): readonly RevisionEvents[] | null {
    if (revision < this.#first) return null;
    const last = this.#items.findLastIndex(({ item }) => item.revision < revision);
    return this.#items.slice(last + 1).map(({ item }) => item);
  }
}
