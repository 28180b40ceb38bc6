/** Tracks the clock skew between this node and its peers. A node whose clock is out of sync uses the median time instead. */
import type { NodeConfig } from "@quorumkit/schema";
import { BrokenCircuitError } from "cockatiel";
import * as z from "zod";
import type { HealthCheck } from "../common/health-check.ts";
import { Loop } from "../common/loop.ts";
import type { Retrier } from "../common/retrier.ts";
import type { PeerCircuitBreakers } from "./circuit-breakers.ts";
import { formationPaths } from "./formation/formation.ts";
import type { ClockReading } from "./peer-auth/clock-reading.ts";
import { type PeerClient, PeerRefusedError, PeerUnreachableError } from "./peer-auth/peer-client.ts";
import { clockLeewayMilliseconds } from "./peer-auth/signer.ts";
import { resolveNodeApiUrl } from "./peer-auth/peer-tls.ts";

interface ClockPeer {
  nodeId: string;
  /** The API address that the node advertises. */
  address: string;
}

export type QueryPeerClock = (peer: ClockPeer, signal: AbortSignal) => Promise<ClockReading>;

interface ClockSkewMonitorOptions {
  /** The other nodes that are up now. */
  peers: () => readonly ClockPeer[];
  queryClock: QueryPeerClock;
  /** Default 30 s. Nodes that did not respond are retried after 5 s. */
  intervalMilliseconds?: number;
  retryMilliseconds?: number;
  /** Milliseconds since the epoch. Default: the host's clock. */
  now?: (() => number) | undefined;
}

/** A larger jump relative to the monotonic clock means that the clock was stepped. */
const stepMilliseconds = 1_000;

/** Readings older than this many intervals are no longer reported. */
const staleIntervals = 3;

export class ClockSkewMonitor {
  readonly #options: ClockSkewMonitorOptions;
  readonly #interval: number;
  readonly #readings = new Map<string, { seconds: number; at: number }>();
  readonly #loop: Loop;
  readonly #now: () => number;
  /** Milliseconds by which this clock was ahead of cluster time at the last poll. */
  #offset = 0;
  /** Wall clock minus monotonic clock at the last poll. */
  #origin: number;

  /** Starts polling immediately. */
  constructor(options: ClockSkewMonitorOptions) {
    this.#options = options;
    this.#interval = options.intervalMilliseconds ?? 30_000;
    this.#now = options.now ?? Date.now;
    this.#origin = this.#wallClockOrigin();
    // Peers are queried independently, so one failing peer does not fail the round.
    this.#loop = new Loop({ round: (signal) => this.#round(signal), onError: () => undefined });
  }

  /** Seconds by which each peer's clock is ahead, by node id. Includes only nodes that are up and responded recently. */
  get skews(): ReadonlyMap<string, number> {
    const oldest = performance.now() - staleIntervals * this.#interval;
    const skews = new Map<string, number>();
    for (const { nodeId } of this.#options.peers()) {
      const found = this.#readings.get(nodeId);
      if (found !== undefined && found.at >= oldest) skews.set(nodeId, found.seconds);
    }
    return skews;
  }

  /**
   * Returns the milliseconds by which this clock is ahead of the median clock, including any step since the last poll.
   * Returns 0 while the offset is within the allowed leeway. With two clocks, both nodes use the slower one.
   */
  offset(): number {
    const step = this.#wallClockOrigin() - this.#origin;
    const wasSet = Math.abs(step) > stepMilliseconds;
    if (wasSet) this.wake();
    const offsetMilliseconds = this.#offset + (wasSet ? step : 0);
    return Math.abs(offsetMilliseconds) > clockLeewayMilliseconds ? offsetMilliseconds : 0;
  }

  /** Polls immediately, for example because a node came up. */
  wake(): void {
    this.#loop.wake();
  }

  async close(): Promise<void> {
    await this.#loop.close();
  }

  /** Polls all peers once, in addition to the regular rounds. Never throws. */
  async measure(signal: AbortSignal): Promise<void> {
    await this.#round(signal);
  }

  async #round(signal: AbortSignal): Promise<number> {
    const peers = this.#options.peers();
    const up = new Set(peers.map(({ nodeId }) => nodeId));
    for (const nodeId of this.#readings.keys()) if (!up.has(nodeId)) this.#readings.delete(nodeId);
    const origin = this.#wallClockOrigin();
    const responded = await Promise.all(peers.map((peer) => this.#queryPeer(peer, signal)));
    const clocks = [0, ...[...this.skews.values()].map((seconds) => seconds * 1000)].sort(
      (left, right) => left - right,
    );
    this.#offset = -(clocks[Math.floor((clocks.length - 1) / 2)] ?? 0);
    this.#origin = origin;
    // Poll sooner while a clock is out of sync (it may be corrected) or a peer has not responded.
    const isInSync = responded.every(Boolean) && clocks.every((ahead) => Math.abs(ahead) <= clockLeewayMilliseconds);
    return isInSync ? this.#interval : (this.#options.retryMilliseconds ?? 5_000);
  }

  #wallClockOrigin(): number {
    return this.#now() - performance.now();
  }

  /** @returns whether the peer responded. An unreachable peer shows up in its circuit breaker. */
  async #queryPeer(peer: ClockPeer, signal: AbortSignal): Promise<boolean> {
    try {
      const { aheadMilliseconds } = await this.#options.queryClock(peer, signal);
      this.#readings.set(peer.nodeId, { seconds: aheadMilliseconds / 1000, at: performance.now() });
      return true;
    } catch {
      return false;
    }
  }
}

/**
 * The `clock` health check.
 * @param offsetMilliseconds as returned by {@link ClockSkewMonitor.offset}
 */
export function clockCheck(offsetMilliseconds: number): HealthCheck {
  const details = { ahead_ms: Math.round(offsetMilliseconds) };
  if (offsetMilliseconds === 0) return { name: "clock", status: "healthy", details };
  const seconds = (Math.abs(offsetMilliseconds) / 1000).toFixed(1);
  const direction = offsetMilliseconds > 0 ? "ahead of" : "behind";
  const reason = `this host's clock is ${seconds} s ${direction} the other nodes' clocks: the node uses their time. Synchronize the clock`;
  return { name: "clock", status: "degraded", reason, details };
}

/** A slower request may have included connection setup, which invalidates the half-round-trip estimate. */
const maxReliableRoundTripMilliseconds = 20;

interface ClockQueryOptions {
  client: Pick<PeerClient, "call">;
  config: () => NodeConfig;
  breakers: PeerCircuitBreakers;
  /** Default: no retries. */
  retrier?: Retrier | undefined;
}

/** Reads a peer's clock through its formation status endpoint, which is always available and non-critical. */
export function createClockQuery({ client, config, breakers, retrier }: ClockQueryOptions): QueryPeerClock {
  return async (peer, signal) => {
    const url = resolveNodeApiUrl(config(), peer);
    const once = () => breakers.run(peer.nodeId, () => queryClockOnce(client, { url, nodeId: peer.nodeId, signal }));
    const call = { operation: "clock", kind: "foreground", isTransient: isRetryable, signal } as const;
    const query = () => (retrier === undefined ? once() : retrier.run(call, once));
    const first = await query();
    if (first.roundTripMilliseconds <= maxReliableRoundTripMilliseconds) return first;
    const second = await query();
    return second.roundTripMilliseconds < first.roundTripMilliseconds ? second : first;
  };
}

/** Calls rejected by an open circuit are not retried. */
function isRetryable(error: unknown): boolean {
  return error instanceof PeerUnreachableError && !(error.cause instanceof BrokenCircuitError);
}

async function queryClockOnce(
  client: ClockQueryOptions["client"],
  { url, nodeId, signal }: { url: string; nodeId: string; signal: AbortSignal },
): Promise<ClockReading> {
  try {
    const path = formationPaths.formation;
    const response = await client.call({ url, method: "GET", path, schema: z.unknown(), signal });
    if (response.nodeId !== nodeId) throw new Error(`expected ${nodeId} at ${url}, but ${response.nodeId} responded`);
    return response.clock;
  } catch (error) {
    // If the skew exceeds the limit for requests, the peer rejects the request and reports the difference.
    if (!(error instanceof PeerRefusedError) || error.code !== "clock-skew") throw error;
    if (error.clockDifference === undefined) throw error;
    return { aheadMilliseconds: -error.clockDifference, roundTripMilliseconds: 0 };
  }
}
