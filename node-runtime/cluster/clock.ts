/**
 * Keeps how far the clocks of the other nodes are from this one's, and the time that most of them have: a node that is out
 * of step works by that one.
 */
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
  /** Of its API, as it says itself. */
  address: string;
}

/** Asks a node. */
export type AskClock = (peer: ClockPeer, signal: AbortSignal) => Promise<ClockReading>;

interface ClockWatchOptions {
  /** The other nodes that are up now. */
  peers: () => readonly ClockPeer[];
  ask: AskClock;
  /** Default 30 s; nodes that did not answer are asked again after 5 s. */
  intervalMilliseconds?: number;
  retryMilliseconds?: number;
  /** Milliseconds since the epoch. Default: this machine's. */
  now?: (() => number) | undefined;
}

/** A clock that moves by more against the monotonic one was set. */
const stepMilliseconds = 1_000;

/** What was found out so many intervals ago is no longer told. */
const staleIntervals = 3;

export class ClockWatch {
  readonly #options: ClockWatchOptions;
  readonly #interval: number;
  readonly #found = new Map<string, { seconds: number; at: number }>();
  readonly #loop: Loop;
  readonly #now: () => number;
  /** Milliseconds that this clock was ahead of the cluster's when the others were last asked. */
  #lead = 0;
  /** This clock against the monotonic one, then. */
  #origin: number;

  /** Starts with a round. */
  constructor(options: ClockWatchOptions) {
    this.#options = options;
    this.#interval = options.intervalMilliseconds ?? 30_000;
    this.#now = options.now ?? Date.now;
    this.#origin = this.#against();
    // A round fails for no peer; each is asked on its own.
    this.#loop = new Loop({ round: (signal) => this.#round(signal), onError: () => undefined });
  }

  /** Seconds that their clocks are ahead, by node id: of nodes that are up and have answered lately. */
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
   * Milliseconds that this clock is ahead of the one in the middle of all, also where it has been set since the others were
   * asked; 0 while it is as near to it as nodes accept. Of two clocks the slower one counts, at both nodes.
   */
  lead(): number {
    const step = this.#against() - this.#origin;
    const wasSet = Math.abs(step) > stepMilliseconds;
    if (wasSet) this.wake();
    const lead = this.#lead + (wasSet ? step : 0);
    return Math.abs(lead) > clockLeewayMilliseconds ? lead : 0;
  }

  /** Asks now: a node came up. */
  wake(): void {
    this.#loop.wake();
  }

  async close(): Promise<void> {
    await this.#loop.close();
  }

  /** Asks all once, beside the usual rounds. Never fails. */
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
    // A clock that is off is being put right, or is to be heard of soon.
    const isCalm = answered.every(Boolean) && clocks.every((ahead) => Math.abs(ahead) <= clockLeewayMilliseconds);
    return isCalm ? this.#interval : (this.#options.retryMilliseconds ?? 5_000);
  }

  #against(): number {
    return this.#now() - performance.now();
  }

  /** @returns whether it answered; one that can't be reached shows in its breaker */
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

/** The health check `clock`. @param lead as {@link ClockWatch.lead} has it */
export function clockCheck(lead: number): HealthCheck {
  const details = { ahead_ms: Math.round(lead) };
  if (lead === 0) return { name: "clock", status: "healthy", details };
  const seconds = (Math.abs(lead) / 1000).toFixed(1);
  const way = lead > 0 ? "ahead of" : "behind";
  const reason = `the clock of this machine is ${seconds} s ${way} the others': the node goes by theirs and leaves claims that run out to them. Set the clock right`;
  return { name: "clock", status: "degraded", reason, details };
}

/** An exchange that took longer may have opened a connection first, which half of its time says nothing about. */
const goodMilliseconds = 20;

interface ClockSources {
  client: Pick<PeerClient, "call">;
  config: () => NodeConfig;
  breakers: Breakers;
  /** Default: nothing is asked again. */
  retrier?: Retrier | undefined;
}

/** Asks what every node answers at any time, and nothing depends on: what it is in its cluster. */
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

/** A node that is left alone is not asked again either. */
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
    // A node whose clock differs by more than requests may says by how much, and answers nothing else.
    if (!(error instanceof PeerRefusedError) || error.code !== "clock-skew") throw error;
    if (error.clockDifference === undefined) throw error;
    return { aheadMilliseconds: -error.clockDifference, roundTripMilliseconds: 0 };
  }
}
