/**
 * Keeps the latest decisions for `explain`. Records are reused, and expanded only on request. Objects that survive a
 * thousand requests would reach the old generation, which only a full, blocking GC frees.
 */
import { RingBuffer } from "../../../common/series.ts";
import type { LiveBackend } from "../fleet/live-backend.ts";
import type { SchedulingPolicy } from "../settings.ts";
import type { BackendId, Candidate, Decision, PlacementRequest, Priority, WantedDecisions } from "../types.ts";
import type { Findings } from "./evaluate.ts";
import type { Exclusion } from "./exclusions.ts";
import { affinityBonus, loadCost, loadedBonus } from "./score.ts";

const kept = 1_000;
const figuresPerBackend = 6;

export interface Deciding {
  request: Pick<PlacementRequest, "requestId" | "model" | "priority">;
  at: number;
  policy: SchedulingPolicy;
  queueMilliseconds: number;
  holders: readonly LiveBackend[];
  found: Findings;
}

class DecisionRecord {
  requestId = "";
  model = "";
  #at = 0;
  #policy: SchedulingPolicy = "model_affinity";
  #priority: Priority = "normal";
  #queueMilliseconds = 0;
  #holders: readonly LiveBackend[] = [];
  #chosen = -1;
  #hashed = false;
  readonly #exclusions: Exclusion[] = [];
  readonly #figures: number[] = [];

  write({ request, at, policy, queueMilliseconds, holders, found }: Deciding): this {
    this.requestId = request.requestId;
    this.#at = at;
    // Each request has its own string for the same name, so keep the existing one.
    if (this.model !== request.model) this.model = request.model;
    this.#policy = policy;
    this.#priority = request.priority;
    this.#queueMilliseconds = queueMilliseconds;
    this.#holders = holders;
    this.#chosen = found.chosen;
    this.#hashed = found.hashed;
    const figures = this.#figures;
    for (let index = 0; index < holders.length; index += 1) {
      const first = figuresPerBackend * index;
      this.#exclusions[index] = found.exclusion[index] ?? null;
      figures[first] = (found.loaded[index] ?? 0) + 2 * (found.preferred[index] ?? 0);
      figures[first + 1] = found.load[index] ?? 0;
      figures[first + 2] = found.capacity[index] ?? 0;
      figures[first + 3] = found.second[index] ?? 0;
      figures[first + 4] = found.turn[index] ?? 0;
      figures[first + 5] = found.score[index] ?? 0;
    }
    return this;
  }

  read(): Decision {
    return {
      requestId: this.requestId,
      at: this.#at,
      model: this.model,
      policy: this.#policy,
      priority: this.#priority,
      chosen: this.#holders[this.#chosen]?.id ?? null,
      queueMilliseconds: this.#queueMilliseconds,
      candidates: this.#holders.map(({ id }, index) => this.#candidate(id, index)),
    };
  }

  #candidate(backend: BackendId, index: number): Candidate {
    const figures = this.#figures.slice(figuresPerBackend * index, figuresPerBackend * (index + 1));
    const [flags = 0, load = 0, capacity = 1, second = 0, turn = 0, score = 0] = figures;
    const excluded = this.#exclusions[index] ?? null;
    if (excluded !== null) return { backend, score: null, parts: {}, excluded };
    const parts = this.#policy === "round_robin" ? { turn: -turn } : this.#parts(flags, load, capacity, second);
    return { backend, score, parts, excluded: null };
  }

  #parts(flags: number, load: number, capacity: number, second: number): Record<string, number> {
    const whole = loadCost(load, capacity, second);
    const alone = loadCost(load, capacity, 0);
    return {
      ...(this.#policy === "model_affinity" ? { loaded: (flags & 1) === 1 ? loadedBonus : 0 } : {}),
      affinity: (flags & 2) === 2 ? affinityBonus : 0,
      load: -alone,
      [this.#hashed ? "conversation" : "latency"]: alone - whole,
    };
  }
}

/** Builds a decision without logging it. */
export function explained(deciding: Deciding): Decision {
  return new DecisionRecord().write(deciding).read();
}

/** The latest 1,000 decisions. */
export class DecisionLog {
  readonly #ring = new RingBuffer<DecisionRecord>(kept);

  add(deciding: Deciding): void {
    this.#ring.push((this.#ring.nextEvicted ?? new DecisionRecord()).write(deciding));
  }

  /** Newest first. */
  latest({ requestId, mayUse = () => true, limit = kept }: WantedDecisions): Decision[] {
    return this.#ring
      .items()
      .reverse()
      .filter((record) => (requestId === undefined || record.requestId === requestId) && mayUse(record.model))
      .slice(0, limit)
      .map((record) => record.read());
  }
}
