/**
 * One circuit breaker per peer. It opens after several consecutive failures and allows one trial call after a delay. Use it
 * only for repeatable, non-critical queries: cluster formation, membership changes and writes never go through one.
 */
import {
  BrokenCircuitError,
  circuitBreaker,
  CircuitState,
  ConsecutiveBreaker,
  ExponentialBackoff,
  handleWhen,
  type CircuitBreakerPolicy,
} from "cockatiel";
import type { NodeConfig } from "@quorumkit/schema";

export function circuitBreakersEnabled({ faultTolerance }: Pick<NodeConfig, "faultTolerance">): boolean {
  return faultTolerance.enabled && faultTolerance.circuitBreakerEnabled;
}

const failuresToOpen = 3;

interface PeerCircuitBreakersOptions {
  /** Returns true if the error means that the node is unreachable. */
  isFailure: (error: unknown) => boolean;
  createOpenCircuitError: (nodeId: string, cause: Error) => Error;
  /** `fault_tolerance.circuit_breaker_enabled`, read on every call. */
  enabled: () => boolean;
  /** Initial and maximum time that a circuit stays open. Default 5 s to 1 min, with jitter. */
  pause?: { initialDelay: number; maxDelay: number };
}

export class PeerCircuitBreakers {
  readonly #options: PeerCircuitBreakersOptions;
  readonly #breakers = new Map<string, CircuitBreakerPolicy>();

  constructor(options: PeerCircuitBreakersOptions) {
    this.#options = options;
  }

  /** Whether each circuit is open, by target (`api/node-2`). Half-open counts as open. */
  get states(): ReadonlyMap<string, boolean> {
    if (!this.#options.enabled()) return new Map();
    return new Map([...this.#breakers].map(([nodeId, { state }]) => [`api/${nodeId}`, state !== CircuitState.Closed]));
  }

  /**
   * Runs `work` unless the node's circuit is open.
   * @throws the error from `createOpenCircuitError`, or any error from `work`
   */
  async run<Result>(nodeId: string, work: () => Promise<Result>): Promise<Result> {
    if (!this.#options.enabled()) {
      this.#breakers.clear();
      return work();
    }
    try {
      return await this.#getBreaker(nodeId).execute(work);
    } catch (error) {
      throw error instanceof BrokenCircuitError ? this.#options.createOpenCircuitError(nodeId, error) : error;
    }
  }

  /** Removes the breakers of all other nodes. */
  retain(nodeIds: ReadonlySet<string>): void {
    for (const nodeId of this.#breakers.keys()) if (!nodeIds.has(nodeId)) this.#breakers.delete(nodeId);
  }

  #getBreaker(nodeId: string): CircuitBreakerPolicy {
    const known = this.#breakers.get(nodeId);
    if (known !== undefined) return known;
    const { isFailure, pause = { initialDelay: 5_000, maxDelay: 60_000 } } = this.#options;
    const breaker = circuitBreaker(handleWhen(isFailure), {
      breaker: new ConsecutiveBreaker(failuresToOpen),
      halfOpenAfter: new ExponentialBackoff(pause),
    });
    this.#breakers.set(nodeId, breaker);
    return breaker;
  }
}
