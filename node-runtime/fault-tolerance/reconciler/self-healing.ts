/** Self-healing: looks, judges, chooses, does one thing at a time, and learns from what came of it. */
import type { Logger } from "pino";
import { type BudgetStore, DisruptionBudget } from "../../cluster/disruption-budget.ts";
import type { Detection } from "../detection/detection.ts";
import { Outcomes } from "../learning.ts";
import type { FaultToleranceSettings } from "../settings.ts";
import type { FaultToleranceSources, SignalName } from "../types.ts";
import { Deeds } from "./actions/remediation-actions.ts";
import { FactsReader, healthScore } from "./state/health-facts.ts";
import { Healer, SupervisedHealing } from "./guards.ts";
import {
  getActionKind,
  type Candidate,
  type HealingResult,
  type HealthFacts,
  type HealthScore,
  type PlanRefusal,
  type RefusalReason,
} from "./types.ts";
import { candidatesFor, planHealing, type TargetHistory } from "./plan/healing.ts";

interface HealingOptions {
  readonly facts: { read: () => Promise<HealthFacts> };
  readonly healer: Pick<Healer, "attempt" | "running">;
  readonly settings: () => FaultToleranceSettings;
  readonly onRefused: (reason: RefusalReason) => void;
  /** Something was done about signals: what was predicted of them won't be judged. */
  readonly averted: (signal: SignalName) => void;
  readonly log: Pick<Logger, "info">;
  /** Milliseconds of a clock that is never set back. */
  readonly elapsed: () => number;
}

/** Why the plan leaves an attempt out. */
const limits: Readonly<Record<PlanRefusal, string>> = {
  "switched-off": "its strategy is off in fault_tolerance.self_healing",
  cooldown: "the latest attempt was less than fault_tolerance.self_healing.healing_interval ago",
  attempts: "attempts failed, or helped only for a while: none for fault_tolerance.recovery_timeout after the latest",
};

/** Results that the endpoint shows. */
const shownResults = 20;

export class Healing {
  readonly outcomes = new Outcomes();
  readonly #options: HealingOptions;
  readonly #history = new Map<string, TargetHistory>();
  /** Refusals that were logged, by action and reason: said once, not at every look. */
  #saidRefused = new Set<string>();
  readonly #refused = new Map<RefusalReason, number>();
  #results: HealingResult[] = [];
  #health: HealthScore | null = null;
  #lowest: number | null = null;
  #attempting: Promise<void> | undefined;
  #stop = new AbortController();

  constructor(options: HealingOptions) {
    this.#options = options;
  }

  /** Null before the first look, and while it is off. */
  get health(): HealthScore | null {
    return this.#health;
  }

  /** The latest attempts, the newest first. */
  get results(): readonly HealingResult[] {
    return this.#results;
  }

  get refusals(): ReadonlyMap<RefusalReason, number> {
    return this.#refused;
  }

  /** The lowest score since this was asked before; null where nobody looked. */
  takeLowest(): number | null {
    const lowest = this.#lowest;
    this.#lowest = this.#health?.score ?? null;
    return lowest;
  }

  /** One look, and where it is due one attempt, which goes on by itself. */
  async round(signal: AbortSignal): Promise<void> {
    const { facts: reader, settings, healer } = this.#options;
    const facts = await reader.read();
    if (signal.aborted) return;
    const health = healthScore(facts);
    this.#health = health;
    this.#lowest = Math.min(this.#lowest ?? 1, health.score);
    if (healer.running !== null) return;
    const { healing, recoveryTimeout, retries } = settings();
    const plan = planHealing({
      candidates: candidatesFor(facts, health, healing),
      settings: {
        interval: healing.interval,
        attempts: Math.max(1, retries.foreground.retries),
        recoveryTimeout,
        strategies: healing.strategies,
      },
      history: this.#history,
      rate: (action) => (healing.learning ? this.outcomes.rate(action) : 0.5),
      now: this.#options.elapsed(),
    });
    const saidBefore = this.#saidRefused;
    this.#saidRefused = new Set();
    for (const { candidate, reason } of plan.refused) this.refused(candidate, reason, limits[reason], saidBefore);
    if (plan.attempt === null) return;
    this.#attempting = this.#attempt(plan.attempt, facts, saidBefore);
  }

  /** The budget or the quorum forbade what was chosen, or the plan did. */
  refused(candidate: Candidate, reason: RefusalReason, detail: string, saidBefore = this.#saidRefused): void {
    this.#options.onRefused(reason);
    this.#refused.set(reason, (this.#refused.get(reason) ?? 0) + 1);
    const key = `${candidate.action} ${reason}`;
    const said = saidBefore.has(key);
    this.#saidRefused.add(key);
    if (said) return;
    const fields = { action: candidate.action, because: candidate.reason, reason };
    this.#options.log.info(fields, `Healing attempt not made: ${detail}`);
  }

  /** A supervisor has healed a part by itself. */
  note(result: HealingResult): void {
    this.#results = [result, ...this.#results].slice(0, shownResults);
  }

  /** Resolves when no attempt is under way; keeps nothing but what was learned. */
  async end(): Promise<void> {
    this.#stop.abort();
    await this.#attempting;
    this.#stop = new AbortController();
    this.#history.clear();
    this.#saidRefused.clear();
    this.#refused.clear();
    this.#results = [];
    this.#health = null;
    this.#lowest = null;
  }

  async #attempt(candidate: Candidate, facts: HealthFacts, saidBefore: Set<string>): Promise<void> {
    const { healer, settings, averted, elapsed } = this.#options;
    const { healing, recoveryTimeout } = settings();
    for (const key of saidBefore) if (key.startsWith(`${candidate.action} `)) this.#saidRefused.add(key);
    const limits = { recoveryTimeout, healingInterval: healing.interval };
    const result = await healer.attempt(candidate, limits, this.#stop.signal);
    if (result === undefined || this.#stop.signal.aborted) return;
    const { target } = getActionKind(candidate.action);
    const succeeded = result.outcome === "succeeded";
    const failures = succeeded ? 0 : (this.#history.get(target)?.failures ?? 0) + 1;
    this.#history.set(target, { endedAt: elapsed(), failures });
    if (healing.learning) this.outcomes.note(candidate.action, succeeded);
    if (succeeded && candidate.cause === "prediction") {
      for (const { signal } of facts.predictions.filter(({ reason }) => reason === candidate.reason)) averted(signal);
    }
    this.note(result);
  }
}

export interface HealingParts {
  readonly budget: DisruptionBudget;
  readonly healer: Healer;
  readonly healing: Healing;
  readonly supervised: SupervisedHealing;
}

interface HealingWays {
  readonly detection: () => Detection;
  readonly settings: () => FaultToleranceSettings;
  readonly log: Logger;
  readonly onRefused: (reason: RefusalReason) => void;
  /** Told of every attempt, also those of supervisors. */
  readonly onResult: (result: HealingResult) => void;
}

/** Makes the parts of self-healing and joins them. */
export function makeHealing(sources: FaultToleranceSources, ways: HealingWays): HealingParts {
  const { nodeId, store, cluster, engine, engines, p2p, loop, meter, now, restartP2p } = sources;
  const { detection, settings, log, onRefused, onResult } = ways;
  const care = () => engine()?.care;
  const deeds = new Deeds({ store, cluster, engines, care, p2p: { restart: restartP2p } });
  const budget = new DisruptionBudget({ nodeId, now });
  const healer = new Healer({
    ...{ nodeId, run: deeds.run, budget, meter, log, now, onResult },
    rollCall: () => cluster()?.rollCall() ?? Promise.reject(new Error("the node has not joined its cluster yet")),
    budgetStore: () => budgetStore(sources),
    onRefused: (candidate, reason, detail) => {
      healing.refused(candidate, reason, detail);
    },
  });
  const healing = new Healing({
    facts: new FactsReader({
      ...{ nodeId, store, care, p2p, loop, now, engines },
      call: () => engine()?.cluster?.latestCall,
      cluster: () => engine()?.cluster,
      samples: () => detection().collector.samples(),
      detection: () => detection().view(),
    }),
    ...{ healer, settings, onRefused, log },
    averted: (signal) => {
      detection().averted(signal);
    },
    elapsed: () => performance.now(),
  });
  const supervised = new SupervisedHealing({
    ...{ meter, healer, now },
    onResult: (result) => {
      healing.note(result);
      onResult(result);
    },
  });
  return { budget, healer, healing, supervised };
}

/** A node whose own etcd is silent decides by way of the other members. */
function budgetStore({ engine, store }: FaultToleranceSources): { store: BudgetStore; close: () => void } | undefined {
  const care = engine()?.care;
  if (care?.look().state === "silent") return care.elsewhere();
  const opened = store();
  return opened === undefined ? undefined : { store: opened, close: () => undefined };
}
