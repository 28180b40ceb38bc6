/** Runs async work one at a time in FIFO order. A failure affects only its own caller. */
export class Turns {
  #latest: Promise<unknown> = Promise.resolve();

  take<Result>(work: () => Promise<Result>): Promise<Result> {
    const mine = this.#latest.then(work);
    this.#latest = mine.catch(() => undefined);
    return mine;
  }
}
