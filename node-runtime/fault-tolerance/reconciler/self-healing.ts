/** The reconciler inside the node: it repairs the node's components, and learns which actions help. */
import { raceAbort } from "../../common/race-abort.ts";
import type { HealingEvent } from "../../metrics/healing-meter.ts";
import { HealingOutcomes } from "../learning.ts";
import type { SignalName, FaultToleranceContext } from "../types.ts";
import type { Detection } from "../detection/detection.ts";
import type { Reporter } from "../reports.ts";
import { findBetterPeer, listProblems } from "./plan/peers.ts";
import { acquireDisruption, type DisruptionGuardOptions } from "./guards.ts";
import { findCandidates, planHealing, type TargetHistory, rejectionDetails } from "./plan/healing.ts";
import { type ActionOutcome, type AdmittedAction, Reconciler, RefusedError, type Step } from "./reconciler.ts";
import { healthScore, type FactsReader } from "./state/health-facts.ts";
import type { Candidate, HealingResult, HealthFacts, HealthScore, RejectionReason } from "./types.ts";
import { type ActionName, getActionKind } from "./actions/table.ts";

interface SelfHealingOptions extends DisruptionGuardOptions, Pick<FaultToleranceContext, "meter" | "now" | "elapsed"> {
  readonly facts: Pick<FactsReader, "read" | "awaitPeers">;
  readonly execute: (step: Step<ActionName>, signal: AbortSignal) => Promise<string>;
  readonly reporter: Pick<Reporter, "healingRefused" | "healingResult">;
  readonly detection: Pick<Detection, "averted">;
}

interface NodeState {
  readonly facts: HealthFacts;
  readonly health: HealthScore;
}

/** A candidate, with the signals whose predictions caused it. */
type HealingAction = Candidate & { readonly signals: readonly SignalName[] };

/** The targets whose supervisors restart them after a crash, and report that to the meter. */
const supervised: Readonly<Partial<Record<string, ActionName>>> = { etcd: "restart-etcd", p2p: "restart-p2p" };

const keptResults = 20;

export class SelfHealing extends Reconciler<NodeState, HealingAction> {
  readonly outcomes = new HealingOutcomes();
  readonly #options: SelfHealingOptions;
  readonly #history = new Map<string, TargetHistory>();
  readonly #refusals = new Map<RejectionReason, number>();
  /** `<action> <reason>` of each ongoing rejection, so that it is logged only once. */
  #logged = new Set<string>();
  /** When a supervisor began to restart each target. */
  readonly #restartingSince = new Map<string, number>();
  #results: HealingResult[] = [];
  #health: HealthScore | null = null;
  #problems: readonly string[] = [];
  #lowest: number | null = null;
  #attempt: Promise<unknown> | undefined;
  #stop = new AbortController();
  #unsubscribe: (() => void) | undefined;

  constructor(options: SelfHealingOptions) {
    super(options.now);
    this.#options = options;
  }

  /** Null before the first round, and while self-healing is off. */
  get health(): HealthScore | null {
    return this.#health;
  }

  get problems(): readonly string[] {
    return this.#problems;
  }

  /** The latest attempts, newest first. */
  get results(): readonly HealingResult[] {
    return this.#results;
  }

  get refusals(): ReadonlyMap<RejectionReason, number> {
    return this.#refusals;
  }

  /** The lowest score since the previous call; null if there was no round. */
  takeLowest(): number | null {
    const lowest = this.#lowest;
    this.#lowest = this.#health?.score ?? null;
    return lowest;
  }

  /** Starts to count restarts by supervisors as healing attempts. Idempotent. */
  start(): void {
    this.#unsubscribe ??= this.#options.meter.subscribe((event) => {
      this.#recordRestart(event);
    });
  }

  /** Checks the node's health once. An action continues in the background. */
  async round(signal: AbortSignal): Promise<void> {
    const { outcome } = await this.reconcile({ dryRun: false, signal });
    this.#attempt = outcome ?? this.#attempt;
  }

  /** Cancels the running action, and resets everything except the learned outcomes. */
  async stop(): Promise<void> {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    this.#stop.abort();
    await this.#attempt;
    this.#stop = new AbortController();
    for (const state of [this.#history, this.#logged, this.#refusals, this.#restartingSince]) state.clear();
    this.#results = [];
    this.#health = null;
    this.#problems = [];
    this.#lowest = null;
  }

  protected async observe(signal: AbortSignal | undefined): Promise<NodeState> {
    const facts = await this.#options.facts.read();
    const health = healthScore(facts);
    if (signal?.aborted !== true) {
      this.#health = health;
      this.#problems = listProblems(facts, health, this.#options.settings().healing.threshold);
      this.#lowest = Math.min(this.#lowest ?? 1, health.score);
    }
    return { facts, health };
  }

  protected plan({ facts, health }: NodeState): HealingAction | undefined {
    const { healing, recoveryTimeout, retries } = this.#options.settings();
    const { attempt, refused } = planHealing({
      candidates: findCandidates(facts, health, healing),
      settings: { ...healing, attempts: Math.max(1, retries.foreground.retries), recoveryTimeout },
      history: this.#history,
      rate: (action) => (healing.learning ? this.outcomes.rate(action) : 0.5),
      now: this.#options.elapsed(),
    });
    for (const { candidate, reason } of refused) this.#recordRejection(candidate, reason, rejectionDetails[reason]);
    const ongoing = [...this.#logged].filter((key) => attempt !== null && key.startsWith(`${attempt.action} `));
    this.#logged = new Set([...ongoing, ...refused.map(({ candidate, reason }) => `${candidate.action} ${reason}`)]);
    if (attempt === null) return undefined;
    const causes = facts.predictions.filter(
      ({ reason }) => attempt.cause === "prediction" && reason === attempt.reason,
    );
    return { ...attempt, signals: causes.map(({ signal }) => signal) };
  }

  protected async admit(candidate: Candidate): Promise<AdmittedAction> {
    const { settings, meter, execute } = this.#options;
    const { target, disruptive } = getActionKind(candidate.action);
    const stop = this.#stop.signal;
    const successor = target === "leadership" ? await this.#chooseSuccessor(stop) : undefined;
    const signal = AbortSignal.any([stop, AbortSignal.timeout(settings().recoveryTimeout)]);
    const release = disruptive
      ? await acquireDisruption(this.#options, candidate, signal).catch((error: unknown) => {
          throw error instanceof RefusedError ? error : new RefusedError("quorum", (error as Error).message);
        })
      : undefined;
    const run = async (): Promise<string> => {
      const record = target in supervised ? undefined : meter.track(target);
      record?.recordFailure();
      record?.recordStart();
      const detail = await raceAbort(execute({ ...candidate, successor }, signal), signal).catch((error: unknown) => {
        if (stop.aborted) throw new Error("the node is stopping, or self-healing was switched off");
        throw signal.aborted ? new Error("it took longer than fault_tolerance.recovery_timeout") : error;
      });
      record?.recordServing();
      return detail;
    };
    return { run, release };
  }

  async #chooseSuccessor(stop: AbortSignal): Promise<string> {
    const own = this.#problems;
    const successor = findBetterPeer(own, await this.#options.facts.awaitPeers(stop));
    if (successor === undefined || stop.aborted) throw new RefusedError("cooldown", "no other member is doing better");
    return successor;
  }

  protected record(candidate: HealingAction, outcome: ActionOutcome): void {
    if (outcome.status === "refused") {
      this.#recordRejection(candidate, outcome.reason, outcome.detail);
      return;
    }
    const { action, reason, signals } = candidate;
    const { status, detail, milliseconds } = outcome;
    this.#report(action, { reason, outcome: status, detail, milliseconds });
    if (this.#stop.signal.aborted) return;
    const { settings, elapsed, detection } = this.#options;
    const { target } = getActionKind(action);
    const failures = status === "succeeded" ? 0 : (this.#history.get(target)?.failures ?? 0) + 1;
    this.#history.set(target, { endedAt: elapsed(), failures });
    if (settings().healing.learning) this.outcomes.record(action, status === "succeeded");
    if (status === "succeeded") for (const signal of signals) detection.averted(signal);
  }

  #recordRejection({ action, reason: because }: Candidate, reason: RejectionReason, detail: string): void {
    this.#options.reporter.healingRefused(reason);
    this.#refusals.set(reason, (this.#refusals.get(reason) ?? 0) + 1);
    if (this.#logged.has(`${action} ${reason}`)) return;
    this.#logged.add(`${action} ${reason}`);
    this.#options.log.info({ action, because, reason }, `Healing attempt skipped: ${detail}`);
  }

  #recordRestart(event: HealingEvent): void {
    const action = supervised[event.target];
    // A restart that self-healing requested is recorded when its action ends.
    if (action === undefined || action === this.running?.action.action) return;
    const reason = `${event.target} exited`;
    const since = this.#restartingSince.get(event.target);
    if (event.kind === "success") {
      this.#restartingSince.delete(event.target);
      const milliseconds = Math.round(event.seconds * 1_000);
      this.#report(action, { reason, outcome: "succeeded", detail: "its supervisor restarted it", milliseconds });
      return;
    }
    this.#restartingSince.set(event.target, performance.now());
    if (since === undefined) return;
    const milliseconds = Math.round(performance.now() - since);
    this.#report(action, {
      reason,
      outcome: "failed",
      detail: "it exited again before it became healthy",
      milliseconds,
    });
  }

  #report(action: ActionName, fields: Pick<HealingResult, "reason" | "outcome" | "detail" | "milliseconds">): void {
    const { target, strategy } = getActionKind(action);
    const result = { at: this.#options.now(), action, target, strategy, ...fields };
    this.#results = [result, ...this.#results].slice(0, keptResults);
    this.#options.reporter.healingResult(result);
  }
}
