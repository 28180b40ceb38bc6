/**
 * Does what the plan chose: with the cluster's budget where it disrupts, within recovery_timeout, counted and written
 * down.
 */
import type { Logger } from "pino";
import {
  type BudgetStore,
  type DisruptionBudget,
  type DisruptionHold,
  quorumPermits,
} from "../../cluster/disruption-budget.ts";
import type { RollCall } from "../../cluster/membership/roll-call.ts";
import type { HealingMeter, HealingSign } from "../../metrics/healing-meter.ts";
import type { Deed } from "./actions/remediation-actions.ts";
import { getActionKind, type ActionName, type Candidate, type HealingResult, type RefusalReason } from "./types.ts";

interface HealerOptions {
  readonly nodeId: string;
  readonly run: Deed;
  readonly budget: DisruptionBudget;
  /** Asks all members. @throws where nobody can be asked */
  readonly rollCall: () => Promise<RollCall>;
  /** Where the budget's key can be written now; by way of others where the own engine is silent. */
  readonly budgetStore: () => { store: BudgetStore; close: () => void } | undefined;
  readonly meter: HealingMeter;
  readonly log: Pick<Logger, "info" | "warn">;
  readonly onRefused: (candidate: Candidate, reason: RefusalReason, detail: string) => void;
  /** Told of every attempt that was made. */
  readonly onResult: (result: HealingResult) => void;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

interface HealerLimits {
  readonly recoveryTimeout: number;
  readonly healingInterval: number;
}

/** Targets whose supervisors tell the meter themselves. */
const supervised: ReadonlySet<string> = new Set(["etcd", "p2p"]);

/** The attempt was not made. */
class RefusedError extends Error {
  override readonly name = "RefusedError";
  readonly reason: RefusalReason;

  constructor(reason: RefusalReason, detail: string) {
    super(detail);
    this.reason = reason;
  }
}

export class Healer {
  readonly #options: HealerOptions;
  #running: { readonly candidate: Candidate; readonly since: number } | null = null;

  constructor(options: HealerOptions) {
    this.#options = options;
  }

  /** What is being done now. */
  get running(): { readonly candidate: Candidate; readonly since: number } | null {
    return this.#running;
  }

  /** Resolves when the attempt is over; never rejects. @returns undefined where it was refused, or one is under way */
  async attempt(candidate: Candidate, limits: HealerLimits, stop: AbortSignal): Promise<HealingResult | undefined> {
    if (this.#running !== null) return undefined;
    this.#running = { candidate, since: this.#options.now() };
    try {
      return await this.#attempt(candidate, limits, stop);
    } finally {
      this.#running = null;
    }
  }

  async #attempt(candidate: Candidate, limits: HealerLimits, stop: AbortSignal): Promise<HealingResult | undefined> {
    const { meter, onRefused, onResult, now } = this.#options;
    const { target, strategy, disruptive } = getActionKind(candidate.action);
    const signal = AbortSignal.any([stop, AbortSignal.timeout(limits.recoveryTimeout)]);
    let hold: { release: () => Promise<void> } | undefined;
    try {
      if (disruptive) hold = await this.#acquire(candidate, limits, signal);
    } catch (error) {
      const reason = error instanceof RefusedError ? error.reason : "quorum";
      onRefused(candidate, reason, error instanceof Error ? error.message : String(error));
      return undefined;
    }
    const record = supervised.has(target) ? undefined : meter.of(target);
    const begin = performance.now();
    const result = (outcome: "succeeded" | "failed", detail: string): HealingResult => ({
      ...{ at: now(), action: candidate.action, target, strategy, outcome, detail },
      reason: candidate.reason,
      milliseconds: Math.round(performance.now() - begin),
    });
    let ended: HealingResult;
    try {
      record?.failed();
      record?.started();
      const detail = await orAborted(this.#options.run(candidate, signal), signal);
      record?.serves();
      ended = result("succeeded", detail);
    } catch (error) {
      ended = result("failed", reasonOf(error, signal, stop));
    }
    await hold?.release();
    onResult(ended);
    return ended;
  }

  /** @throws RefusedError; whatever the store throws, where there is no majority to decide */
  async #acquire(
    candidate: Candidate,
    { recoveryTimeout, healingInterval }: HealerLimits,
    signal: AbortSignal,
  ): Promise<{ release: () => Promise<void> } | undefined> {
    const { budget, rollCall, budgetStore } = this.#options;
    const { target } = getActionKind(candidate.action);
    const call = await orAborted(rollCall(), signal);
    this.#requireTrouble(candidate, call);
    // Nobody else could be disrupted at the same time, and nobody could decide on it either.
    if (this.#isAlone(call)) return undefined;
    this.#requireQuorum(candidate, call);
    const place = budgetStore();
    if (place === undefined) throw new RefusedError("quorum", "no other member can be reached to decide on it");
    let hold: DisruptionHold | undefined;
    try {
      const acquired = await budget.acquire(place.store, {
        target,
        holdMilliseconds: recoveryTimeout,
        restMilliseconds: healingInterval,
      });
      if (!acquired.granted) {
        const { state = "held", node = "another node", target: other = "another part" } = acquired.holder ?? {};
        throw new RefusedError("budget", `${node} ${state === "held" ? "disrupts" : "has just disrupted"} ${other}`);
      }
      ({ hold } = acquired);
      // Somebody may have failed since; from here on nobody else disrupts.
      const latest = await orAborted(rollCall(), signal);
      this.#requireTrouble(candidate, latest);
      this.#requireQuorum(candidate, latest);
      if (!(await hold.holds())) throw new RefusedError("budget", "the budget was lost before it could be used");
    } catch (error) {
      await hold?.release().catch(() => undefined);
      place.close();
      throw error;
    }
    return { release: () => this.#release(hold, place.close) };
  }

  async #release(hold: DisruptionHold, close: () => void): Promise<void> {
    try {
      await hold.release();
    } catch (error) {
      this.#options.log.warn({ err: error }, "the disruption budget can't be given back; it comes free by itself");
    } finally {
      close();
    }
  }

  /** What kept all members from answering is over for all at once: then there is nothing left to restart. */
  #requireTrouble({ action }: Candidate, { reports }: RollCall): void {
    const own = reports.find(({ member }) => member.nodeId === this.#options.nodeId);
    if (action === "restart-etcd" && own?.reachable === true) {
      throw new RefusedError("cooldown", "its etcd answers again");
    }
  }

  #requireQuorum({ action, cause }: Candidate, call: RollCall): void {
    // The only voter can never be spared, and copying the little that is in use is a short pause.
    if (cause === "hollow" && call.quorum.voters === 1) return;
    const nodeId = getActionKind(action).costs === "member" ? this.#options.nodeId : null;
    const permit = quorumPermits(call, nodeId);
    if (!permit.permitted) throw new RefusedError("quorum", permit.reason);
  }

  /** The only voter, and not well: nothing is lost by disrupting it. */
  #isAlone({ reports }: RollCall): boolean {
    const voters = reports.filter(({ member }) => !member.learner);
    return voters.length === 1 && voters[0]?.member.nodeId === this.#options.nodeId && !voters[0].healthy;
  }
}

/** Some work can't be called off; then nobody waits for it any more. */
async function orAborted<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result> {
  const { promise, reject } = Promise.withResolvers<never>();
  const abort = (): void => {
    reject(signal.reason as Error);
  };
  signal.addEventListener("abort", abort, { once: true });
  try {
    signal.throwIfAborted();
    return await Promise.race([work, promise]);
  } finally {
    signal.removeEventListener("abort", abort);
  }
}

function reasonOf(error: unknown, signal: AbortSignal, stop: AbortSignal): string {
  if (stop.aborted) return "the node stops, or self-healing was switched off";
  if (signal.aborted) return "it took longer than fault_tolerance.recovery_timeout";
  return error instanceof Error ? error.message : String(error);
}

interface SupervisedHealingOptions {
  readonly meter: HealingMeter;
  readonly healer: Pick<Healer, "running">;
  readonly onResult: (result: HealingResult) => void;
  readonly now: () => number;
}

/** What a supervisor does to its part. */
const actions: Readonly<Partial<Record<string, ActionName>>> = { etcd: "restart-etcd", p2p: "restart-p2p" };

/** Parts that their own supervisors start again: that counts as healing too. */
export class SupervisedHealing {
  readonly #options: SupervisedHealingOptions;
  readonly #begun = new Map<string, number>();
  #unsubscribe: (() => void) | undefined;

  constructor(options: SupervisedHealingOptions) {
    this.#options = options;
  }

  set(on: boolean): void {
    if (on === (this.#unsubscribe !== undefined)) return;
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    this.#begun.clear();
    if (!on) return;
    this.#unsubscribe = this.#options.meter.subscribe((sign) => {
      this.#take(sign);
    });
  }

  #take(sign: HealingSign): void {
    const { healer, onResult, now } = this.#options;
    const action = actions[sign.target];
    // What self-healing does itself it tells itself.
    const running = healer.running?.candidate.action;
    if (action === undefined || (running !== undefined && getActionKind(running).target === sign.target)) return;
    const begun = this.#begun.get(sign.target);
    const { target, strategy } = getActionKind(action);
    const result = { at: now(), action, target, strategy, reason: `${sign.target} had ended` } as const;
    if (sign.kind === "success") {
      this.#begun.delete(sign.target);
      const milliseconds = Math.round(sign.seconds * 1_000);
      onResult({ ...result, outcome: "succeeded", detail: "its supervisor started it again", milliseconds });
      return;
    }
    if (begun !== undefined) {
      const detail = "it ended again before it was well";
      onResult({ ...result, outcome: "failed", detail, milliseconds: Math.round(performance.now() - begun) });
    }
    this.#begun.set(sign.target, performance.now());
  }
}
