/** Lets a long read share its thread with other requests, and stops it at its deadline. */
import { setImmediate } from "node:timers/promises";
import { Semaphore } from "../../common/semaphore.ts";
import { searchTimedOut } from "./problems.ts";

const sliceMilliseconds = 2;

/** A read is long after this many slices. Long reads take turns, because many at once would all miss their deadlines. */
const shortSlices = 25;
const longReads = new Semaphore(2);

/** Interrupts long work, so that waiting requests run in between. */
export class TimeSlice {
  readonly #milliseconds: number;
  #end: number;

  constructor(milliseconds = 1) {
    this.#milliseconds = milliseconds;
    this.#end = performance.now() + milliseconds;
  }

  get isDue(): boolean {
    return performance.now() >= this.#end;
  }

  async pause(): Promise<void> {
    await setImmediate();
    this.#end = performance.now() + this.#milliseconds;
  }
}

export class Pacer extends TimeSlice implements Disposable {
  readonly #deadline: number;
  readonly #queuesIfLong: boolean;
  #slices = 0;
  #release: (() => void) | undefined;

  /**
   * @param deadline in milliseconds since the epoch
   * @param queuesIfLong false if the caller holds a lock, or mostly waits for I/O
   * @throws ApiProblem if the deadline has passed
   */
  constructor(deadline: number, queuesIfLong = true) {
    super(sliceMilliseconds);
    this.#deadline = deadline;
    this.#queuesIfLong = queuesIfLong;
    this.#checkDeadline();
  }

  /** @throws ApiProblem if the deadline has passed */
  override async pause(): Promise<void> {
    if ((this.#slices += 1) === shortSlices && this.#queuesIfLong) this.#release = await longReads.acquire();
    await super.pause();
    this.#checkDeadline();
  }

  [Symbol.dispose](): void {
    this.#release?.();
  }

  #checkDeadline(): void {
    if (Date.now() > this.#deadline) throw searchTimedOut();
  }
}
