/** Lets a long read share its thread with other requests, and stops it at its deadline. */
import { setImmediate } from "node:timers/promises";
import { Semaphore } from "../../common/semaphore.ts";
import { searchTimedOut } from "./problems.ts";

const sliceMilliseconds = 2;

/** A read is long after this many slices. Long reads take turns, because many at once would all miss their deadlines. */
const shortSlices = 25;
const longReads = new Semaphore(2);

export class Pacer implements Disposable {
  readonly #deadline: number;
  readonly #takesTurns: boolean;
  #sliceEnd = performance.now() + sliceMilliseconds;
  #slices = 0;
  #release: (() => void) | undefined;

  /**
   * @param deadline in milliseconds since the epoch
   * @param takesTurns false if the caller holds a lock, or mostly waits for I/O
   * @throws ApiProblem if the deadline has passed
   */
  constructor(deadline: number, takesTurns = true) {
    this.#deadline = deadline;
    this.#takesTurns = takesTurns;
    this.#checkDeadline();
  }

  get isDue(): boolean {
    return performance.now() >= this.#sliceEnd;
  }

  /** @throws ApiProblem if the deadline has passed */
  async pause(): Promise<void> {
    if ((this.#slices += 1) === shortSlices && this.#takesTurns) this.#release = await longReads.acquire();
    await setImmediate();
    this.#checkDeadline();
    this.#sliceEnd = performance.now() + sliceMilliseconds;
  }

  [Symbol.dispose](): void {
    this.#release?.();
  }

  #checkDeadline(): void {
    if (Date.now() > this.#deadline) throw searchTimedOut();
  }
}
