/** Tracks waiting claim requests by queue, and which of them must check their queues. */

interface QueueWaiter {
  readonly queues: readonly string[];
}

/**
 * A queue that may hold tasks needs only one woken waiter. After checking, that waiter wakes others for the remaining tasks;
 * if it leaves before checking, it wakes the next. So no operation here gets slower with more waiters.
 */
export class WaiterRegistry<Waiter extends QueueWaiter> {
  /** Each set is in arrival order. */
  readonly #all = new Set<Waiter>();
  readonly #byQueue = new Map<string, Set<Waiter>>();
  readonly #woken = new Set<Waiter>();

  get all(): ReadonlySet<Waiter> {
    return this.#all;
  }

  /** The waiters that must check their queues, in the order in which they were woken. */
  get woken(): ReadonlySet<Waiter> {
    return this.#woken;
  }

  /** A new waiter starts out woken. */
  add(waiter: Waiter): void {
    this.#all.add(waiter);
    this.#woken.add(waiter);
    for (const queue of waiter.queues) this.#byQueue.set(queue, (this.#byQueue.get(queue) ?? new Set()).add(waiter));
  }

  /** @returns whether the waiter was registered */
  remove(waiter: Waiter): boolean {
    if (!this.#all.delete(waiter)) return false;
    const wasWoken = this.#woken.delete(waiter);
    for (const queue of waiter.queues) {
      const waiters = this.#byQueue.get(queue);
      waiters?.delete(waiter);
      if (waiters?.size === 0) this.#byQueue.delete(queue);
      else if (wasWoken) this.wakeFirst(queue, 1);
    }
    return true;
  }

  wake(waiter: Waiter): void {
    if (this.#all.has(waiter)) this.#woken.add(waiter);
  }

  /** Wakes the `count` longest-waiting waiters of a queue. */
  wakeFirst(queue: string, count: number): void {
    let remaining = count;
    for (const waiter of this.#byQueue.get(queue) ?? []) {
      if (remaining-- === 0) return;
      this.#woken.add(waiter);
    }
  }

  /** Call just before the waiter reads its queues. If it is woken after this, it must read them again. */
  clearWoken(waiter: Waiter): void {
    this.#woken.delete(waiter);
  }
}
