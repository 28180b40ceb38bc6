/**
 * The control loop of all automatic repair: observe, plan, pass the guards, act, record. Self-healing runs it inside the node.
 * `recover` runs it outside, because it must also work while the node is down.
 */
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { RejectionReason } from "./types.ts";

/** What a planner selects: an action of `actions/table.ts`, and the reason for it. */
export interface Step<Action> {
  readonly action: Action;
  /** One sentence. */
  readonly reason: string;
  /** The member that is to become the leader. */
  readonly successor?: string | undefined;
}

/** A guard rejected an action before it changed anything. */
export class RefusedError extends Error {
  override readonly name = "RefusedError";
  readonly reason: RejectionReason;

  constructor(reason: RejectionReason, detail: string) {
    super(detail);
    this.reason = reason;
  }
}

export type ActionOutcome =
  | { readonly status: "succeeded" | "failed"; readonly detail: string; readonly milliseconds: number }
  | { readonly status: "refused"; readonly detail: string; readonly reason: RejectionReason };

/** An action that has passed the guards. */
export interface AdmittedAction {
  /** @returns a description of the effect */
  run: () => Promise<string>;
  /** Releases what the guards acquired. Never rejects. */
  release?: (() => Promise<void>) | undefined;
}

export abstract class Reconciler<State, Action> {
  readonly #now: () => number;
  #running: { readonly action: Action; readonly since: number } | null = null;

  /** @param now milliseconds since the epoch */
  constructor(now: () => number) {
    this.#now = now;
  }

  protected abstract observe(signal: AbortSignal | undefined): Promise<State>;
  /** Selects at most one action, so that its effect is observed before the next one starts. */
  protected abstract plan(state: State): Action | undefined;
  /**
   * Applies the guards that need I/O.
   * @throws RefusedError
   */
  protected abstract admit(action: Action): Promise<AdmittedAction>;
  protected abstract record(action: Action, outcome: ActionOutcome): Promise<void> | void;

  get running(): { readonly action: Action; readonly since: number } | null {
    return this.#running;
  }

  /**
   * Observes once and starts the planned action, without waiting for it. Nothing starts in a dry run, after the signal has
   * aborted, or while another action runs.
   */
  protected async reconcile(options: {
    dryRun: boolean;
    signal: AbortSignal | undefined;
  }): Promise<{ state: State; outcome: Promise<ActionOutcome> | undefined }> {
    const state = await this.observe(options.signal);
    const skip = options.dryRun || options.signal?.aborted === true || this.#running !== null;
    const action = skip ? undefined : this.plan(state);
    return { state, outcome: action === undefined ? undefined : this.#apply(action) };
  }

  async #apply(action: Action): Promise<ActionOutcome> {
    this.#running = { action, since: this.#now() };
    try {
      const outcome = await this.admit(action).then(execute, (error: unknown): ActionOutcome => {
        if (!(error instanceof RefusedError)) throw error;
        return { status: "refused", reason: error.reason, detail: error.message };
      });
      await this.record(action, outcome);
      return outcome;
    } finally {
      this.#running = null;
    }
  }
}

async function execute({ run, release }: AdmittedAction): Promise<ActionOutcome> {
  const startedAt = performance.now();
  const elapsed = (): number => Math.round(performance.now() - startedAt);
  try {
    return { status: "succeeded", detail: await run(), milliseconds: elapsed() };
  } catch (error) {
    return {
      status: "failed",
      detail: getErrorMessage(error),
      milliseconds: elapsed(),
    };
  } finally {
    await release?.();
  }
}
