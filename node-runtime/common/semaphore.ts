/** Shares a capacity in FIFO order. An amount above the whole capacity is granted when nothing else is held. */
export class Semaphore {
  readonly #capacity: number;
  readonly #waiting = new Set<{ amount: number; grant: (release: () => void) => void }>();
  #held = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** @returns an idempotent function that releases the amount */
  acquire(amount = 1): Promise<() => void> {
    return new Promise((grant) => {
      this.#waiting.add({ amount, grant });
      this.#grantWaiting();
    });
  }

  #grantWaiting(): void {
    for (const waiter of this.#waiting) {
      if (this.#held > 0 && this.#held + waiter.amount > this.#capacity) return;
      this.#waiting.delete(waiter);
      this.#held += waiter.amount;
      waiter.grant(() => {
        this.#held -= waiter.amount;
        waiter.amount = 0;
        this.#grantWaiting();
      });
    }
  }
}
