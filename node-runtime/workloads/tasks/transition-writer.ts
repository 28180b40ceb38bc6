/** Commits transitions: the task, its indexes, its claim, its log record and the counts, all in one fenced transaction. */
import type { TaskContext } from "./context.ts";
import type { Change, CommitOutcome, Guard } from "./committer.ts";
import { claimKey, indexChanges, type LocatedTask, putClaim, stateChanges, taskKey } from "./layout.ts";
import type { LogRecord } from "./ledger.ts";
import type { Claim } from "./task.ts";
import type { Transition } from "./transitions.ts";

type WriteOutcome =
  | { readonly committed: true; readonly located: LocatedTask }
  | Extract<CommitOutcome, { committed: false }>;

/** The guards and writes are in addition to those of the transition. */
export interface WriteOptions extends Partial<Pick<Change, "guards" | "operations" | "shared">> {
  /** The actor for the operations log. */
  readonly actor: string;
}

interface TransitionWriterDeps extends Pick<TaskContext, "committer" | "metrics" | "now"> {
  /** Called for every changed task. */
  onCommit: (located: LocatedTask) => void;
}

export class TransitionWriter {
  readonly #deps: TransitionWriterDeps;

  constructor(deps: TransitionWriterDeps) {
    this.#deps = deps;
  }

  /** @param before the task as it was read, or null if the transition creates it */
  async write(before: LocatedTask | null, transition: Transition, options: WriteOptions): Promise<WriteOutcome> {
    const at = this.#deps.now();
    const outcome = await this.#deps.committer.commit({
      guards: [...fence(before), ...(options.guards ?? [])],
      operations: [...stateChanges(before, transition.after), ...(options.operations ?? [])],
      shared: options.shared,
      records: [toLogRecord(before, transition, options.actor, at)],
    });
    if (!outcome.committed) return outcome;
    this.#deps.metrics.observe(before, transition, at);
    const located = locatedAfter(before, transition, outcome.revision);
    this.#deps.onCommit(located);
    return { committed: true, located };
  }

  /**
   * Stores a changed claim, and moves its expiry key if necessary. The task is not written.
   * @returns null if the claim has changed since it was read
   */
  async writeClaim(before: LocatedTask, claim: Claim): Promise<LocatedTask | null> {
    const { id } = before.task;
    const outcome = await this.#deps.committer.commit({
      guards: [{ key: claimKey(id), target: "modRevision", revision: before.claimRevision }],
      operations: [...indexChanges(before, { task: before.task, claim }), putClaim(id, claim)],
      records: [],
    });
    if (!outcome.committed) return null;
    const located = { ...before, claim, claimRevision: outcome.revision };
    this.#deps.onCommit(located);
    return located;
  }

  /**
   * Deletes a task.
   * @returns whether it still existed unchanged
   */
  async remove(before: LocatedTask, actor: string): Promise<boolean> {
    const { task } = before;
    const record: LogRecord = {
      at: this.#deps.now(),
      actor,
      action: "remove",
      taskId: task.id,
      type: task.type,
      from: task.status,
      to: null,
    };
    const operations = stateChanges(before, null);
    return (await this.#deps.committer.commit({ guards: fence(before), operations, records: [record] })).committed;
  }
}

/** Returns guards that ensure a task is unchanged since it was read. A new task needs none, because its id is unique. */
export function fence(before: LocatedTask | null): Guard[] {
  if (before === null) return [];
  const { task, claim } = before;
  const guards: Guard[] = [{ key: taskKey(task.id), target: "modRevision", revision: before.taskRevision }];
  if (claim === null) return guards;
  // The sweeper moves a claim's expiry key without writing the task, and a transition has to delete the current key.
  return [...guards, { key: claimKey(task.id), target: "modRevision", revision: before.claimRevision }];
}

function toLogRecord(before: LocatedTask | null, transition: Transition, actor: string, at: number): LogRecord {
  const { action, after, reason } = transition;
  const { task } = after;
  return {
    at,
    actor,
    action,
    taskId: task.id,
    type: task.type,
    from: before?.task.status ?? null,
    to: task.status,
    ...(reason === undefined ? {} : { reason: reason.slice(0, maxReasonLength) }),
  };
}

/** Maximum characters of a reason in the log. The task stores it in full. */
const maxReasonLength = 200;

function locatedAfter(before: LocatedTask | null, { after }: Transition, revision: number): LocatedTask {
  const { task, claim } = after;
  if (claim === null) return { task, claim, taskRevision: revision, claimRevision: 0 };
  const token = before?.claim === null || before === null ? revision : claim.token;
  return { task, claim: { ...claim, token }, taskRevision: revision, claimRevision: revision };
}
