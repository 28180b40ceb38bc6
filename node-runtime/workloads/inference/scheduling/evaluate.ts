/** Scores all backends that have a model. This is the hot path, so the results go into reused arrays. */
import type { LiveBackend } from "../fleet/live-backend.ts";
import type { InferenceSettings } from "../settings.ts";
import { delayOf, type Exclusion, type Question, refusalOf, reservationOf } from "./exclusions.ts";
import type { PrefixMemory } from "./prefix-memory.ts";
import { capacityOf, hashOf, loadCost, rendezvous, scoreOf, withinSlack } from "./score.ts";

/** A model load that may evict another model counts as this many requests. */
const displacementLoad = 0.5;
/** Last-resort states expire without an event, so they are rechecked at this interval. */
const reconsiderMilliseconds = 500;

/** The values behind a decision, with one entry per backend. */
export class Findings {
  readonly exclusion: Exclusion[] = [];
  readonly reservation: Exclusion[] = [];
  loaded = new Uint8Array(8);
  preferred = new Uint8Array(8);
  load = new Float64Array(8);
  capacity = new Float64Array(8);
  /** Tiebreaker from 0 to 1: latency relative to the slowest backend, or the rank in the conversation's hash order. */
  second = new Float64Array(8);
  turn = new Float64Array(8);
  score = new Float64Array(8);
  /** Whether `second` is the conversation's hash order. */
  hashed = false;
  /** Index of the best backend; -1 if there is none. */
  chosen = -1;
  /** Whether queueing can help if no backend was chosen. */
  worthWaiting = false;
  /** When a backend may become available without an event; Infinity if none will. */
  againAt = Infinity;

  ensure(count: number): void {
    if (this.score.length >= count) return;
    const length = 2 * count;
    this.loaded = new Uint8Array(length);
    this.preferred = new Uint8Array(length);
    this.load = new Float64Array(length);
    this.capacity = new Float64Array(length);
    this.second = new Float64Array(length);
    this.turn = new Float64Array(length);
    this.score = new Float64Array(length);
  }
}

interface EvaluationBasis {
  settings: InferenceSettings;
  memory: PrefixMemory;
  /** Digest of the served build; undefined if any build is acceptable. */
  build: string | undefined;
  now: number;
  /** Current round-robin position. */
  turn: number;
}

/** Fills in the evaluation. Ties go to a local backend, then to the first by ID. */
export function evaluate(
  found: Findings,
  holders: readonly LiveBackend[],
  question: Question,
  basis: EvaluationBasis,
): void {
  const { model, prefix } = question;
  const { settings, memory, now, turn } = basis;
  const { scheduling, affinity, latency, breaker } = settings;
  found.ensure(holders.length);
  found.chosen = -1;
  exclude(found, holders, question, basis);
  let leastLoad = Infinity;
  let leastLoadedLoad = Infinity;
  let slowest = 0;
  for (let index = 0; index < holders.length; index += 1) {
    const backend = holders[index] as LiveBackend;
    if (found.exclusion[index] !== null) continue;
    const loaded = backend.memory.holds(question, now) || backend.memory.isLoading(question);
    const displaces = !loaded && scheduling === "model_affinity" && backend.memory.occupied;
    const load = backend.loadAt(now) + (displaces ? displacementLoad : 0);
    found.load[index] = load;
    found.loaded[index] = loaded ? 1 : 0;
    if (load < leastLoad) leastLoad = load;
    if (loaded && load < leastLoadedLoad) leastLoadedLoad = load;
    const second = latency.enabled ? (backend.recentLatency(now, latency.halfLife) ?? 0) : 0;
    found.second[index] = second;
    if (second > slowest) slowest = second;
  }
  if (leastLoad === Infinity) return;
  // Backends without the model in memory do not compete with those that have it.
  const least = scheduling === "model_affinity" && leastLoadedLoad !== Infinity ? leastLoadedLoad : leastLoad;
  const sticky = affinity.prefix && prefix !== undefined && scheduling !== "round_robin";
  const remembered = sticky ? memory.recall(model, prefix, now) : undefined;
  const conversation = sticky && remembered === undefined ? hashOf(prefix) : 0;
  found.hashed = sticky && remembered === undefined;
  let best = -Infinity;
  for (let index = 0; index < holders.length; index += 1) {
    if (found.exclusion[index] !== null) continue;
    const backend = holders[index] as LiveBackend;
    const load = found.load[index] ?? 0;
    const loaded = found.loaded[index] === 1;
    // A newly loaded model starts with an empty cache.
    const preferred = loaded && remembered === backend.id && withinSlack(load, least, affinity.slack);
    const capacity = capacityOf(backend.maxConcurrent, backend.weight, backend.warmthAt(now, breaker.slowStart));
    const second = found.hashed
      ? rendezvous(conversation, backend.hash)
      : slowest > 0
        ? (found.second[index] ?? 0) / slowest
        : 0;
    const itsTurn = Math.max(turn, backend.turn);
    const score = scoreOf(scheduling, loaded, preferred, loadCost(load, capacity, second), itsTurn);
    found.preferred[index] = preferred ? 1 : 0;
    found.capacity[index] = capacity;
    found.second[index] = second;
    found.turn[index] = itsTurn;
    found.score[index] = score;
    if (score > best || (score === best && backend.local && holders[found.chosen]?.local !== true)) {
      best = score;
      found.chosen = index;
    }
  }
}

/** Determines which backends cannot take the request now, and whether queueing can help. */
function exclude(
  found: Findings,
  holders: readonly LiveBackend[],
  question: Question,
  { settings, build, now }: EvaluationBasis,
): void {
  found.worthWaiting = false;
  found.againAt = Infinity;
  let anyWithoutReservation = false;
  for (let index = 0; index < holders.length; index += 1) {
    const backend = holders[index] as LiveBackend;
    const refusal = refusalOf(backend, question, build, now);
    const delay = refusal === null ? delayOf(backend, question, now) : null;
    const reservation = refusal === null ? reservationOf(backend, question, settings, now) : null;
    found.exclusion[index] = refusal ?? delay;
    found.reservation[index] = reservation;
    anyWithoutReservation ||= refusal === null && reservation === null && delay !== "being probed";
    found.worthWaiting ||= delay !== null;
    if (delay === "busy") found.againAt = Math.min(found.againAt, backend.busyUntil);
    else if (reservation !== null || refusal === "model fails there") {
      found.againAt = Math.min(found.againAt, now + reconsiderMilliseconds);
    } else if (refusal === "breaker open" && !backend.askedForProbes && backend.probeAt > now) {
      found.againAt = Math.min(found.againAt, backend.probeAt);
    }
  }
  if (!anyWithoutReservation) return;
  for (let index = 0; index < holders.length; index += 1) found.exclusion[index] ??= found.reservation[index] ?? null;
}
