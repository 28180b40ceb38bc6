/** How sure this node is that others are gone, by the signs of life that reach it anyway. Asks nobody. */
import type { RollCall } from "../../cluster/membership/roll-call.ts";
import type { Suspicion } from "../types.ts";

/**
 * Time that this process was there to notice something: its own stalls, pauses (SIGSTOP) and sleeps don't count, so
 * that nobody is suspected for what this node slept through. Pure.
 */
class ObserverClock {
  readonly #most: number;
  #observed = 0;
  #latest: number;

  /**
   * @param mostMilliseconds a longer time between two ticks was not observed
   * @param begin by a clock that is never set back, as all times
   */
  constructor(mostMilliseconds: number, begin: number) {
    this.#most = mostMilliseconds;
    this.#latest = begin;
  }

  /** The process runs. @returns milliseconds observed so far */
  tick(time: number): number {
    this.#observed += Math.min(Math.max(0, time - this.#latest), this.#most);
    this.#latest = Math.max(time, this.#latest);
    return this.#observed;
  }
}

/**
 * Phi-accrual failure detection (Hayashibara and others, 2004): how unlikely it is, by the intervals seen so far, that
 * the next sign of life only comes later. Pure: times come from the caller, by a clock that is never set back.
 */

interface PhiOptions {
  /**
   * The usual interval in milliseconds: expected before any was seen, and never taken for shorter, since signs of life
   * that came more often for a while may stop to.
   */
  expectedMilliseconds: number;
}

/** Intervals that are remembered. */
const remembered = 100;

/** Spread that is assumed at least, as a share of the mean: a very regular node isn't suspected for one late beat. */
const leastSpread = 0.2;

/** Phi is not told beyond this: the chance is below what a double holds. */
const highestPhi = 300;

export class PhiAccrual {
  readonly #options: PhiOptions;
  readonly #intervals: number[] = [];
  #latest: number;

  /** @param begin when the node was first known: that counts as its first sign of life */
  constructor(options: PhiOptions, begin: number) {
    this.#options = options;
    this.#latest = begin;
  }

  /** The node showed that it lives. Signs out of order are left out. */
  heartbeat(time: number): void {
    if (time <= this.#latest) return;
    this.#intervals.push(time - this.#latest);
    if (this.#intervals.length > remembered) this.#intervals.shift();
    this.#latest = time;
  }

  /** -log10 of the chance that a node which lives is silent for this long. 0 right after a sign of life. */
  phi(time: number): number {
    const { mean, spread } = this.#distribution();
    const late = (time - this.#latest - mean) / spread;
    // A logistic approximation of the normal distribution's tail, good to 1 %: no erfc is needed.
    const exponent = late * (1.5976 + 0.070566 * late * late);
    // log10(1 + e^x), without overflow.
    const phi = exponent > 30 ? exponent / Math.LN10 : Math.log1p(Math.exp(exponent)) / Math.LN10;
    return Math.min(phi, highestPhi);
  }

  #distribution(): { mean: number; spread: number } {
    const { expectedMilliseconds: expected } = this.#options;
    // As two intervals, half and one and a half of the expected one, until enough were seen.
    const seen = this.#intervals.length < 3 ? [expected / 2, expected * 1.5, ...this.#intervals] : this.#intervals;
    const average = seen.reduce((sum, value) => sum + value, 0) / seen.length;
    const variance = seen.reduce((sum, value) => sum + (value - average) ** 2, 0) / seen.length;
    const mean = Math.max(average, expected);
    return { mean, spread: Math.max(Math.sqrt(variance), mean * leastSpread) };
  }
}

/** From this phi on a node is suspected: wrong once in a hundred million looks, if intervals were as they have been. */
const suspectedFrom = 8;

/** Between two looks. */
const lookMilliseconds = 1_000;

/** A look that comes later than this was held up by this node itself. */
const mostMilliseconds = 1.5 * lookMilliseconds;

/** Members are asked every 5 s; gossip comes every 3 s, and shortens what was seen. */
const expectedMilliseconds = 5_000;

/** A sign of life: a mark that changes with each one, such as the time of the roll call that it answered. */
export type Sign = readonly [nodeId: string, mark: string];

export interface SuspicionSources {
  /** Ids of the other nodes that should be there: not those that have left or are about to. */
  peers: () => Iterable<string>;
  /** Signs of life as they stand now; those that were seen before are left out by their mark. */
  signs: () => Iterable<Sign>;
  /** Milliseconds of a clock that is never set back. */
  elapsed: () => number;
}

interface Peer {
  detector: PhiAccrual;
  marks: Set<string>;
}

/** Signs in the latest roll call and in the gossip of load. */
export function* signsOf(
  call: Pick<RollCall, "reports" | "at"> | undefined,
  load: ReadonlyMap<string, { readonly at: number }>,
): Generator<Sign> {
  for (const { member, reachable } of call?.reports ?? []) {
    if (reachable && member.nodeId !== null) yield [member.nodeId, `call ${call?.at.getTime() ?? 0}`];
  }
  for (const [nodeId, { at }] of load) yield [nodeId, `load ${at}`];
}

export class Suspicions {
  readonly #sources: SuspicionSources;
  readonly #peers = new Map<string, Peer>();
  #clock: ObserverClock | undefined;
  #observed = 0;
  #timer: NodeJS.Timeout | undefined;

  /** Does nothing before {@link update} turns it on. */
  constructor(sources: SuspicionSources) {
    this.#sources = sources;
  }

  /** Off: no timer runs and nothing is kept. */
  update({ enabled }: { enabled: boolean }): void {
    if (enabled === (this.#timer !== undefined)) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#peers.clear();
    this.#observed = 0;
    this.#clock = undefined;
    if (!enabled) return;
    this.#timer = setInterval(() => {
      this.look();
    }, lookMilliseconds).unref();
  }

  /** Looks who has shown signs of life since the look before. The timer does it; tests may. */
  look(): void {
    const { peers, signs, elapsed } = this.#sources;
    this.#clock ??= new ObserverClock(mostMilliseconds, elapsed());
    const time = this.#clock.tick(elapsed());
    this.#observed = time;
    const expected = new Set(peers());
    for (const nodeId of this.#peers.keys()) if (!expected.has(nodeId)) this.#peers.delete(nodeId);
    const seen = new Map<string, Set<string>>();
    for (const [nodeId, mark] of signs()) seen.set(nodeId, (seen.get(nodeId) ?? new Set()).add(mark));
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

  /** As of the latest look, the most suspected first. */
  current(): Suspicion[] {
    return [...this.#peers]
      .map(([nodeId, { detector }]) => {
        const phi = detector.phi(this.#observed);
        return { nodeId, phi, suspected: phi >= suspectedFrom };
      })
      .sort((left, right) => right.phi - left.phi);
  }

  close(): void {
    this.update({ enabled: false });
  }
}
