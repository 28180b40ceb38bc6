/**
 * A circuit breaker: closed, open for a period, then half-open until one probe decides. The caller passes the time. A result
 * counts only if the breaker is closed or the request was the probe, so responses to requests from before the breaker opened
 * do not close it.
 */
import type { BreakerSettings } from "../settings.ts";

export type BreakerState = "closed" | "open" | "half-open";

export class CircuitBreaker {
  #state: "closed" | "open" = "closed";
  #openUntil = 0;
  #probing = false;

  /** The state is half-open as soon as the open period has elapsed. */
  state(now: number): BreakerState {
    if (this.#state === "closed") return "closed";
    return now >= this.#openUntil ? "half-open" : "open";
  }

  /** Earliest time for a probe; 0 while closed. */
  get probeAt(): number {
    return this.#state === "closed" ? 0 : this.#openUntil;
  }

  /** Returns true if the breaker is half-open and no probe is running. */
  canProbe(now: number): boolean {
    return this.state(now) === "half-open" && !this.#probing;
  }

  /**
   * Starts a probe.
   * @returns false if {@link canProbe} is false
   */
  beginProbe(now: number): boolean {
    if (!this.canProbe(now)) return false;
    this.#probing = true;
    return true;
  }

  /**
   * Records a successful request or probe.
   * @returns whether this closed the breaker
   */
  succeed(probe: boolean): boolean {
    if (this.#state === "closed" || !probe) return false;
    this.close();
    return true;
  }

  /**
   * Records that the backend is unreachable.
   * @returns whether this opened the breaker, including from half-open
   */
  trip(now: number, probe: boolean, settings: BreakerSettings): boolean {
    if (probe) this.#probing = false;
    if (!settings.enabled || this.state(now) === "open") return false;
    // Another probe is running, and its result decides.
    if (this.#state === "open" && this.#probing) return false;
    this.#state = "open";
    this.#openUntil = now + settings.openFor;
    return true;
  }

  /** Ends an inconclusive probe, so that another can start. */
  cancelProbe(): void {
    this.#probing = false;
  }

  /** Ends the open period early because the backend is probably up again. */
  allowProbeNow(now: number): void {
    if (this.#state === "open") this.#openUntil = Math.min(this.#openUntil, now);
  }

  close(): void {
    this.#state = "closed";
    this.#probing = false;
  }
}

/** Below this total weight, the observations are considered stale. */
const minWeight = 0.05;

/** An average in which the weight of an observation halves with each half-life. */
export class DecayingAverage {
  #sum = 0;
  #weight = 0;
  #at = 0;

  observe(value: number, now: number, halfLife: number): void {
    const decay = this.#decayFactor(now, halfLife);
    this.#sum = this.#sum * decay + value;
    this.#weight = this.#weight * decay + 1;
    this.#at = now;
  }

  /** Null before the first observation. */
  get mean(): number | null {
    return this.#weight === 0 ? null : this.#sum / this.#weight;
  }

  /** Returns the mean, or null if there are no observations or they are stale. */
  current(now: number, halfLife: number): number | null {
    return this.#weight * this.#decayFactor(now, halfLife) < minWeight ? null : this.mean;
  }

  #decayFactor(now: number, halfLife: number): number {
    return 2 ** (-Math.max(0, now - this.#at) / halfLife);
  }
}
