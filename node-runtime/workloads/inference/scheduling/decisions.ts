/**
 * Keeps the latest decisions for `explain`. Records are reused, and expanded only on request. Objects that survive a
 * thousand requests would reach the old generation, which only a full, blocking GC frees.
 */
import { RingBuffer } from "../../../common/series.ts";
import type { Decision } from "../routes.ts";
import type { LiveBackend } from "../fleet/live-backend.ts";
import type { SchedulingPolicy } from "../settings.ts";
import type { PlacementRequest, Priority } from "../types.ts";
import type { Evaluation } from "./evaluate.ts";
import type { Exclusion } from "./exclusions.ts";
import { affinityBonus, loadCost, loadedBonus } from "./score.ts";

const maxDecisions = 1_000;
const valuesPerBackend = 6;

/** Omitted fields match every decision. */
export interface DecisionFilter {
  requestId?: string | undefined;
  mayUse?: (model: string) => boolean;
  limit?: number;
}

export interface DecisionInput {
  request: Pick<PlacementRequest, "requestId" | "model" | "priority">;
  at: number;
  policy: SchedulingPolicy;
  queueMilliseconds: number;
  holders: readonly LiveBackend[];
  evaluation: Evaluation;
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
  readonly #values: number[] = [];

  write({ request, at, policy, queueMilliseconds, holders, evaluation }: DecisionInput): this {
    this.requestId = request.requestId;
    this.#at = at;
    // Each request has its own string for the same name, so keep the existing one.
    if (this.model !== request.model) this.model = request.model;
    this.#policy = policy;
    this.#priority = request.priority;
    this.#queueMilliseconds = queueMilliseconds;
    this.#holders = holders;
    this.#chosen = evaluation.chosen;
    this.#hashed = evaluation.hashed;
    const values = this.#values;
    for (let index = 0; index < holders.length; index += 1) {
      const first = valuesPerBackend * index;
      this.#exclusions[index] = evaluation.exclusion[index] ?? null;
      values[first] = (evaluation.loaded[index] ?? 0) + 2 * (evaluation.preferred[index] ?? 0);
      values[first + 1] = evaluation.load[index] ?? 0;
      values[first + 2] = evaluation.capacity[index] ?? 0;
      values[first + 3] = evaluation.tiebreaker[index] ?? 0;
      values[first + 4] = evaluation.turn[index] ?? 0;
      values[first + 5] = evaluation.score[index] ?? 0;
    }
    return this;
  }

  read(): Decision {
    return {
      request_id: this.requestId === "" ? null : this.requestId,
      at: new Date(this.#at).toISOString(),
      model: this.model,
      policy: this.#policy,
      priority: this.#priority,
      chosen: this.#holders[this.#chosen]?.id ?? null,
      queue_ms: this.#queueMilliseconds,
      candidates: this.#holders.map((backend, index) => this.#candidate(backend, index)),
    };
  }

  #candidate({ id: backend, tier }: LiveBackend, index: number): Decision["candidates"][number] {
    const values = this.#values.slice(valuesPerBackend * index, valuesPerBackend * (index + 1));
    const [flags = 0, load = 0, capacity = 1, tiebreaker = 0, turn = 0, score = 0] = values;
    const excluded = this.#exclusions[index] ?? null;
    if (excluded !== null) return { backend, tier, score: null, parts: {}, excluded };
    const parts =
      this.#policy === "round_robin" ? { turn: -turn } : this.#scoreParts(flags, load, capacity, tiebreaker);
    return { backend, tier, score, parts, excluded: null };
  }

  #scoreParts(flags: number, load: number, capacity: number, tiebreaker: number): Record<string, number> {
    const totalCost = loadCost(load, capacity, tiebreaker);
    const baseCost = loadCost(load, capacity, 0);
    return {
      ...(this.#policy === "model_affinity" ? { loaded: (flags & 1) === 1 ? loadedBonus : 0 } : {}),
      affinity: (flags & 2) === 2 ? affinityBonus : 0,
      load: -baseCost,
      [this.#hashed ? "conversation" : "latency"]: baseCost - totalCost,
    };
  }
}

/** Builds a decision without logging it. */
export function explainDecision(input: DecisionInput): Decision {
  return new DecisionRecord().write(input).read();
}

export class DecisionLog {
  readonly #ring = new RingBuffer<DecisionRecord>(maxDecisions);

  add(input: DecisionInput): void {
    this.#ring.push((this.#ring.nextEvicted ?? new DecisionRecord()).write(input));
  }

  /** Newest first. */
  latest({ requestId, mayUse = () => true, limit = maxDecisions }: DecisionFilter): Decision[] {
    return this.#ring
      .items()
      .reverse()
      .filter((record) => (requestId === undefined || record.requestId === requestId) && mayUse(record.model))
      .slice(0, limit)
      .map((record) => record.read());
  }
}
