/** The latest decisions, to be explained. What isn't needed before somebody asks is worked out then. */
import { Ring } from "../../../common/series.ts";
import type { LiveBackend } from "../fleet/live-backend.ts";
import type { SchedulingPolicy } from "../settings.ts";
import type { BackendId, Candidate, Decision, Priority } from "../types.ts";
import type { Findings } from "./evaluate.ts";
import type { Exclusion } from "./exclusions.ts";
import { affinityBonus, loadCost, loadedBonus } from "./score.ts";

const kept = 1_000;

interface DecisionFacts {
  requestId: string;
  at: number;
  model: string;
  policy: SchedulingPolicy;
  priority: Priority;
  queueMilliseconds: number;
}

/** A decision with the figures that it was made by. */
export class RecordedDecision implements Decision {
  readonly requestId: string;
  readonly at: number;
  readonly model: string;
  readonly policy: SchedulingPolicy;
  readonly priority: Priority;
  readonly queueMilliseconds: number;
  readonly chosen: BackendId | null;
  readonly #holders: readonly LiveBackend[];
  readonly #hashed: boolean;
  readonly #exclusions: readonly Exclusion[];
  /** Six numbers for each backend. */
  readonly #figures: number[];

  constructor(facts: DecisionFacts, holders: readonly LiveBackend[], found: Findings) {
    this.requestId = facts.requestId;
    this.at = facts.at;
    this.model = facts.model;
    this.policy = facts.policy;
    this.priority = facts.priority;
    this.queueMilliseconds = facts.queueMilliseconds;
    this.chosen = holders[found.chosen]?.id ?? null;
    this.#holders = holders;
    this.#hashed = found.hashed;
    this.#exclusions = found.exclusion.slice(0, holders.length);
    const figures: number[] = [];
    for (let index = 0; index < holders.length; index += 1) {
      const flags = (found.loaded[index] ?? 0) + 2 * (found.preferred[index] ?? 0);
      figures.push(
        flags,
        found.load[index] ?? 0,
        found.capacity[index] ?? 0,
        found.second[index] ?? 0,
        found.turn[index] ?? 0,
        found.score[index] ?? 0,
      );
    }
    this.#figures = figures;
  }

  get candidates(): readonly Candidate[] {
    return this.#holders.map(({ id }, index) => this.#candidate(id, index));
  }

  #candidate(backend: BackendId, index: number): Candidate {
    const [flags = 0, load = 0, capacity = 1, second = 0, turn = 0, score = 0] = this.#figures.slice(6 * index);
    const excluded = this.#exclusions[index] ?? null;
    if (excluded !== null) return { backend, score: null, parts: {}, excluded };
    const parts = this.policy === "round_robin" ? { turn: -turn } : this.#parts(flags, load, capacity, second);
    return { backend, score, parts, excluded: null };
  }

  #parts(flags: number, load: number, capacity: number, second: number): Record<string, number> {
    const whole = loadCost(load, capacity, second);
    const alone = loadCost(load, capacity, 0);
    return {
      ...(this.policy === "model_affinity" ? { loaded: (flags & 1) === 1 ? loadedBonus : 0 } : {}),
      affinity: (flags & 2) === 2 ? affinityBonus : 0,
      load: -alone,
      [this.#hashed ? "conversation" : "latency"]: alone - whole,
    };
  }
}

/** The latest 1,000 decisions. */
export class DecisionLog {
  readonly #ring = new Ring<Decision>(kept);

  add(decision: Decision): void {
    this.#ring.push(decision);
  }

  /** Newest first; those of one request where its id is given. */
  latest(requestId?: string): Decision[] {
    const all = this.#ring.items().reverse();
    return requestId === undefined ? all : all.filter((decision) => decision.requestId === requestId);
  }
}
