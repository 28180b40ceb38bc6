/**
 * Tracks models that fail on an otherwise healthy backend. Failures are counted per set of load options, so a client that
 * requests more context than fits does not block the model for other clients.
 */
import type { BreakerSettings } from "../settings.ts";
import type { Runner } from "../types.ts";

/** Clients choose the options, so the number of entries must be bounded. */
const maxEntries = 256;
/** Only a client request can serve as a trial, so the pause doubles after each failed trial, up to this many times. */
const maxDoublings = 4;
const reportGraceMilliseconds = 60_000;

interface FailureRecord extends Runner {
  count: number;
  lastAt: number;
  avoidedUntil: number;
  blockedUntil: number;
  loadError?: string | undefined;
}

export interface LoadError extends Runner {
  message: string;
}

export class ModelFailures {
  readonly #failures = new Map<string, FailureRecord>();

  /** Returns whether other backends are preferred. */
  isAvoided(runner: Runner, now: number): boolean {
    return (this.#find(runner)?.avoidedUntil ?? 0) > now;
  }

  /** Returns until when the model is blocked; 0 if it never was. */
  blockedUntil(runner: Runner): number {
    return this.#find(runner)?.blockedUntil ?? 0;
  }

  /** Lists the models that are blocked or awaiting a trial, with their load options. */
  list(now: number): Runner[] {
    return [...this.#failures.values()]
      .filter(({ blockedUntil }) => blockedUntil > 0 && now < blockedUntil + reportGraceMilliseconds)
      .map(({ model, loadOptions }) => ({ model, loadOptions }));
  }

  /** Lists the recent load errors, even of models that are not blocked yet. */
  listLoadErrors(now: number): LoadError[] {
    return [...this.#failures.values()].flatMap(({ model, loadOptions, loadError, avoidedUntil, blockedUntil }) => {
      const isRecent = now < Math.max(avoidedUntil, blockedUntil) + reportGraceMilliseconds;
      return loadError !== undefined && isRecent ? [{ model, loadOptions, message: loadError }] : [];
    });
  }

  /** Records the start of a request. After a failure it serves as the trial, and one trial is enough. */
  begin(runner: Runner, now: number, { openFor }: BreakerSettings): void {
    const known = this.#find(runner);
    if (known !== undefined) known.avoidedUntil = now + openFor;
  }

  /** Records an error that the request may have caused. It never blocks the model. */
  avoid(runner: Runner, now: number, { openFor }: BreakerSettings): void {
    this.#getOrCreate(runner).avoidedUntil = now + openFor;
  }

  /** @param sentAt start time of the request; concurrent failures count as one */
  fail(runner: Runner, sentAt: number, now: number, { failures, openFor }: BreakerSettings, loadError?: string): void {
    const known = this.#getOrCreate(runner);
    known.loadError = loadError;
    known.avoidedUntil = now + openFor;
    if (sentAt < known.lastAt) return;
    known.lastAt = now;
    known.count += 1;
    if (known.count < failures) return;
    known.blockedUntil = now + openFor * 2 ** Math.min(maxDoublings, known.count - failures);
  }

  succeed(runner: Runner): void {
    if (this.#failures.size > 0) this.#failures.delete(runnerKey(runner));
  }

  clear(): void {
    this.#failures.clear();
  }

  #find(runner: Runner): FailureRecord | undefined {
    return this.#failures.size === 0 ? undefined : this.#failures.get(runnerKey(runner));
  }

  #getOrCreate(runner: Runner): FailureRecord {
    const known = this.#find(runner);
    if (known !== undefined) return known;
    const [oldest] = this.#failures.keys();
    if (oldest !== undefined && this.#failures.size >= maxEntries) this.#failures.delete(oldest);
    const { model, loadOptions } = runner;
    const created = { model, loadOptions, count: 0, lastAt: -Infinity, avoidedUntil: 0, blockedUntil: 0 };
    this.#failures.set(runnerKey(runner), created);
    return created;
  }
}

function runnerKey({ model, loadOptions }: Runner): string {
  return `${model} ${loadOptions}`;
}
