/** Tracks waiting claim requests by queue, and which of them must check their queues. */

interface InLine {
  readonly queues: readonly string[];
}

/**
 * A queue that may hold tasks needs only one woken waiter. After checking, that waiter wakes others for the remaining tasks;
 * if it leaves before checking, it wakes the next. So no operation here gets slower with more waiters.
 */
export class WaitingLine<Waiter extends InLine> {
  /** Each set is in arrival order. */
  readonly #all = new Set<Waiter>();
  readonly #byQueue = new Map<string, Set<Waiter>>();
  readonly #roused = new Set<Waiter>();

  get all(): ReadonlySet<Waiter> {
    return this.#all;
  }

  /** The waiters that must check their queues, in the order in which they were woken. */
  get roused(): ReadonlySet<Waiter> {
    return this.#roused;
  }

  /** A new waiter starts out woken. */
  add(waiter: Waiter): void {
    this.#all.add(waiter);
    this.#roused.add(waiter);
    for (const queue of waiter.queues) this.#byQueue.set(queue, (this.#byQueue.get(queue) ?? new Set()).add(waiter));
  }

  /** @returns whether the waiter was registered */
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

  /** Wakes the `count` longest-waiting waiters of a queue. */
  rouseFirst(queue: string, count: number): void {
    let left = count;
    for (const waiter of this.#byQueue.get(queue) ?? []) {
      if (left-- === 0) return;
      this.#roused.add(waiter);
    }
  }

  /** Call just before the waiter reads its queues. If it is woken after this, it must read them again. */
  looks(waiter: Waiter): void {
    this.#roused.delete(waiter);
  }
}
