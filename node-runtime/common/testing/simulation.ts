/**
 * Runs code on a simulated clock. While a simulation is open, it replaces the process's timers, clocks and random sources, so
 * one seed always gives the same run.
 */
import crypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers/promises";
import { Random } from "../../../test/support/random.ts";

const nextRealTurn = timers.setImmediate;

const epoch = Date.UTC(2026, 0, 1);

class Timer {
  readonly at: number;
  callback: (() => void) | undefined;

  constructor(at: number, callback: () => void) {
    this.at = at;
    this.callback = callback;
  }

  unref(): this {
    return this;
  }
}

export class Simulation implements Disposable {
  readonly random: Random;
  #elapsed = 0;
  /** The next timer is the last. */
  readonly #timers: Timer[] = [];
  readonly #patches = new DisposableStack();

  constructor(seed: number) {
    this.random = new Random(seed);
    this.#patch(globalThis, {
      setTimeout: (callback: (value: unknown) => void, milliseconds: number, value: unknown) =>
        this.#schedule(Math.max(milliseconds, 1), () => {
          callback(value);
        }),
      setImmediate: (callback: () => void) => this.#schedule(0, callback),
      clearTimeout: (timer: Timer | undefined) => {
        if (timer !== undefined) timer.callback = undefined;
      },
    });
    this.#patch(timers, { setImmediate: () => this.sleep(0) });
    this.#patch(AbortSignal, { timeout: (milliseconds: number) => this.#abortAfter(milliseconds) });
    this.#patch(Date, { now: () => this.now });
    this.#patch(performance, { now: () => this.#elapsed });
    this.#patch(Math, { random: () => this.random.number() });
    this.#patch(crypto, { randomUUID: () => `00000000-0000-4000-8000-${this.#randomHex()}${this.#randomHex()}` });
    syncBuiltinESMExports();
  }

  /** Milliseconds since the epoch. */
  get now(): number {
    return epoch + Math.floor(this.#elapsed);
  }

  chance(probability: number): boolean {
    return this.random.number() < probability;
  }

  sleep(milliseconds: number): Promise<void> {
    return new Promise((resolve) => this.#schedule(milliseconds, resolve));
  }

  /** Fires the timers in order until the work has ended. */
  async run(work: () => Promise<void>): Promise<void> {
    const state = { hasEnded: false };
    const ended = work().finally(() => (state.hasEnded = true));
    ended.catch(() => undefined);
    // A real turn of the event loop runs all promise callbacks.
    await nextRealTurn();
    while (!state.hasEnded) {
      const timer = this.#timers.pop();
      if (timer === undefined) throw new Error("the simulation is deadlocked");
      this.#elapsed = timer.at;
      timer.callback?.();
      await nextRealTurn();
    }
    await ended;
  }

  [Symbol.dispose](): void {
    this.#patches.dispose();
    syncBuiltinESMExports();
  }

  #schedule(milliseconds: number, callback: () => void): Timer {
    const timer = new Timer(this.#elapsed + milliseconds, callback);
    this.#timers.splice(this.#timers.findLastIndex(({ at }) => at > timer.at) + 1, 0, timer);
    return timer;
  }

  #abortAfter(milliseconds: number): AbortSignal {
    const controller = new AbortController();
    this.#schedule(milliseconds, () => {
      controller.abort();
    });
    return controller.signal;
  }

  #randomHex(): string {
    return this.random
      .below(16 ** 6)
      .toString(16)
      .padStart(6, "0");
  }

  #patch(target: object, replacements: Record<string, unknown>): void {
    for (const [name, replacement] of Object.entries(replacements)) {
      const original: unknown = Reflect.get(target, name);
      Reflect.set(target, name, replacement);
      this.#patches.defer(() => void Reflect.set(target, name, original));
    }
  }
}
