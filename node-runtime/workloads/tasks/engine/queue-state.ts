/**
 * The owner's view of the tasks. A write changes it immediately, and is staged for the round's commit. If that fails, the
 * whole view is discarded.
 */
import type { DeletionPause } from "../../../cluster/deletion-pause.ts";
import type { Entry, Store } from "../../../store/store.ts";
import { type BulkOperation, readBulkOperations, stopIfRestored } from "../bulk/bulk-operation.ts";
import {
  getClaimOrder,
  getTaskIdFromKey,
  listFinishedKeys,
  maintenanceKey,
  parseIndexValue,
  runningBulkPrefix,
  summarize,
} from "../layout.ts";
import type { LogRecord } from "../ledger.ts";
import { decodeMaintenance, type MaintenanceState, putMaintenance } from "../maintenance.ts";
import { readQueueHeads } from "../queue-heads.ts";
import { getKeyChanges, type KeyChange, type StoredTask, unchanged } from "../task-codec.ts";
import { type Claim, type FinalStatus, isFinal, type TaskState, type TaskStatus } from "../task.ts";
import { taskNotFound } from "../problems.ts";
import { deadLetter, type Transition } from "../transitions.ts";
import { type TypeUsage, Usage } from "../types/usage.ts";
import { ClaimLimits } from "./claim-limits.ts";
import { type Change, Fence } from "./fence.ts";
import { ReadyQueue } from "./ready-queue.ts";
import { RoundReads } from "./round-reads.ts";
import { TaskCache } from "./task-cache.ts";
import { assertUnique, relink } from "./task-groups.ts";

export interface QueueDeps {
  readonly store: Store;
  readonly deletionPause: Pick<DeletionPause, "read">;
  readonly nodeId: string;
  readonly now: () => number;
  /** Called before the commit, if tasks of a type may have become claimable. Without a type, those of any may have. */
  readonly onClaimable: (type?: string) => void;
  readonly onCommit: (before: TaskState | null, transition: Transition, at: number) => void;
  /** Called before the commit, with the change of a task's size. */
  readonly onResize: (bytes: number) => void;
}

/** The node has not counted the tasks of each type yet. The command must not have written anything. */
export class NotCountedError extends Error {
  override readonly name = "NotCountedError";
}

/** Maximum characters of a reason in the log. The task stores it in full. */
const maxReasonLength = 200;

export class QueueState {
  readonly fence: Fence;
  readonly ready: ReadyQueue;
  readonly limits: ClaimLimits;
  readonly counts: Record<TaskStatus, number>;
  /** The running ones, and those that a restore has stopped until that is stored, by ID. */
  readonly bulkOperations = new Map<string, BulkOperation>();
  /** The end of the deletion pause as it was last read, or 0. */
  pauseEnd = 0;
  /** The round's changes, in order. */
  changes: Change[] = [];
  /** Whether the round must verify the fence even if it commits. */
  needsVerification = false;
  readonly #deps: QueueDeps;
  readonly #cache = new TaskCache();
  #reads: RoundReads;
  #usage: Usage | undefined;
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
    this.#reads = new RoundReads(deps.store, limits, this.#cache);
    this.#maintenance = decodeMaintenance(maintenance);
    if (maintenance === null)
      this.#shutOut = { operations: [putMaintenance(null)], guards: [unchanged(maintenanceKey)] };
  }

  static async load(deps: QueueDeps): Promise<QueueState> {
    const { store, nodeId, deletionPause } = deps;
    const fence = await Fence.load(store, nodeId);
    const [heads, limits, maintenance, running, pauseEnd] = await Promise.all([
      readQueueHeads(store),
      ClaimLimits.load(store),
      store.get(maintenanceKey),
      readBulkOperations(store, runningBulkPrefix),
      deletionPause.read(),
    ]);
    const queue = new QueueState(deps, fence, new ReadyQueue(heads), limits, maintenance);
    queue.pauseEnd = pauseEnd?.getTime() ?? 0;
    for (const operation of running) queue.bulkOperations.set(operation.id, stopIfRestored(operation, queue.pauseEnd));
    return queue;
  }

  /** Loads tasks for {@link find}, and values for {@link getValue}, for the rest of the round. */
  get reads(): RoundReads {
    return this.#reads;
  }

  get isCounted(): boolean {
    return this.#usage !== undefined;
  }

  /** @throws NotCountedError, after which the engine repeats the command */
  get usage(): Usage {
    if (this.#usage === undefined) throw new NotCountedError();
    return this.#usage;
  }

  /** @param byType must include all commits, and the round must have no changes yet */
  setUsage(byType: ReadonlyMap<string, TypeUsage>): void {
    this.#usage = new Usage(byType);
  }

  /** Null if maintenance mode is off. */
  get maintenance(): MaintenanceState | null {
    return this.#maintenance;
  }

  setMaintenance(state: MaintenanceState | null, record: LogRecord): void {
    this.#maintenance = state;
    this.stage({ operations: [putMaintenance(state)], record });
  }

  /** Returns a task that the round has loaded or written, or null if it does not exist. */
  find(id: string): StoredTask | null {
    const stored = this.#reads.tasks.get(id);
    if (stored === undefined) throw new Error(`task ${id} has not been loaded`);
    return stored;
  }

  /** @throws ApiProblem `not-found` */
  get(id: string): StoredTask {
    const stored = this.find(id);
    if (stored === null) throw taskNotFound(id);
    return stored;
  }

  /** Returns a value that the round has loaded or written, or null if the key does not exist. */
  getValue(key: string): string | null {
    const value = this.#reads.values.get(key);
    if (value === undefined) throw new Error(`${key} has not been loaded`);
    return value;
  }

  /**
   * Applies a transition, and what the settings of the task's type add to it.
   * @param before null if the transition creates the task
   * @param more further writes in the same transaction, and what to do once they are committed
   * @throws ApiProblem `conflict` if the task's unique key is in use
   */
  write(before: StoredTask | null, transition: Transition, actor: string, more: WriteExtras = {}): TaskState {
    const { action, reason } = transition;
    const at = this.#deps.now();
    const wanted = this.#toDeadLetter(transition, at) ?? transition.after;
    assertUnique(this, before?.task, wanted.task);
    const { after, operations } = this.#change(before, wanted, action === "claim");
    const { id: taskId, type, status: to } = after.task;
    const record: LogRecord = { at, actor, action, taskId, type, from: before?.task.status ?? null, to };
    if (more.operations !== undefined) operations.push(...more.operations);
    this.stage({
      operations,
      record: reason === undefined ? record : { ...record, reason: reason.slice(0, maxReasonLength) },
      guards: before?.outdated?.guards,
      onCommit: () => {
        this.#deps.onCommit(before, { ...transition, after }, at);
        more.onCommit?.();
      },
    });
    if (to === "completed" && this.limits.getPolicy(type).deleteOnCompletion) this.remove(after, "coordinator");
    return after;
  }

  /** Stores a changed claim. This is not a transition, so it has no record. */
  writeClaim(before: StoredTask, claim: Claim): TaskState {
    const { after, operations } = this.#change(before, { task: before.task, claim }, true);
    this.stage({ operations, guards: before.outdated?.guards });
    return after;
  }

  remove(before: StoredTask, actor: string): void {
    const { id, type, status } = before.task;
    const record = this.#createRemovalRecord(actor, id, type, status);
    this.stage({ operations: this.#change(before, null).operations, record, guards: before.outdated?.guards });
  }

  /**
   * Removes a finished task by its due entry, unless the round has changed it. A task in format 2 must have been loaded.
   * @returns whether it was removed
   */
  removeFinished(due: Entry, status: FinalStatus, actor: string): boolean {
    if (this.#reads.values.has(due.key)) return false;
    const id = getTaskIdFromKey(due.key);
    const keys = listFinishedKeys(due);
    if (keys === undefined) {
      const stored = this.find(id);
      if (stored?.task.status !== status) return false;
      this.remove(stored, actor);
      return true;
    }
    const summary = parseIndexValue(due.value);
    const record = this.#createRemovalRecord(actor, id, summary.type, status);
    this.stage({ operations: keys.map((key) => ({ operation: "delete", key })), record });
    this.#reads.tasks.set(id, null);
    this.#usage?.add(summary, status, -1);
    this.#deps.onResize(-summary.bytes);
    return true;
  }

  /** Adds a change to the round's commit. */
  stage(change: Change): void {
    if (this.#shutOut !== undefined) this.changes.push(this.#shutOut);
    this.#shutOut = undefined;
    this.changes.push(change);
    for (const operation of change.operations)
      if ("key" in operation)
        this.#reads.values.set(operation.key, operation.operation === "put" ? operation.value : null);
    const { from, to } = change.record ?? {};
    if (from) this.counts[from] -= 1;
    if (to) this.counts[to] += 1;
  }

  /** Call it once the round's changes have been committed. */
  endRound(): void {
    for (const stored of this.#reads.tasks.values())
      if (stored !== null && stored.task.status !== "scheduled" && !isFinal(stored.task.status))
        this.#cache.put(stored);
    this.#reads = new RoundReads(this.#deps.store, this.limits, this.#cache);
    this.changes = [];
    this.needsVerification = false;
  }

  /** Returns null unless the last attempt has failed, and the type has a dead-letter queue. */
  #toDeadLetter({ after }: Transition, now: number): TaskState | null {
    const { status, type, error, deadLetter: moved } = after.task;
    if (status !== "failed" || moved !== undefined || !["error", "claim-expired"].includes(error?.reason ?? ""))
      return null;
    const target = this.limits.getPolicy(type).deadLetterQueue;
    if (target === undefined) return null;
    const next = deadLetter(after, target, this.limits.getPolicy(target).queue?.retention, now).after;
    return next.task.status === "pending" ? next : null;
  }

  /** Changes a task and its neighbors in memory, and returns the writes. */
  #change<After extends TaskState | null>(
    before: StoredTask | null,
    wanted: After,
    isClaimOnly = false,
  ): { after: After; operations: KeyChange[] } {
    const { links, neighbors, operations: groupChanges } = relink(this, before?.task, wanted?.task);
    const after = links && wanted ? { ...wanted, task: { ...wanted.task, ...links } } : wanted;
    const operations = getKeyChanges(before, after, isClaimOnly);
    operations.push(...groupChanges);
    this.#replace((before ?? after)?.task.id ?? "", before, after);
    for (const [id, changed] of neighbors) {
      const neighbor = this.get(id);
      const linked = { task: { ...neighbor.task, ...changed }, claim: neighbor.claim };
      operations.push(...getKeyChanges(neighbor, linked));
      this.#replace(id, neighbor, linked);
    }
    return { after, operations };
  }

  #replace(id: string, before: TaskState | null, after: TaskState | null): void {
    const { ready, limits } = this;
    this.#reads.tasks.set(id, after);
    this.#deps.onResize(this.#count(after, 1) + this.#count(before, -1));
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

  /** @returns the change of the size */
  #count(state: TaskState | null, sign: 1 | -1): number {
    if (state === null) return 0;
    const summary = summarize(state.task);
    this.#usage?.add(summary, state.task.status, sign);
    return sign * summary.bytes;
  }

  #createRemovalRecord(actor: string, taskId: string, type: string, from: TaskStatus): LogRecord {
    return { at: this.#deps.now(), actor, action: "remove", taskId, type, from, to: null };
  }
}

interface WriteExtras {
  readonly operations?: readonly KeyChange[];
  readonly onCommit?: () => void;
}
