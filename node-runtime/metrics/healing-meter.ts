/** Self-healing metrics, reported by the supervisors of etcd and of the peer-to-peer worker. */
import { nodeMetrics } from "@quorumkit/schema";
import type { TypedCounter, TypedHistogram, Metrics } from "./metrics.ts";

/** A component that is healed when it fails. */
type HealingTarget = "etcd" | "p2p";

/** A healing attempt has started, or a component has recovered. */
export type HealingEvent =
  | { readonly kind: "attempt"; readonly target: string }
  | { readonly kind: "success"; readonly target: string; readonly seconds: number };

export class HealingMeter {
  readonly #attempts: TypedCounter<"target">;
  readonly #successes: TypedCounter<"target">;
  readonly #recovery: TypedHistogram<"target">;
  readonly #now: () => number;
  readonly #listeners = new Set<(event: HealingEvent) => void>();

  /** @param now milliseconds on a monotonic clock */
  constructor(metrics: Metrics, now: () => number = () => performance.now()) {
    this.#attempts = metrics.counter(nodeMetrics.healingAttempts);
    this.#successes = metrics.counter(nodeMetrics.healingSuccesses);
    this.#recovery = metrics.histogram(nodeMetrics.recoveryTime);
    this.#now = now;
  }

  /** Creates a tracker for the component's supervisor and initializes the component's series to zero. */
  track(target: HealingTarget | (string & {})): HealingTracker {
    this.#attempts.inc({ target }, 0);
    this.#successes.inc({ target }, 0);
    this.#recovery.zero({ target });
    return new HealingTracker({
      now: this.#now,
      onAttempt: () => {
        this.#attempts.inc({ target });
        this.#notify({ kind: "attempt", target });
      },
      onSuccess: (seconds) => {
        this.#successes.inc({ target });
        this.#recovery.observe({ target }, seconds);
        this.#notify({ kind: "success", target, seconds });
      },
    });
  }

  /**
   * Subscribes to the events of all components.
   * @returns a function that unsubscribes
   */
  subscribe(listener: (event: HealingEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #notify(event: HealingEvent): void {
    for (const listener of this.#listeners) listener(event);
  }
}

interface HealingListener {
  now: () => number;
  onAttempt: () => void;
  onSuccess: (seconds: number) => void;
}

/** Tracks one component from its failure through the healing attempts to its recovery. */
export class HealingTracker {
  readonly #listener: HealingListener;
  #failedAt: number | undefined;

  constructor(listener: HealingListener) {
    this.#listener = listener;
  }

  /** Records a failure of the component or of a healing attempt. */
  recordFailure(): void {
    this.#failedAt ??= this.#listener.now();
  }

  /** A start counts as a healing attempt only after a failure. */
  recordStart(): void {
    if (this.#failedAt !== undefined) this.#listener.onAttempt();
  }

  recordServing(): void {
    const failedAt = this.#failedAt;
    if (failedAt === undefined) return;
    this.#failedAt = undefined;
    this.#listener.onSuccess((this.#listener.now() - failedAt) / 1000);
  }
}
