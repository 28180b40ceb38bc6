/** Probes backends with an open circuit breaker as soon as the breaker allows it. */
import type { LiveBackend } from "./live-backend.ts";

interface BreakerProberOptions {
  /** @returns whether the backend responded */
  probe: (backend: LiveBackend, signal: AbortSignal) => Promise<boolean>;
  now: () => number;
}

export class BreakerProber {
  readonly #options: BreakerProberOptions;
  readonly #timers = new Map<LiveBackend, NodeJS.Timeout>();
  readonly #stop = new AbortController();

  constructor(options: BreakerProberOptions) {
    this.#options = options;
  }

  /** Schedules the next probe of a backend. Called after each change of its breaker. */
  schedule(backend: LiveBackend): void {
    clearTimeout(this.#timers.get(backend));
    this.#timers.delete(backend);
    if (this.#stop.signal.aborted || backend.breaker === "closed" || !backend.probedByHealthCheck) return;
    const wait = Math.max(0, backend.probeAt - this.#options.now());
    const timer = setTimeout(() => {
      this.#timers.delete(backend);
      void this.#probe(backend);
    }, wait);
    timer.unref();
    this.#timers.set(backend, timer);
  }

  /** Cancels the probes of all other backends. */
  retain(backends: ReadonlySet<LiveBackend>): void {
    for (const [backend, timer] of this.#timers) {
      if (backends.has(backend)) continue;
      clearTimeout(timer);
      this.#timers.delete(backend);
    }
  }

  stop(): void {
    this.#stop.abort();
    this.retain(new Set());
  }

  async #probe(backend: LiveBackend): Promise<void> {
    // The clock may lag the timer slightly. Check this first: if the clock caught up between two reads, no probe would run.
    if (backend.breaker === "open") {
      this.schedule(backend);
      return;
    }
    if (!backend.beginProbe()) return;
    backend.endProbe(await this.#options.probe(backend, this.#stop.signal).catch(() => false));
  }
}
