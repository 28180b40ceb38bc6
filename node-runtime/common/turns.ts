/** Work that is done one at a time, in the order of its coming. What fails fails its caller alone. */
export class Turns {
  #latest: Promise<unknown> = Promise.resolve();

  take<Result>(work: () => Promise<Result>): Promise<Result> {
    const mine = this.#latest.then(work);
    this.#latest = mine.catch(() => undefined);
    return mine;
  }
}
