/** The claims of one round: picks tasks from the ready queue, reads them, and claims them. */
import { type ActionDeps, catchUp } from "../bulk/bulk-actions.ts";
import { getClaimOrder, getTaskIdFromKey } from "../layout.ts";
import type { StoredTask } from "../task-codec.ts";
import type { TaskState } from "../task.ts";
import { claim, deadLetter, passDeadline, type Transition } from "../transitions.ts";
import { getRedrivePolicy } from "../types/type-policy.ts";
import type { QueueState } from "./queue-state.ts";
import type { ReadyTask } from "./ready-queue.ts";

/** Who claims, and what. */
export interface Claimant {
  readonly workerId: string;
  /** Empty means all types. */
  readonly types: readonly string[];
  /** Default: `tasks.heartbeat_timeout`. */
  readonly lease?: number | undefined;
  /** Maximum number of tasks. */
  readonly limit: number;
  /** Whether it also gets the next tasks of a group, as a receive from a FIFO queue does. */
  readonly takesGroups?: boolean;
}

/** What one request gets in the round. */
export interface Assignment {
  readonly tasks: ReadyTask[];
  /** Whether it may get more in the next round. */
  mayGetMore: boolean;
}

/** Each is read with its payload. */
const tasksPerRound = 256;

export class ClaimRound {
  /** The types whose rate limit has held back a task, and when their windows end. */
  readonly throttled = new Map<string, number>();
  readonly #deps: ActionDeps;
  readonly #queue: QueueState;
  readonly #now: number;
  readonly #picked: ReadyTask[] = [];
  readonly #claimed = new Set<string>();
  /** The assignments that may be filled up from their groups, and their limits. */
  readonly #takingGroups = new Map<Assignment, number>();
  readonly #allowances = new Map<string, { tasks: number; renewsAt?: number }>();

  constructor(deps: ActionDeps, queue: QueueState) {
    this.#deps = deps;
    this.#queue = queue;
    this.#now = deps.now();
  }

  get hasRoom(): boolean {
    return this.#picked.length < tasksPerRound;
  }

  /** Removes the best tasks for a request from the ready queue. */
  pick({ types, takesGroups }: Claimant, limit: number): Assignment {
    const { ready, limits } = this.#queue;
    const isClaimable = (type: string): boolean => {
      if (types.length === 0 && limits.getPolicy(type).isDeadLetterQueue) return false;
      const { tasks, renewsAt } = this.#getAllowance(type);
      if (tasks <= 0 && renewsAt !== undefined) this.throttled.set(type, renewsAt);
      return tasks > 0;
    };
    const assignment: Assignment = { tasks: [], mayGetMore: false };
    while (assignment.tasks.length < limit) {
      const task = this.hasRoom ? ready.take(types, isClaimable) : "unread";
      assignment.mayGetMore = task === "unread";
      if (typeof task !== "object") break;
      this.#getAllowance(task.type).tasks -= 1;
      this.#picked.push(task);
      assignment.tasks.push(task);
    }
    if (takesGroups) this.#takingGroups.set(assignment, limit);
    return assignment;
  }

  /** If it fails, the tasks return to the ready queue. */
  async loadTasks(): Promise<void> {
    const { reads, ready } = this.#queue;
    try {
      await Promise.all(this.#picked.map(({ order }) => reads.loadTask(getTaskIdFromKey(order))));
      for (const [{ tasks }, limit] of this.#takingGroups) await this.#addFollowers(tasks, limit);
    } catch (error) {
      for (const task of this.#picked) ready.add(task);
      throw error;
    }
  }

  /**
   * @param onCommit gets the claimed task
   * @returns false if the task has left its queue without a claim
   */
  claim({ type, order }: ReadyTask, { workerId, lease }: Claimant, onCommit: (claimed: TaskState) => void): boolean {
    const queue = this.#queue;
    const stored = catchUp(this.#deps, queue, getTaskIdFromKey(order));
    if (stored?.task.status !== "pending" || stored.task.type !== type) {
      // Another writer may have changed the task.
      queue.needsVerification = true;
      return false;
    }
    const { id, previous } = stored.task;
    if (previous !== undefined && !this.#claimed.has(previous)) return false;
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
    this.#claimed.add(id);
    queue.write(stored, transition, workerId, {
      operations: queue.limits.countClaim(type, this.#now),
      onCommit: () => {
        onCommit(transition.after);
      },
    });
    return true;
  }

  /** Appends the pending tasks that directly follow these in their groups. */
  async #addFollowers(tasks: ReadyTask[], limit: number): Promise<void> {
    const queue = this.#queue;
    for (const { type, order } of tasks) {
      const allowance = this.#getAllowance(type);
      const next = queue.find(getTaskIdFromKey(order))?.task.next;
      if (next === undefined || tasks.length >= limit || allowance.tasks <= 0) continue;
      await queue.reads.loadTask(next);
      const { task } = queue.get(next);
      if (task.status !== "pending") continue;
      allowance.tasks -= 1;
      tasks.push({ type, order: getClaimOrder(task) });
    }
  }

  /** Returns null if the task has attempts left, or if the dead-letter queue has been deleted. */
  #toDeadLetter(stored: StoredTask): Transition | null {
    const { limits } = this.#queue;
    const { task } = stored;
    const redrive = getRedrivePolicy(limits.getPolicy(task.type));
    if (redrive === undefined || task.attempts - (task.deadLetter?.attempts ?? 0) < redrive.maxAttempts) return null;
    const target = limits.getPolicy(redrive.type);
    if (target.queue === undefined && limits.getPolicy(task.type).deadLetterQueue === undefined) return null;
    return deadLetter(stored, redrive.type, target.queue?.retention, this.#now);
  }

  #getAllowance(type: string): { tasks: number; renewsAt?: number } {
    const allowance = this.#allowances.get(type) ?? this.#queue.limits.getAllowance(type, this.#now);
    this.#allowances.set(type, allowance);
    return allowance;
  }
}
