/** Enforces the timeouts of backend requests with one periodic sweep instead of a timer per request. */
import { InFlightList, type InFlightEntry } from "../../../common/in-flight.ts";
import { Loop } from "../../../common/loop.ts";

export interface TimedRequest {
  /** @param now from `performance.now()` */
  checkTimeouts: (now: number) => void;
}

const sweepMilliseconds = 250;

export class TimeoutSweeper {
  readonly #requests = new InFlightList<TimedRequest>();
  #loop: Loop | undefined;

  /** @returns the entry to pass to {@link remove} */
  add(request: TimedRequest): InFlightEntry<TimedRequest> {
    this.#loop ??= Loop.every(sweepMilliseconds, () => {
      this.#sweep();
    });
    return this.#requests.add(request);
  }

  remove(entry: InFlightEntry<TimedRequest>): void {
    this.#requests.remove(entry);
  }

  stop(): void {
    void this.#loop?.close();
    this.#loop = undefined;
  }

  #sweep(): void {
    const now = performance.now();
    for (const request of this.#requests.items) request.checkTimeouts(now);
    if (this.#requests.size === 0) this.stop();
  }
}
