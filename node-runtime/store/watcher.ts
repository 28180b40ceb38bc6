/** One watch as every engine's hub keeps it: how far it has come, and the batches that its consumer has not taken yet. */
import { intervalContains, selectionInterval } from "./keys.ts";
import type { WatchBatch, WatchEvent, WatchOptions } from "./store.ts";

/** A watch whose consumer is this many batches behind is no longer fed, and reads the history itself later. */
const maximumPending = 256;

export class Watcher<Shown = WatchEvent> {
  readonly options: WatchOptions;
  /** The next revision that has not been looked at; below it everything is delivered or pending. */
  cursor = 0;
  /** Revision of the latest batch put out. */
  reported = 0;
  readonly #pending: { revision: number; readonly events: Shown[] }[] = [];
  /** Revisions that wait; with `joined` they share one batch. */
  #waiting = 0;
  /** Whether a key is one of those that are watched. */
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

  /** Whether something waits for the consumer. */
  get hasPending(): boolean {
    return this.#pending.length > 0;
  }

  /** Nothing before `first` is of interest. */
  begin(first: number): void {
    this.cursor = first;
    this.reported = first - 1;
  }

  /** With nothing to tell but how far the store is. */
  pushProgress(revision: number): void {
    this.#batchFor(revision);
    this.#told(revision);
  }

  /** What the consumer gets next; undefined while nothing waits. */
  take(): WatchBatch<Shown> | undefined {
    const batch = this.#pending.shift();
    this.#waiting = this.#pending.length;
    return batch;
  }

  /** Where what a revision has to tell goes: a batch for itself, or with `joined` that of all which waits already. */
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

  /** Looks at all events of a revision: those that match are put out, once. What matches nothing leaves no garbage. */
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

/** What every event of a watch has, whatever its type. */
export function keyOf(event: WatchEvent): string {
  return event.type === "put" ? event.entry.key : event.key;
}

/** The revision that made it. */
export function revisionOf(event: WatchEvent): number {
  return event.type === "put" ? event.entry.modRevision : event.modRevision;
}
