/** The state of one watch in an engine's watch hub: its position and the batches that its consumer has not yet taken. */
import { intervalContains, selectionInterval } from "./keys.ts";
import type { WatchBatch, WatchEvent, WatchOptions } from "./store.ts";

/** A watch whose consumer lags by this many batches gets no more live events and later catches up from the history. */
const maximumPending = 256;

export class Watcher<Shown = WatchEvent> {
  readonly options: WatchOptions;
  /** The next revision to process. All earlier revisions are delivered or pending. */
  cursor = 0;
  /** Revision of the latest emitted batch. */
  reported = 0;
  readonly #pending: { revision: number; readonly events: Shown[] }[] = [];
  /** With `joined`, all pending revisions share one batch. */
  #waiting = 0;
  readonly #matches: (key: string) => boolean;
  readonly #withPrevious: boolean;
  #wake: (() => void) | undefined;

  constructor(options: WatchOptions) {
    this.options = options;
    this.#matches = keyMatcher(options);
    this.#withPrevious = options.previousValue ?? false;
  }

  get crowded(): boolean {
    return this.#waiting >= maximumPending;
  }

  get hasPending(): boolean {
    return this.#pending.length > 0;
  }

  /** Ignores all revisions before `first`. */
  begin(first: number): void {
    this.cursor = first;
    this.reported = first - 1;
  }

  /** Queues a progress notification. */
  pushProgress(revision: number): void {
    this.#batchFor(revision);
    this.#told(revision);
  }

  /** Returns the next pending batch, or undefined if there is none. */
  take(): WatchBatch<Shown> | undefined {
    const batch = this.#pending.shift();
    this.#waiting = this.#pending.length;
    return batch;
  }

  /** Returns the event list for a revision: a new batch, or the pending batch if `joined` is set. */
  #batchFor(revision: number): Shown[] {
    const [waiting] = this.#pending;
    if (this.options.joined === true && waiting !== undefined) {
      waiting.revision = revision;
      return waiting.events;
    }
    const events: Shown[] = [];
    this.#pending.push({ revision, events });
    return events;
  }

  #told(revision: number): void {
    this.reported = revision;
    this.#waiting += 1;
    this.wake();
  }

  wake(): void {
    this.#wake?.();
    this.#wake = undefined;
  }

  /** Resolves at the next {@link wake}. */
  async wait(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
  }

  /** Emits the matching events of a revision, at most once. Allocates nothing if no event matches. */
  protected lookAt<Event>(
    revision: number,
    events: readonly Event[],
    keyOf: (event: Event) => string,
    shown: (event: Event, revision: number, withPrevious: boolean) => Shown,
  ): void {
    if (revision < this.cursor) return;
    this.cursor = revision + 1;
    let batch: Shown[] | undefined;
    for (const event of events) {
      if (!this.#matches(keyOf(event))) continue;
      batch ??= this.#batchFor(revision);
      batch.push(shown(event, revision, this.#withPrevious));
    }
    if (batch !== undefined) this.#told(revision);
  }
}

function keyMatcher(options: WatchOptions): (key: string) => boolean {
  if ("key" in options) {
    const wanted = options.key;
    return (key) => key === wanted;
  }
  if ("prefix" in options) {
    const { prefix } = options;
    return (key) => key.startsWith(prefix);
  }
  const interval = selectionInterval(options);
  return (key) => intervalContains(interval, key);
}

export function keyOf(event: WatchEvent): string {
  return event.type === "put" ? event.entry.key : event.key;
}

export function revisionOf(event: WatchEvent): number {
  return event.type === "put" ? event.entry.modRevision : event.modRevision;
}
