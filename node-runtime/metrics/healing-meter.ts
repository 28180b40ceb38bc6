/** Self-healing metrics, reported by the supervisors of etcd and of the peer-to-peer worker. */
import { nodeMetrics } from "@quorumkit/schema";
import type { CounterOf, HistogramOf, Metrics } from "./metrics.ts";

/** A component that is healed when it fails. */
type HealedPart = "etcd" | "p2p";

/** A healing attempt has started, or a component has recovered. */
export type HealingSign =
  | { readonly kind: "attempt"; readonly target: string }
  | { readonly kind: "success"; readonly target: string; readonly seconds: number };

export class HealingMeter {
  readonly #attempts: CounterOf<"target">;
  readonly #successes: CounterOf<"target">;
  readonly #recovery: HistogramOf<"target">;
  readonly #now: () => number;
  readonly #listeners = new Set<(sign: HealingSign) => void>();

  /** @param now milliseconds on a monotonic clock */
  constructor(metrics: Metrics, now: () => number = () => performance.now()) {
    this.#attempts = metrics.counter(nodeMetrics.healingAttempts);
    this.#successes = metrics.counter(nodeMetrics.healingSuccesses);
    this.#recovery = metrics.histogram(nodeMetrics.recoveryTime);
    this.#now = now;
  }

  /** Creates a tracker for the component's supervisor and initializes the component's series to zero. */
  of(target: HealedPart | (string & {})): HealingRecord {
    this.#attempts.inc({ target }, 0);
    this.#successes.inc({ target }, 0);
    this.#recovery.zero({ target });
    return new HealingRecord({
      now: this.#now,
      onAttempt: () => {
        this.#attempts.inc({ target });
        this.#tell({ kind: "attempt", target });
      },
      onSuccess: (seconds) => {
        this.#successes.inc({ target });
        this.#recovery.observe({ target }, seconds);
        this.#tell({ kind: "success", target, seconds });
      },
    });
  }

  /** Subscribes to the events of all components. @returns a function that unsubscribes */
  subscribe(listener: (sign: HealingSign) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #tell(sign: HealingSign): void {
    for (const listener of this.#listeners) listener(sign);
  }
}

interface HealingListener {
  now: () => number;
  onAttempt: () => void;
  onSuccess: (seconds: number) => void;
}

/** Tracks one component from its failure through the healing attempts to its recovery. */
export class HealingRecord {
  readonly #listener: HealingListener;
  #failedAt: number | undefined;

  constructor(listener: HealingListener) {
    this.#listener = listener;
  }

  /** Records a failure of the component or of a healing attempt. */
  failed(): void {
    this.#failedAt ??= this.#listener.now();
  }

  /** A start counts as a healing attempt only after a failure. */
  started(): void {
    if (this.#failedAt !== undefined) this.#listener.onAttempt();
  }

  serves(): void {
    const failedAt = this.#failedAt;
    if (failedAt === undefined) return;
    this.#failedAt = undefined;
    this.#listener.onSuccess((this.#listener.now() - failedAt) / 1000);
  }
}
