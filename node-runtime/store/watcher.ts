/** The state of one watch in an engine's watch hub: its position and the batches that its consumer has not yet taken. */
import { intervalContains, toKeyInterval } from "./keys.ts";
import type { WatchBatch, WatchEvent, WatchOptions } from "./store.ts";

/** A watch whose consumer lags by this many batches gets no more live events and later catches up from the history. */
const maximumPending = 256;

export class Watcher<Output = WatchEvent> {
  readonly options: WatchOptions;
  /** The next revision to process. All earlier revisions are delivered or pending. */
  cursor = 0;
  /** Revision of the latest emitted batch. */
  reported = 0;
  readonly #pending: { revision: number; readonly events: Output[] }[] = [];
  /** With `joined`, all pending revisions share one batch. */
  #pendingRevisions = 0;
  readonly #matches: (key: string) => boolean;
  readonly #withPrevious: boolean;
  #wake: (() => void) | undefined;

  constructor(options: WatchOptions) {
    this.options = options;
    this.#matches = keyMatcher(options);
    this.#withPrevious = options.previousValue ?? false;
  }

  get isBacklogged(): boolean {
    return this.#pendingRevisions >= maximumPending;
  }

  /** Ignores all revisions before `first`. */
  begin(first: number): void {
    this.cursor = first;
    this.reported = first - 1;
  }

  /** Emits a progress notification, unless the watch is busy, has reported this revision, or starts after it. */
  reportProgress(revision: number): void {
    if (this.#pending.length > 0 || this.reported >= revision || this.cursor > revision + 1) return;
    this.#getBatch(revision);
    this.#markReported(revision);
  }

  take(): WatchBatch<Output> | undefined {
    const batch = this.#pending.shift();
    this.#pendingRevisions = this.#pending.length;
    return batch;
  }

  /** Returns the event list for a revision: a new batch, or the pending batch if `joined` is set. */
  #getBatch(revision: number): Output[] {
    const [pendingBatch] = this.#pending;
    if (this.options.joined === true && pendingBatch !== undefined) {
      pendingBatch.revision = revision;
      return pendingBatch.events;
    }
    const events: Output[] = [];
    this.#pending.push({ revision, events });
    return events;
  }

  #markReported(revision: number): void {
    this.reported = revision;
    this.#pendingRevisions += 1;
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
  protected dispatch<Event>(
    revision: number,
    events: readonly Event[],
    getEventKey: (event: Event) => string,
    toOutput: (event: Event, revision: number, withPrevious: boolean) => Output,
  ): void {
    if (revision < this.cursor) return;
    this.cursor = revision + 1;
    let batch: Output[] | undefined;
    for (const event of events) {
      if (!this.#matches(getEventKey(event))) continue;
      batch ??= this.#getBatch(revision);
      batch.push(toOutput(event, revision, this.#withPrevious));
    }
    if (batch !== undefined) this.#markReported(revision);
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
  const interval = toKeyInterval(options);
  return (key) => intervalContains(interval, key);
}

export function getEventKey(event: WatchEvent): string {
  return event.type === "put" ? event.entry.key : event.key;
}

export function getEventRevision(event: WatchEvent): number {
  return event.type === "put" ? event.entry.modRevision : event.modRevision;
}
