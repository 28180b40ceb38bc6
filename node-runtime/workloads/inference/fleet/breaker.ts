/**
 * A circuit breaker as a state machine: closed, open for a while, then half-open, where one probe decides. Time is given
 * with each call. What a request tells counts only while the breaker is closed, or where that request was the probe:
 * answers to requests from before it opened don't close it.
 */
import type { BreakerSettings } from "../settings.ts";

export type BreakerState = "closed" | "open" | "half-open";

export class Breaker {
  #state: "closed" | "open" = "closed";
  #openUntil = 0;
  #probing = false;

  /** Half-open from the moment on at which the time is over. */
  state(now: number): BreakerState {
    if (this.#state === "closed") return "closed";
    return now >= this.#openUntil ? "half-open" : "open";
  }

  /** When the first probe may come; 0 while it is closed. */
  get probeAt(): number {
    return this.#state === "closed" ? 0 : this.#openUntil;
  }

  /** Whether a probe may begin now: half-open, and none is under way. */
  mayProbe(now: number): boolean {
    return this.state(now) === "half-open" && !this.#probing;
  }

  /** Begins a probe. @returns whether it is one: false where {@link mayProbe} is */
  beginProbe(now: number): boolean {
    if (!this.mayProbe(now)) return false;
    this.#probing = true;
    return true;
  }

  /** A request or probe went well. @returns whether the breaker closed by it */
  succeed(probe: boolean): boolean {
    if (this.#state === "closed" || !probe) return false;
    this.close();
    return true;
  }

  /** It can't be reached. @returns whether the breaker opened by it, also where it was half-open before */
  trip(now: number, probe: boolean, settings: BreakerSettings): boolean {
    if (probe) this.#probing = false;
    if (!settings.enabled || this.state(now) === "open") return false;
    // Another probe is under way: it decides.
    if (this.#state === "open" && this.#probing) return false;
    this.#state = "open";
    this.#openUntil = now + settings.openFor;
    return true;
  }

  /** The probe said nothing: another one may come. */
  cancelProbe(): void {
    this.#probing = false;
  }

  /** There is a reason to think that it is back: the first probe may come now. */
  hurry(now: number): void {
    if (this.#state === "open") this.#openUntil = Math.min(this.#openUntil, now);
  }

  /** Closes it, as when breakers are turned off. */
  close(): void {
    this.#state = "closed";
    this.#probing = false;
  }
}

/** Observations that weigh less than this together say nothing any more. */
const forgottenWeight = 0.05;

/** A mean in which an observation counts half as much after each half-life. */
export class FadingAverage {
  #sum = 0;
  #weight = 0;
  #at = 0;

  /** Adds an observation. */
  observe(value: number, now: number, halfLife: number): void {
    const kept = this.#kept(now, halfLife);
    this.#sum = this.#sum * kept + value;
    this.#weight = this.#weight * kept + 1;
    this.#at = now;
  }

  /** Null before the first observation. */
  get mean(): number | null {
    return this.#weight === 0 ? null : this.#sum / this.#weight;
  }

  /** The mean while the observations still say something: null before the first one and once they have faded. */
  current(now: number, halfLife: number): number | null {
    return this.#weight * this.#kept(now, halfLife) < forgottenWeight ? null : this.mean;
  }

  #kept(now: number, halfLife: number): number {
    return 2 ** (-Math.max(0, now - this.#at) / halfLife);
  }
}
