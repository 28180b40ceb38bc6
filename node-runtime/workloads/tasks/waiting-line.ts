/** The claim requests that wait, by the queues that they wait for, and which of them have to look at their queues. */

interface InLine {
  readonly queues: readonly string[];
}

/**
 * A queue that may hold tasks needs only one waiter who looks at it: whoever has looked rouses others for what is left,
 * and whoever leaves before looking hands that on. So nothing here takes longer for there being more who wait.
 */
export class WaitingLine<Waiter extends InLine> {
  /** Each in the order of coming. */
  readonly #all = new Set<Waiter>();
  readonly #byQueue = new Map<string, Set<Waiter>>();
  readonly #roused = new Set<Waiter>();

  get all(): ReadonlySet<Waiter> {
    return this.#all;
  }

  /** Those who have to look, in the order in which they were roused. */
  get roused(): ReadonlySet<Waiter> {
    return this.#roused;
  }

  /** A newcomer has to look. */
  add(waiter: Waiter): void {
    this.#all.add(waiter);
    this.#roused.add(waiter);
    for (const queue of waiter.queues) this.#byQueue.set(queue, (this.#byQueue.get(queue) ?? new Set()).add(waiter));
  }

  /** @returns whether it was there */
  remove(waiter: Waiter): boolean {
    if (!this.#all.delete(waiter)) return false;
    const wasRoused = this.#roused.delete(waiter);
    for (const queue of waiter.queues) {
      const waiters = this.#byQueue.get(queue);
      waiters?.delete(waiter);
      if (waiters?.size === 0) this.#byQueue.delete(queue);
      else if (wasRoused) this.rouseFirst(queue, 1);
    }
    return true;
  }

  rouse(waiter: Waiter): void {
    if (this.#all.has(waiter)) this.#roused.add(waiter);
  }

  /** Rouses so many of those who have waited longest for a queue. */
  rouseFirst(queue: string, count: number): void {
    let left = count;
    for (const waiter of this.#byQueue.get(queue) ?? []) {
      if (left-- === 0) return;
      this.#roused.add(waiter);
    }
  }

  /** It is about to read its queues. Roused from now on, it has to read them once more. */
  looks(waiter: Waiter): void {
    this.#roused.delete(waiter);
  }
}
