/**
 * Tracks the primary's lease from one node's reads and writes of the record. Clocks are never compared: the holder counts
 * from before a write of the record, and a standby counts from after it. Pure.
 */

/** A time on both clocks. The monotonic clock stops while a host is suspended, and the wall clock can be set back. */
export interface Instant {
  readonly steady: number;
  readonly wall: number;
}

/** Returns the milliseconds between two instants, by the clock that has advanced more. */
export function elapsed(since: Instant, now: Instant): number {
  return Math.max(now.steady - since.steady, now.wall - since.wall);
}

export class Lease {
  /** The latest response: the record's revision, and the times of the request and the response. */
  #lastRead: { revision: number; sentAt: Instant; receivedAt: Instant } | undefined;
  /** The record was written after this time. */
  #writtenAfter: Instant | undefined;
  #unchangedFor = 0;

  /**
   * Records a read; `revision` is 0 if there is no record. At most `maxGap` of the time since the previous read counts as
   * waiting, because the primary could not renew either while the witnesses were unreachable.
   * @returns whether the record has changed since the previous read
   */
  recordRead(revision: number, sentAt: Instant, receivedAt: Instant, maxGap: number): boolean {
    const before = this.#lastRead;
    this.#lastRead = { revision, sentAt, receivedAt };
    if (before === undefined) return false;
    if (before.revision === revision) {
      this.#unchangedFor += Math.min(receivedAt.steady - before.receivedAt.steady, maxGap);
      return false;
    }
    this.#writtenAfter = before.sentAt;
    this.#unchangedFor = 0;
    return true;
  }

  recordWrite(revision: number, sentAt: Instant, receivedAt: Instant): void {
    this.#lastRead = { revision, sentAt, receivedAt };
    this.#writtenAfter = sentAt;
    this.#unchangedFor = 0;
  }

  /** Whether it is certain that no other region has replaced the last seen record. */
  isValid(now: Instant, leaseMilliseconds: number): boolean {
    return this.#writtenAfter !== undefined && elapsed(this.#writtenAfter, now) < leaseMilliseconds;
  }

  /** Lower bound on how long the record has been unchanged, in milliseconds. */
  get unchangedFor(): number {
    return this.#unchangedFor;
  }
}
