/** Scores all backends that have a model. This is the hot path, so the results go into reused arrays. */
import type { LiveBackend } from "../fleet/live-backend.ts";
import type { InferenceSettings } from "../settings.ts";
import type { SchedulingQuery } from "../types.ts";
import { waitReason, type Exclusion, rejectionReason, lastResortReason } from "./exclusions.ts";
import type { AffinityCache } from "./affinity-cache.ts";
import { computeCapacity, hashString, loadCost, rendezvous, computeScore, withinSlack } from "./score.ts";

/** A model load that may evict another model counts as this many requests. */
const displacementLoad = 0.5;
/** Last-resort states expire without an event, so they are rechecked at this interval. */
const recheckMilliseconds = 500;

/** The values behind a decision, with one entry per backend. */
export class Evaluation {
  readonly exclusion: Exclusion[] = [];
  readonly lastResort: Exclusion[] = [];
  loaded = new Uint8Array(8);
  preferred = new Uint8Array(8);
  load = new Float64Array(8);
  capacity = new Float64Array(8);
  /** Tiebreaker from 0 to 1: latency relative to the slowest backend, or the rank in the conversation's hash order. */
  tiebreaker = new Float64Array(8);
  turn = new Float64Array(8);
  score = new Float64Array(8);
  /** Whether `tiebreaker` is the conversation's hash order. */
  hashed = false;
  /** Index of the best backend; -1 if there is none. */
  chosen = -1;
  /** Whether queueing can help if no backend was chosen. */
  worthWaiting = false;
  /** When a backend may become available without an event; Infinity if none will. */
  recheckAt = Infinity;

  ensureCapacity(count: number): void {
    if (this.score.length >= count) return;
    const length = 2 * count;
    this.loaded = new Uint8Array(length);
    this.preferred = new Uint8Array(length);
    this.load = new Float64Array(length);
    this.capacity = new Float64Array(length);
    this.tiebreaker = new Float64Array(length);
    this.turn = new Float64Array(length);
    this.score = new Float64Array(length);
  }
}

interface EvaluationContext {
  settings: InferenceSettings;
  memory: AffinityCache;
  /** Digest of the served build; undefined if any build is acceptable. */
  build: string | undefined;
  now: number;
  /** Current round-robin position. */
  turn: number;
}

/** Fills in the evaluation. Ties go to a local backend, then to the first by ID. */
export function evaluate(
  evaluation: Evaluation,
  holders: readonly LiveBackend[],
  query: SchedulingQuery,
  context: EvaluationContext,
): void {
  const { model, prefix } = query;
  const { settings, memory, now, turn } = context;
  const { scheduling, affinity, latency, breaker } = settings;
  evaluation.ensureCapacity(holders.length);
  evaluation.chosen = -1;
  applyExclusions(evaluation, holders, query, context);
  excludeLowerTiers(evaluation, holders);
  let leastLoad = Infinity;
  let leastLoadedLoad = Infinity;
  let slowest = 0;
  for (let index = 0; index < holders.length; index += 1) {
    const backend = holders[index] as LiveBackend;
    if (evaluation.exclusion[index] !== null) continue;
    const loaded = backend.memory.isLoaded(query, now) || backend.memory.isLoading(query);
    const displaces = !loaded && scheduling === "model_affinity" && backend.memory.occupied;
    const load = backend.loadAt(now) + (displaces ? displacementLoad : 0);
    evaluation.load[index] = load;
    evaluation.loaded[index] = loaded ? 1 : 0;
    if (load < leastLoad) leastLoad = load;
    if (loaded && load < leastLoadedLoad) leastLoadedLoad = load;
    const tiebreaker = latency.enabled ? (backend.recentLatency(now, latency.halfLife) ?? 0) : 0;
    evaluation.tiebreaker[index] = tiebreaker;
    if (tiebreaker > slowest) slowest = tiebreaker;
  }
  if (leastLoad === Infinity) return;
  // Backends without the model in memory do not compete with those that have it.
  const least = scheduling === "model_affinity" && leastLoadedLoad !== Infinity ? leastLoadedLoad : leastLoad;
  const sticky = affinity.prefix && prefix !== undefined && scheduling !== "round_robin";
  const remembered = sticky ? memory.get(model, prefix, now) : undefined;
  const conversation = sticky && remembered === undefined ? hashString(prefix) : 0;
  evaluation.hashed = sticky && remembered === undefined;
  let best = -Infinity;
  for (let index = 0; index < holders.length; index += 1) {
    if (evaluation.exclusion[index] !== null) continue;
    const backend = holders[index] as LiveBackend;
    const load = evaluation.load[index] ?? 0;
    const loaded = evaluation.loaded[index] === 1;
    // A newly loaded model starts with an empty cache.
    const preferred = loaded && remembered === backend.id && withinSlack(load, least, affinity.slack);
    const capacity = computeCapacity(backend.maxConcurrent, backend.weight, backend.warmthAt(now, breaker.slowStart));
    const tiebreaker = evaluation.hashed
      ? rendezvous(conversation, backend.hash)
      : slowest > 0
        ? (evaluation.tiebreaker[index] ?? 0) / slowest
        : 0;
    const backendTurn = Math.max(turn, backend.turn);
    const score = computeScore(scheduling, loaded, preferred, loadCost(load, capacity, tiebreaker), backendTurn);
    evaluation.preferred[index] = preferred ? 1 : 0;
    evaluation.capacity[index] = capacity;
    evaluation.tiebreaker[index] = tiebreaker;
    evaluation.turn[index] = backendTurn;
    evaluation.score[index] = score;
    if (score > best || (score === best && backend.local && holders[evaluation.chosen]?.local !== true)) {
      best = score;
      evaluation.chosen = index;
    }
  }
}

/** Leaves only the best tier that can take the request now. No state is kept, so traffic returns as soon as a tier recovers. */
function excludeLowerTiers({ exclusion }: Evaluation, holders: readonly LiveBackend[]): void {
  let best = Infinity;
  let worst = 0;
  for (let index = 0; index < holders.length; index += 1) {
    if (exclusion[index] !== null) continue;
    const { tier } = holders[index] as LiveBackend;
    if (tier < best) best = tier;
    if (tier > worst) worst = tier;
  }
  if (worst <= best) return;
  for (let index = 0; index < holders.length; index += 1) {
    if ((holders[index] as LiveBackend).tier > best) exclusion[index] ??= "lower tier";
  }
}

/** Determines which backends cannot take the request now, and whether queueing can help. */
function applyExclusions(
  evaluation: Evaluation,
  holders: readonly LiveBackend[],
  query: SchedulingQuery,
  { settings, build, now }: EvaluationContext,
): void {
  evaluation.worthWaiting = false;
  evaluation.recheckAt = Infinity;
  let anyRegularCandidate = false;
  for (let index = 0; index < holders.length; index += 1) {
    const backend = holders[index] as LiveBackend;
    const rejection = rejectionReason(backend, query, build, now);
    const delay = rejection === null ? waitReason(backend, query, now) : null;
    const lastResort = rejection === null ? lastResortReason(backend, query, settings, now) : null;
    evaluation.exclusion[index] = rejection ?? delay;
    evaluation.lastResort[index] = lastResort;
    anyRegularCandidate ||= rejection === null && lastResort === null && delay !== "being probed";
    evaluation.worthWaiting ||= delay !== null;
    if (delay === "busy") evaluation.recheckAt = Math.min(evaluation.recheckAt, backend.busyUntil);
    else if (lastResort !== null || rejection === "model fails there") {
      evaluation.recheckAt = Math.min(evaluation.recheckAt, now + recheckMilliseconds);
    } else if (rejection === "breaker open" && !backend.probedByHealthCheck && backend.probeAt > now) {
      evaluation.recheckAt = Math.min(evaluation.recheckAt, backend.probeAt);
    }
  }
  if (!anyRegularCandidate) return;
  for (let index = 0; index < holders.length; index += 1)
    evaluation.exclusion[index] ??= evaluation.lastResort[index] ?? null;
}
