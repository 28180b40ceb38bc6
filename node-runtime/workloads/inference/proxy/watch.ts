/** Enforces the timeouts of backend requests with one periodic sweep instead of a timer per request. */
import { InFlightList, type InFlightEntry } from "../../../common/in-flight.ts";

export interface Watched {
  /** @param now from `performance.now()` */
  look: (now: number) => void;
}

const lookMilliseconds = 250;

export class Watch {
  readonly #watched = new InFlightList<Watched>();
  #timer: NodeJS.Timeout | undefined;

  get size(): number {
    return this.#watched.size;
  }

  /** @returns the entry to pass to {@link remove} */
  add(request: Watched): InFlightEntry<Watched> {
    this.#timer ??= setInterval(() => {
      this.#look();
    }, lookMilliseconds).unref();
    return this.#watched.add(request);
  }

  remove(place: InFlightEntry<Watched>): void {
    this.#watched.remove(place);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #look(): void {
    const now = performance.now();
    for (const request of this.#watched.items) request.look(now);
    if (this.#watched.size === 0) this.stop();
  }
}
