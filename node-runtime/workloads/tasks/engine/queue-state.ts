/**
 * The owner's view of the tasks. A write changes it immediately, and is staged for the round's commit. If that fails, the
 * whole view is discarded.
 */
import type { Entry, Store } from "../../../store/store.ts";
import {
  claimKey,
  getClaimOrder,
  getIndexedType,
  getTaskIdFromKey,
  listFinishedKeys,
  maintenanceKey,
  stateKey,
  taskKey,
} from "../layout.ts";
import type { LogRecord } from "../ledger.ts";
import { decodeMaintenance, type MaintenanceState, putMaintenance } from "../maintenance.ts";
import { readQueueHeads } from "../queue-heads.ts";
import { decodeTask, getKeyChanges, type KeyChange, type StoredTask, unchanged } from "../task-codec.ts";
import { type Claim, type FinalStatus, isFinal, type TaskState, type TaskStatus } from "../task.ts";
import { taskNotFound } from "../problems.ts";
import type { Transition } from "../transitions.ts";
import { ClaimLimits } from "./claim-limits.ts";
import { type Change, Fence } from "./fence.ts";
import { ReadyQueue } from "./ready-queue.ts";
import { TaskCache } from "./task-cache.ts";

export interface QueueDeps {
  readonly store: Store;
  readonly nodeId: string;
  readonly now: () => number;
  /** Called before the commit, if tasks of a type may have become claimable. Without a type, those of any may have. */
  readonly onClaimable: (type?: string) => void;
  readonly onCommit: (before: TaskState | null, transition: Transition, at: number) => void;
}

/** Maximum characters of a reason in the log. The task stores it in full. */
const maxReasonLength = 200;

export class QueueState {
  readonly fence: Fence;
  readonly ready: ReadyQueue;
  readonly limits: ClaimLimits;
  readonly counts: Record<TaskStatus, number>;
  /** The round's changes, in order. */
  changes: Change[] = [];
  /** Whether the round must verify the fence even if it commits. */
  needsVerification = false;
  readonly #deps: QueueDeps;
  readonly #cache = new TaskCache();
  /** The tasks that the round has loaded or written. */
  #tasks = new Map<string, StoredTask | null>();
  /** The values that the round has written. Null is a deletion. */
  readonly #written = new Map<string, string | null>();
  #maintenance: MaintenanceState | null;
  /** The change that shuts out the nodes of earlier releases, until it is staged. */
  #shutOut: Change | undefined;

  private constructor(
    deps: QueueDeps,
    fence: Fence,
    ready: ReadyQueue,
    limits: ClaimLimits,
    maintenance: Entry | null,
  ) {
    this.#deps = deps;
    this.fence = fence;
    this.ready = ready;
    this.limits = limits;
    this.counts = { ...fence.counts };
    this.#maintenance = decodeMaintenance(maintenance);
    if (maintenance === null)
      this.#shutOut = { operations: [putMaintenance(null)], guards: [unchanged(maintenanceKey)] };
  }

  static async load(deps: QueueDeps): Promise<QueueState> {
    const { store, nodeId } = deps;
    const fence = await Fence.load(store, nodeId);
    const [heads, limits, maintenance] = await Promise.all([
      readQueueHeads(store),
      ClaimLimits.load(store),
      store.get(maintenanceKey),
    ]);
    return new QueueState(deps, fence, new ReadyQueue(heads), limits, maintenance);
  }

  /** Null if maintenance mode is off. */
  get maintenance(): MaintenanceState | null {
    return this.#maintenance;
  }

  setMaintenance(state: MaintenanceState | null, record: LogRecord): void {
    this.#maintenance = state;
    this.stage({ operations: [putMaintenance(state)], record });
  }

  /** Makes a task available to {@link find} for the rest of the round. */
  async loadTask(id: string): Promise<void> {
    if (this.#tasks.has(id)) return;
    const cached = this.#cache.take(id);
    if (cached !== undefined) {
      this.#tasks.set(id, cached);
      return;
    }
    const { store } = this.#deps;
    // The read outlasts its round if its command fails meanwhile, and must then not reach a later one.
    const tasks = this.#tasks;
    const [claim, state, task] = await Promise.all([
      this.limits.isRunning(id) ? store.get(claimKey(id)) : null,
      store.get(stateKey(id)),
      store.get(taskKey(id)),
    ]);
    if (!tasks.has(id)) tasks.set(id, task && decodeTask(id, { claim, state, task }));
  }

  /** Returns a task that the round has loaded or written, or null if it does not exist. */
  find(id: string): StoredTask | null {
    const stored = this.#tasks.get(id);
    if (stored === undefined) throw new Error(`task ${id} has not been loaded`);
    return stored;
  }

  /** @throws ApiProblem `not-found` */
  get(id: string): StoredTask {
    const stored = this.find(id);
    if (stored === null) throw taskNotFound(id);
    return stored;
  }

  /** Returns the value that the round has written to a key, null if it has deleted it, or else undefined. */
  getWritten(key: string): string | null | undefined {
    return this.#written.get(key);
  }

  /**
   * @param before null if the transition creates the task
   * @param more further writes in the same transaction, and what to do once they are committed
   */
  write(before: StoredTask | null, transition: Transition, actor: string, more: WriteExtras = {}): TaskState {
    const { action, after, reason } = transition;
    const at = this.#deps.now();
    const { id: taskId, type, status: to } = after.task;
    const record: LogRecord = { at, actor, action, taskId, type, from: before?.task.status ?? null, to };
    const operations = getKeyChanges(before, after, action === "claim");
    if (more.operations !== undefined) operations.push(...more.operations);
    this.stage({
      operations,
      record: reason === undefined ? record : { ...record, reason: reason.slice(0, maxReasonLength) },
      guards: before?.outdated?.guards,
      onCommit: () => {
        this.#deps.onCommit(before, transition, at);
        more.onCommit?.();
      },
    });
    this.#replace(taskId, before, after);
    return after;
  }

  /** Stores a changed claim. This is not a transition, so it has no record. */
  writeClaim(before: StoredTask, claim: Claim): TaskState {
    const after = { task: before.task, claim };
    this.stage({ operations: getKeyChanges(before, after, true), guards: before.outdated?.guards });
    this.#replace(before.task.id, before, after);
    return after;
  }

  remove(before: StoredTask, actor: string): void {
    const { id, type, status } = before.task;
    const record = this.#createRemovalRecord(actor, id, type, status);
    this.stage({ operations: getKeyChanges(before, null), record, guards: before.outdated?.guards });
    this.#replace(id, before, null);
  }

  /**
   * Removes a finished task by its due entry, unless the round has changed it. A task in format 2 must have been loaded.
   * @returns whether it was removed
   */
  removeFinished(due: Entry, status: FinalStatus, actor: string): boolean {
    if (this.#written.has(due.key)) return false;
    const id = getTaskIdFromKey(due.key);
    const keys = listFinishedKeys(due);
    if (keys === undefined) {
      const stored = this.find(id);
      if (stored?.task.status !== status) return false;
      this.remove(stored, actor);
      return true;
    }
    const record = this.#createRemovalRecord(actor, id, getIndexedType(due.value), status);
    this.stage({ operations: keys.map((key) => ({ operation: "delete", key })), record });
    this.#tasks.set(id, null);
    return true;
  }

  /** Adds a change to the round's commit. */
  stage(change: Change): void {
    if (this.#shutOut !== undefined) this.changes.push(this.#shutOut);
    this.#shutOut = undefined;
    this.changes.push(change);
    for (const operation of change.operations)
      if ("key" in operation) this.#written.set(operation.key, operation.operation === "put" ? operation.value : null);
    const { from, to } = change.record ?? {};
    if (from) this.counts[from] -= 1;
    if (to) this.counts[to] += 1;
  }

  /** Call it once the round's changes have been committed. */
  endRound(): void {
    for (const stored of this.#tasks.values())
      if (stored !== null && stored.task.status !== "scheduled" && !isFinal(stored.task.status))
        this.#cache.put(stored);
    this.#tasks = new Map<string, StoredTask | null>();
    this.#written.clear();
    this.changes = [];
    this.needsVerification = false;
  }

  #replace(id: string, before: TaskState | null, after: TaskState | null): void {
    const { ready, limits } = this;
    this.#tasks.set(id, after);
    if (before?.task.status === "pending") ready.delete({ type: before.task.type, order: getClaimOrder(before.task) });
    if (after?.claim) limits.setRunning(id, { type: after.task.type, expiresAt: after.claim.expiresAt });
    else if (before?.claim) {
      limits.setRunning(id, undefined);
      if (limits.getPolicy(before.task.type).concurrency !== undefined) this.#deps.onClaimable(before.task.type);
    }
    if (after?.task.status !== "pending") return;
    ready.add({ type: after.task.type, order: getClaimOrder(after.task) });
    this.#deps.onClaimable(after.task.type);
  }

  #createRemovalRecord(actor: string, taskId: string, type: string, from: TaskStatus): LogRecord {
    return { at: this.#deps.now(), actor, action: "remove", taskId, type, from, to: null };
  }
}

interface WriteExtras {
  readonly operations?: readonly KeyChange[];
  readonly onCommit?: () => void;
}
