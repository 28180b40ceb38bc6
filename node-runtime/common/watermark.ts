/** A revision that callers can wait for. */
import { raceAbort } from "./race-abort.ts";

export class Watermark {
  value = 0;
  readonly #waiters = new Set<{ revision: number; result: PromiseWithResolvers<undefined> }>();

  /** @throws the signal's reason, or the error passed to {@link rejectWaiters} */
  async reach(revision: number, signal?: AbortSignal): Promise<void> {
    if (revision <= this.value) return;
    const waiter = { revision, result: Promise.withResolvers<undefined>() };
    this.#waiters.add(waiter);
    await raceAbort(waiter.result.promise, signal).finally(() => this.#waiters.delete(waiter));
  }

  /** A wait for revision 1 ends with the first call, even if the store is empty. */
  advance(revision: number): void {
    this.value = revision;
    for (const waiter of this.#waiters) if (waiter.revision <= Math.max(revision, 1)) waiter.result.resolve(undefined);
  }

  rejectWaiters(error: Error): void {
    for (const { result } of this.#waiters) result.reject(error);
  }
}
