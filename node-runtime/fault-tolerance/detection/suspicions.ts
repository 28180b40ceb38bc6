/** Estimates whether peers have failed, from the heartbeats that this node already receives. Sends no requests. */
import type { MemberStatusPoll } from "../../cluster/membership/member-status-poll.ts";
import { Loop } from "../../common/loop.ts";
import type { Suspicion } from "../types.ts";

/**
 * Counts only the time during which this process was running. Its own stalls, pauses (SIGSTOP) and sleeps are excluded, so
 * that they do not make it suspect its peers. Pure.
 */
class ObserverClock {
  readonly #maxGap: number;
  #observed = 0;
  #latest: number;

  /**
   * @param maxGapMilliseconds a gap between ticks counts for at most this long
   * @param begin monotonic, like all times here
   */
  constructor(maxGapMilliseconds: number, begin: number) {
    this.#maxGap = maxGapMilliseconds;
    this.#latest = begin;
  }

  /**
   * Records that the process is running.
   * @returns the total observed time in milliseconds
   */
  tick(time: number): number {
    this.#observed += Math.min(Math.max(0, time - this.#latest), this.#maxGap);
    this.#latest = Math.max(time, this.#latest);
    return this.#observed;
  }
}

/**
 * Phi accrual failure detection (Hayashibara et al., 2004): measures how unlikely it is, given the past intervals, that the
 * next heartbeat is still to come. Pure: the caller supplies monotonic times.
 */

interface PhiOptions {
  /**
   * The expected interval. It is the initial estimate and also a lower bound, because a temporarily higher heartbeat rate
   * may stop at any time.
   */
  expectedMilliseconds: number;
}

const maxIntervals = 100;

/** The minimum spread as a fraction of the mean, so that one late heartbeat does not make a regular node suspect. */
const minSpreadRatio = 0.2;

/** Beyond this, the probability is too small for a double. */
const maxPhi = 300;

export class PhiAccrual {
  readonly #options: PhiOptions;
  readonly #intervals: number[] = [];
  #latest: number;

  /** @param begin when the node was first seen, which counts as its first heartbeat */
  constructor(options: PhiOptions, begin: number) {
    this.#options = options;
    this.#latest = begin;
  }

  /** Records a heartbeat. Out-of-order heartbeats are ignored. */
  heartbeat(time: number): void {
    if (time <= this.#latest) return;
    this.#intervals.push(time - this.#latest);
    if (this.#intervals.length > maxIntervals) this.#intervals.shift();
    this.#latest = time;
  }

  /** Returns -log10 of the probability that a live node is silent for this long. It is 0 right after a heartbeat. */
  phi(time: number): number {
    const { mean, spread } = this.#distribution();
    const late = (time - this.#latest - mean) / spread;
    // A logistic approximation of the normal tail, accurate to 1%, avoids the need for erfc.
    const exponent = late * (1.5976 + 0.070566 * late * late);
    // log10(1 + e^x), without overflow.
    const phi = exponent > 30 ? exponent / Math.LN10 : Math.log1p(Math.exp(exponent)) / Math.LN10;
    return Math.min(phi, maxPhi);
  }

  #distribution(): { mean: number; spread: number } {
    const { expectedMilliseconds: expected } = this.#options;
    // Until there are enough intervals, seed with 0.5 and 1.5 times the expected one.
    const seen = this.#intervals.length < 3 ? [expected / 2, expected * 1.5, ...this.#intervals] : this.#intervals;
    const average = seen.reduce((sum, value) => sum + value, 0) / seen.length;
    const variance = seen.reduce((sum, value) => sum + (value - average) ** 2, 0) / seen.length;
    const mean = Math.max(average, expected);
    return { mean, spread: Math.max(Math.sqrt(variance), mean * minSpreadRatio) };
  }
}

/** A node is suspected from this phi: one false positive in 100 million checks if the intervals are stable. */
const phiThreshold = 8;

const checkIntervalMilliseconds = 1_000;

/** A check that is later than this was delayed by this node itself. */
const maxGapMilliseconds = 1.5 * checkIntervalMilliseconds;

/** Members are polled every 5 s. Gossip arrives every 3 s and shortens the observed intervals. */
const expectedMilliseconds = 5_000;

/** The mark is different for each heartbeat, for example the time of the poll that the node responded to. */
export type Heartbeat = readonly [nodeId: string, mark: string];

export interface SuspicionSources {
  /** IDs of the peers that are expected to be up, excluding those that have left or are stopping. */
  peers: () => Iterable<string>;
  /** The current heartbeats. Duplicates are recognised by their mark. */
  heartbeats: () => Iterable<Heartbeat>;
  /** Monotonic time in milliseconds. */
  elapsed: () => number;
}

interface Peer {
  detector: PhiAccrual;
  marks: Set<string>;
}

export function* getHeartbeats(
  poll: Pick<MemberStatusPoll, "reports" | "at"> | undefined,
  load: ReadonlyMap<string, { readonly at: number }>,
): Generator<Heartbeat> {
  for (const { member, reachable } of poll?.reports ?? []) {
    if (reachable && member.nodeId !== null) yield [member.nodeId, `call ${poll?.at.getTime() ?? 0}`];
  }
  for (const [nodeId, { at }] of load) yield [nodeId, `load ${at}`];
}

export class PeerFailureDetector {
  readonly #sources: SuspicionSources;
  readonly #peers = new Map<string, Peer>();
  #clock: ObserverClock | undefined;
  #observed = 0;
  #loop: Loop | undefined;

  /** Inactive until {@link update} enables it. */
  constructor(sources: SuspicionSources) {
    this.#sources = sources;
  }

  /** Disabling stops the loop and discards all state. */
  update({ enabled }: { enabled: boolean }): void {
    if (enabled === (this.#loop !== undefined)) return;
    void this.#loop?.close();
    this.#loop = undefined;
    this.#peers.clear();
    this.#observed = 0;
    this.#clock = undefined;
    if (!enabled) return;
    this.#loop = Loop.every(checkIntervalMilliseconds, () => {
      this.check();
    });
  }

  /** Records the heartbeats since the previous check. Called by the loop and by tests. */
  check(): void {
    const { peers, heartbeats, elapsed } = this.#sources;
    this.#clock ??= new ObserverClock(maxGapMilliseconds, elapsed());
    const time = this.#clock.tick(elapsed());
    this.#observed = time;
    const expected = new Set(peers());
    for (const nodeId of this.#peers.keys()) if (!expected.has(nodeId)) this.#peers.delete(nodeId);
    const seen = new Map<string, Set<string>>();
    for (const [nodeId, mark] of heartbeats()) seen.set(nodeId, (seen.get(nodeId) ?? new Set()).add(mark));
    for (const nodeId of expected) {
      const marks = seen.get(nodeId) ?? new Set<string>();
      const peer = this.#peers.get(nodeId);
      if (peer === undefined) {
        this.#peers.set(nodeId, { detector: new PhiAccrual({ expectedMilliseconds }, time), marks });
        continue;
      }
      if ([...marks].some((mark) => !peer.marks.has(mark))) peer.detector.heartbeat(time);
      peer.marks = marks;
    }
  }

  /** Returns the results of the latest check, most suspected first. */
  current(): Suspicion[] {
    return [...this.#peers]
      .map(([nodeId, { detector }]) => {
        const phi = detector.phi(this.#observed);
        return { nodeId, phi, suspected: phi >= phiThreshold };
      })
      .sort((left, right) => right.phi - left.phi);
  }

  close(): void {
    this.update({ enabled: false });
  }
}
