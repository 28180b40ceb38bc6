/**
 * The lease of the primary, from what one node sees of the record. No two clocks are compared: who holds it counts from
 * before a write of the record, and who waits counts from after it. Pure.
 */

/** A moment on both clocks: the steady one stands still while a machine sleeps, the other can be set back. */
export interface Instant {
  readonly steady: number;
  readonly wall: number;
}

export class Lease {
  /** The latest answer: the record's revision, when it was asked for, and when it came. */
  #seen: { revision: number; asked: Instant; answered: Instant } | undefined;
  /** The record was written after this. */
  #writtenAfter: Instant | undefined;
  #unchangedFor = 0;

  /**
   * Takes a reading of the record, 0 for none. Of the time since the one before no more than `longestGap` counts as
   * waiting: while the witnesses were away the primary could not renew either, and it gets its chance.
   * @returns whether somebody has written it since the reading before
   */
  read(revision: number, asked: Instant, answered: Instant, longestGap: number): boolean {
    const before = this.#seen;
    this.#seen = { revision, asked, answered };
    if (before === undefined) return false;
    if (before.revision === revision) {
      this.#unchangedFor += Math.min(answered.steady - before.answered.steady, longestGap);
      return false;
    }
    this.#writtenAfter = before.asked;
    this.#unchangedFor = 0;
    return true;
  }

  /** This node has written the record. */
  written(revision: number, asked: Instant, answered: Instant): void {
    this.#seen = { revision, asked, answered };
    this.#writtenAfter = asked;
    this.#unchangedFor = 0;
  }

  /** Whether no other region can have taken the record that was last seen. */
  holds(now: Instant, leaseMilliseconds: number): boolean {
    const since = this.#writtenAfter;
    return since !== undefined && Math.max(now.steady - since.steady, now.wall - since.wall) < leaseMilliseconds;
  }

  /** Milliseconds for which the record has at least been the same. */
  get unchangedFor(): number {
    return this.#unchangedFor;
  }
}
