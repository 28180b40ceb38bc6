/** The claims of one round: picks tasks from the ready queue, reads them, and claims them. */
import type { TaskContext } from "../context.ts";
import { getTaskIdFromKey } from "../layout.ts";
import type { StoredTask } from "../task-codec.ts";
import type { TaskState } from "../task.ts";
import { claim, deadLetter, passDeadline, type Transition } from "../transitions.ts";
import type { QueueState } from "./queue-state.ts";
import type { ReadyTask } from "./ready-queue.ts";

/** Who claims, and what. */
export interface Claimant {
  readonly workerId: string;
  /** Empty means all types. */
  readonly types: readonly string[];
  /** Default: `tasks.heartbeat_timeout`. */
  readonly lease?: number | undefined;
}

/** What one request gets in the round. */
export interface Assignment {
  readonly tasks: readonly ReadyTask[];
  /** Whether it may get more in the next round. */
  mayGetMore: boolean;
}

/** Each is read with its payload. */
const tasksPerRound = 256;

export class ClaimRound {
  /** The types whose rate limit has held back a task, and when their windows end. */
  readonly throttled = new Map<string, number>();
  readonly #deps: Pick<TaskContext, "settings">;
  readonly #queue: QueueState;
  readonly #now: number;
  readonly #picked: ReadyTask[] = [];
  readonly #allowances = new Map<string, { tasks: number; renewsAt?: number }>();

  constructor(deps: Pick<TaskContext, "settings" | "now">, queue: QueueState) {
    this.#deps = deps;
    this.#queue = queue;
    this.#now = deps.now();
  }

  get hasRoom(): boolean {
    return this.#picked.length < tasksPerRound;
  }

  /** Removes the best tasks for a request from the ready queue. */
  pick({ types }: Claimant, limit: number): Assignment {
    const { ready, limits } = this.#queue;
    const isClaimable = (type: string): boolean => {
      if (types.length === 0 && limits.getPolicy(type).queue?.isDeadLetterQueue) return false;
      const { tasks, renewsAt } = this.#getAllowance(type);
      if (tasks <= 0 && renewsAt !== undefined) this.throttled.set(type, renewsAt);
      return tasks > 0;
    };
    const tasks: ReadyTask[] = [];
    while (tasks.length < limit) {
      const task = this.hasRoom ? ready.take(types, isClaimable) : "unread";
      if (typeof task !== "object") return { tasks, mayGetMore: task === "unread" };
      this.#getAllowance(task.type).tasks -= 1;
      this.#picked.push(task);
      tasks.push(task);
    }
    return { tasks, mayGetMore: false };
  }

  /** If it fails, the tasks return to the ready queue. */
  async loadTasks(): Promise<void> {
    const queue = this.#queue;
    const reads = await Promise.allSettled(this.#picked.map(({ order }) => queue.loadTask(getTaskIdFromKey(order))));
    const failure = reads.find((read) => read.status === "rejected");
    if (failure === undefined) return;
    for (const task of this.#picked) queue.ready.add(task);
    throw failure.reason;
  }

  /**
   * @param onCommit gets the claimed task
   * @returns false if the task has left its queue without a claim
   */
  claim({ type, order }: ReadyTask, { workerId, lease }: Claimant, onCommit: (claimed: TaskState) => void): boolean {
    const queue = this.#queue;
    const stored = queue.find(getTaskIdFromKey(order));
    if (stored?.task.status !== "pending" || stored.task.type !== type) {
      // Another writer has changed the task.
      queue.needsVerification = true;
      return false;
    }
    const terms = {
      workerId,
      lease,
      defaultLease: this.#deps.settings().heartbeatTimeout,
      revision: queue.fence.revision + 1,
    };
    const transition = passDeadline(stored, this.#now) ?? this.#toDeadLetter(stored) ?? claim(stored, terms, this.#now);
    if (transition?.action !== "claim") {
      if (transition !== null) queue.write(stored, transition, "coordinator");
      return false;
    }
    queue.write(stored, transition, workerId, {
      operations: queue.limits.countClaim(type, this.#now),
      onCommit: () => {
        onCommit(transition.after);
      },
    });
    return true;
  }

  /** Returns null if the task has attempts left, or if the dead-letter queue has been deleted. */
  #toDeadLetter(stored: StoredTask): Transition | null {
    const { limits } = this.#queue;
    const { task } = stored;
    const redrive = limits.getPolicy(task.type).queue?.redrive;
    if (redrive === undefined || task.attempts - (task.deadLetter?.attempts ?? 0) < redrive.maxAttempts) return null;
    const target = limits.getPolicy(redrive.type).queue;
    return target === undefined ? null : deadLetter(stored, redrive.type, target.retention, this.#now);
  }

  #getAllowance(type: string): { tasks: number; renewsAt?: number } {
    const allowance = this.#allowances.get(type) ?? this.#queue.limits.getAllowance(type, this.#now);
    this.#allowances.set(type, allowance);
    return allowance;
  }
}
