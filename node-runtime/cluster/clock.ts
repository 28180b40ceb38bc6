/** Tracks the clock skew between this node and its peers. A node whose clock is out of sync uses the median time instead. */
import type { NodeConfig } from "@quorumkit/schema";
import { BrokenCircuitError } from "cockatiel";
import { z } from "zod";
import type { HealthCheck } from "../common/health-check.ts";
import { Loop } from "../common/loop.ts";
import type { Retrier } from "../common/retrier.ts";
import type { Breakers } from "./breakers.ts";
import { formationPaths } from "./formation/formation.ts";
import type { ClockReading } from "./peer-auth/clock-reading.ts";
import { type PeerClient, PeerRefusedError, PeerUnreachableError } from "./peer-auth/peer-client.ts";
import { clockLeewayMilliseconds } from "./peer-auth/signer.ts";
import { apiUrlOfNode } from "./peer-auth/peer-tls.ts";

/** A node that is up. */
interface ClockPeer {
  nodeId: string;
  /** The API address that the node advertises. */
  address: string;
}

export type AskClock = (peer: ClockPeer, signal: AbortSignal) => Promise<ClockReading>;

interface ClockWatchOptions {
  /** The other nodes that are up now. */
  peers: () => readonly ClockPeer[];
  ask: AskClock;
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

export class ClockWatch {
  readonly #options: ClockWatchOptions;
  readonly #interval: number;
  readonly #found = new Map<string, { seconds: number; at: number }>();
  readonly #loop: Loop;
  readonly #now: () => number;
  /** Milliseconds by which this clock was ahead of cluster time at the last poll. */
  #lead = 0;
  /** Wall clock minus monotonic clock at the last poll. */
  #origin: number;

  /** Starts polling immediately. */
  constructor(options: ClockWatchOptions) {
    this.#options = options;
    this.#interval = options.intervalMilliseconds ?? 30_000;
    this.#now = options.now ?? Date.now;
    this.#origin = this.#against();
    // Peers are queried independently, so one failing peer does not fail the round.
    this.#loop = new Loop({ round: (signal) => this.#round(signal), onError: () => undefined });
  }

  /** Seconds by which each peer's clock is ahead, by node id. Includes only nodes that are up and responded recently. */
  get skews(): ReadonlyMap<string, number> {
    const oldest = performance.now() - staleIntervals * this.#interval;
    const skews = new Map<string, number>();
    for (const { nodeId } of this.#options.peers()) {
      const found = this.#found.get(nodeId);
      if (found !== undefined && found.at >= oldest) skews.set(nodeId, found.seconds);
    }
    return skews;
  }

  /**
   * Returns the milliseconds by which this clock is ahead of the median clock, including any step since the last poll.
   * Returns 0 while the offset is within the allowed leeway. With two clocks, both nodes use the slower one.
   */
  lead(): number {
    const step = this.#against() - this.#origin;
    const wasSet = Math.abs(step) > stepMilliseconds;
    if (wasSet) this.wake();
    const lead = this.#lead + (wasSet ? step : 0);
    return Math.abs(lead) > clockLeewayMilliseconds ? lead : 0;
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
    for (const nodeId of this.#found.keys()) if (!up.has(nodeId)) this.#found.delete(nodeId);
    const origin = this.#against();
    const answered = await Promise.all(peers.map((peer) => this.#ask(peer, signal)));
    const clocks = [0, ...[...this.skews.values()].map((seconds) => seconds * 1000)].sort(
      (left, right) => left - right,
    );
    this.#lead = -(clocks[Math.floor((clocks.length - 1) / 2)] ?? 0);
    this.#origin = origin;
    // Poll sooner while a clock is out of sync (it may be corrected) or a peer has not responded.
    const isCalm = answered.every(Boolean) && clocks.every((ahead) => Math.abs(ahead) <= clockLeewayMilliseconds);
    return isCalm ? this.#interval : (this.#options.retryMilliseconds ?? 5_000);
  }

  #against(): number {
    return this.#now() - performance.now();
  }

  /** @returns whether the peer responded. An unreachable peer shows up in its circuit breaker. */
  async #ask(peer: ClockPeer, signal: AbortSignal): Promise<boolean> {
    try {
      const { aheadMilliseconds } = await this.#options.ask(peer, signal);
      this.#found.set(peer.nodeId, { seconds: aheadMilliseconds / 1000, at: performance.now() });
      return true;
    } catch {
      return false;
    }
  }
}

/**
 * The `clock` health check.
 * @param lead as returned by {@link ClockSkewMonitor.offset}
 */
export function clockCheck(lead: number): HealthCheck {
  const details = { ahead_ms: Math.round(lead) };
  if (lead === 0) return { name: "clock", status: "healthy", details };
  const seconds = (Math.abs(lead) / 1000).toFixed(1);
  const way = lead > 0 ? "ahead of" : "behind";
  const reason = `the clock of this machine is ${seconds} s ${way} the others': the node goes by theirs and leaves claims that run out to them. Set the clock right`;
  return { name: "clock", status: "degraded", reason, details };
}

/** A slower request may have included connection setup, which invalidates the half-round-trip estimate. */
const goodMilliseconds = 20;

interface ClockSources {
  client: Pick<PeerClient, "call">;
  config: () => NodeConfig;
  breakers: Breakers;
  /** Default: no retries. */
  retrier?: Retrier | undefined;
}

/** Reads a peer's clock through its formation status endpoint, which is always available and non-critical. */
export function clockAsker({ client, config, breakers, retrier }: ClockSources): AskClock {
  return async (peer, signal) => {
    const url = apiUrlOfNode(config(), peer);
    const once = () => breakers.run(peer.nodeId, () => askOnce(client, { url, nodeId: peer.nodeId, signal }));
    const call = { operation: "clock", kind: "foreground", passes, signal } as const;
    const ask = () => (retrier === undefined ? once() : retrier.run(call, once));
    const first = await ask();
    if (first.roundTripMilliseconds <= goodMilliseconds) return first;
    const second = await ask();
    return second.roundTripMilliseconds < first.roundTripMilliseconds ? second : first;
  };
}

/** Calls rejected by an open circuit are not retried. */
function passes(error: unknown): boolean {
  return error instanceof PeerUnreachableError && !(error.cause instanceof BrokenCircuitError);
}

async function askOnce(
  client: ClockSources["client"],
  { url, nodeId, signal }: { url: string; nodeId: string; signal: AbortSignal },
): Promise<ClockReading> {
  try {
    const path = formationPaths.formation;
    const answer = await client.call({ url, method: "GET", path, answer: z.unknown(), signal });
    if (answer.nodeId !== nodeId) throw new Error(`${answer.nodeId} answers at ${url}, where ${nodeId} should be`);
    return answer.clock;
  } catch (error) {
    // If the skew exceeds the limit for requests, the peer rejects the request and reports the difference.
    if (!(error instanceof PeerRefusedError) || error.code !== "clock-skew") throw error;
    if (error.clockDifference === undefined) throw error;
    return { aheadMilliseconds: -error.clockDifference, roundTripMilliseconds: 0 };
  }
}
