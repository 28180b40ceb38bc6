/**
 * Models that fail on one backend, which is well otherwise. They are counted with their load options: a client who asks
 * for more context than fits takes the model from nobody else.
 */
import type { BreakerSettings } from "../settings.ts";
import type { Runner } from "../types.ts";

/** Clients choose the options, so their number needs a bound. */
const mostKept = 256;
/** Only a client's request can be a trial, so the pause doubles with each one that fails, this often. */
const mostDoublings = 4;
const forgottenMilliseconds = 60_000;

interface Failures extends Runner {
  count: number;
  lastAt: number;
  avoidedUntil: number;
  refusedUntil: number;
}

export class ModelFailures {
  readonly #failures = new Map<string, Failures>();

  /** Whether other backends are asked first. */
  isAvoided(runner: Runner, now: number): boolean {
    return (this.#find(runner)?.avoidedUntil ?? 0) > now;
  }

  /** Until when it isn't asked at all; 0 where it never was refused. */
  refusedUntil(runner: Runner): number {
    return this.#find(runner)?.refusedUntil ?? 0;
  }

  /** Those that are refused or wait for their trial, each with its load options. */
  list(now: number): Runner[] {
    return [...this.#failures.values()]
      .filter(({ refusedUntil }) => refusedUntil > 0 && now < refusedUntil + forgottenMilliseconds)
      .map(({ model, loadOptions }) => ({ model, loadOptions }));
  }

  /** A request goes there: after a failure it is a trial, and one is enough. */
  begin(runner: Runner, now: number, { openFor }: BreakerSettings): void {
    const known = this.#find(runner);
    if (known !== undefined) known.avoidedUntil = now + openFor;
  }

  /** An error that may as well be the request's: it never keeps anybody out. */
  doubt(runner: Runner, now: number, { openFor }: BreakerSettings): void {
    this.#keep(runner).avoidedUntil = now + openFor;
  }

  /** @param beganAt of the request: those that fail together are one failure */
  fail(runner: Runner, beganAt: number, now: number, { failures, openFor }: BreakerSettings): void {
    const known = this.#keep(runner);
    known.avoidedUntil = now + openFor;
    if (beganAt < known.lastAt) return;
    known.lastAt = now;
    known.count += 1;
    if (known.count < failures) return;
    known.refusedUntil = now + openFor * 2 ** Math.min(mostDoublings, known.count - failures);
  }

  succeed(runner: Runner): void {
    if (this.#failures.size > 0) this.#failures.delete(keyOf(runner));
  }

  clear(): void {
    this.#failures.clear();
  }

  #find(runner: Runner): Failures | undefined {
    return this.#failures.size === 0 ? undefined : this.#failures.get(keyOf(runner));
  }

  #keep(runner: Runner): Failures {
    const known = this.#find(runner);
    if (known !== undefined) return known;
    const [oldest] = this.#failures.keys();
    if (oldest !== undefined && this.#failures.size >= mostKept) this.#failures.delete(oldest);
    const { model, loadOptions } = runner;
    const made = { model, loadOptions, count: 0, lastAt: -Infinity, avoidedUntil: 0, refusedUntil: 0 };
    this.#failures.set(keyOf(runner), made);
    return made;
  }
}

function keyOf({ model, loadOptions }: Runner): string {
  return `${model} ${loadOptions}`;
}
