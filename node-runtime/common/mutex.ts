/** Runs async work one at a time in FIFO order. A failure affects only its own caller. */
export class Mutex {
  #tail: Promise<unknown> = Promise.resolve();

  runExclusive<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#tail.then(work);
    this.#tail = result.catch(() => undefined);
    return result;
  }
}
